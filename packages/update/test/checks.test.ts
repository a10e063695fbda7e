import { chmod, mkdir, symlink, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { dirname, join } from "node:path";
import { freePort, tempDir } from "@keelson/testkit";
import { describe, expect, it, vi } from "vitest";
import { directoryChecks } from "../src/health/directories.ts";
import { checkQuorum, etcdCheck, etcdProbe, type MemberProbe } from "../src/health/etcd.ts";
import { fleetdCheck } from "../src/health/fleetd.ts";
import type { Check } from "../src/health/gate.ts";
import { checkFailed, systemdCheck } from "../src/health/systemd.ts";

const SIGNAL = new AbortController().signal;
const look = async (check: Check) => {
  const { outcome, detail } = await check.look(SIGNAL);
  return detail === "" ? outcome : `${outcome}: ${detail}`;
};

describe("directories of checks", () => {
  async function scripts(files: Record<string, string | null>) {
    const dir = await tempDir("checks");
    for (const [name, text] of Object.entries(files)) {
      await mkdir(dirname(dir.join(name)), { recursive: true });
      if (text === null) await symlink("/dev/null", dir.join(name));
      else await writeFile(dir.join(name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    }
    return dir;
  }
  const found = async (dirs: string[], timeoutMs?: number) => await directoryChecks(dirs, timeoutMs)();

  it("runs the executables, lets later directories replace them, and skips links to /dev/null", async () => {
    await using usr = await scripts({
      "10-a": "exit 0",
      "required.d/20-b": "echo one; echo two >&2; exit 3",
      "wanted.d/30-c": "exit 1",
      "40-gone": "exit 1",
      "50-replaced": "exit 1",
      README: "exit 1",
      ".hidden": "exit 1",
      "backup~": "exit 1",
    });
    await using etc = await scripts({ "required.d/50-replaced": "exit 77", "40-gone": null });
    const checks = await found([usr.path, etc.path, "/nowhere"]);
    expect(checks.map((c) => [c.name, c.isRequired])).toEqual([
      ["10-a", true],
      ["20-b", true],
      ["30-c", false],
      ["50-replaced", true],
    ]);
    expect(await Promise.all(checks.map(look))).toEqual([
      "passed",
      "failed: exited with 3: one\ntwo",
      "failed: exited with 1",
      "skipped",
    ]);
  });

  it("finds the checks of the image", async () => {
    const shipped = join(import.meta.dirname, "../../../image/rootfs/usr/lib/keelson/checks.d");
    const checks = await found([shipped]);
    expect(checks.map((c) => [c.name, c.isRequired])).toEqual([
      ["10-clock", false],
      ["10-var-writable", true],
    ]);
    expect(await look(checks[0] as Check)).toBe("passed");
  });

  it("reports the last ten lines, and kills a check that hangs with its children", async () => {
    await using dir = await scripts({
      lines: "i=0; while [ $i -lt 30 ]; do i=$((i+1)); echo line $i; done; exit 1",
      stuck: "sleep 600 & sleep 600",
    });
    const [lines] = await found([dir.path]);
    const [, stuck] = await found([dir.path], 300);
    expect(await look(lines as Check)).toBe(
      `failed: exited with 1: ${Array.from({ length: 10 }, (_, i) => `line ${i + 21}`).join("\n")}`,
    );
    expect(await look(stuck as Check)).toMatch(/did not end within 300 ms$/);
  });

  it("names the reason when the interpreter of a check does not exist, as after an editor that writes CR LF", async () => {
    await using dir = await scripts({});
    await writeFile(dir.join("x"), "#!/bin/sh\r\nexit 0\r\n", { mode: 0o755 });
    const [x] = await found([dir.path]);
    expect(await look(x as Check)).toMatch(
      /^failed: .*x cannot be run: the interpreter in its first line does not exist, or/,
    );
  });

  it("fails for a file that is not executable", async () => {
    await using dir = await scripts({ x: "exit 0" });
    await chmod(dir.join("x"), 0o644);
    const [x] = await found([dir.path]);
    expect(await look(x as Check)).toMatch(/is not an executable file$/);
  });
});

describe("systemd", () => {
  const answer = (state: string, ...failed: [id: string, path: string][]) =>
    systemdCheck(async ([verb, , ...args]) => {
      if (verb === "is-system-running") return `${state}\n`;
      if (verb === "list-jobs") return "";
      if (verb === "list-units") return failed.map(([id]) => `${id} loaded failed failed What it is\n`).join("");
      const asked = failed.filter(([id]) => args.includes(id));
      expect(args).toEqual(["--", ...asked.map(([id]) => id)]);
      return asked.map(([id, path]) => `Id=${id}\nFragmentPath=${path}\n`).join("\n");
    });
  const etcd: [string, string] = ["etcd.service", "/usr/lib/systemd/system/etcd.service"];
  const web: [string, string] = ["web@1.service", "/run/fleet/units/web@1.service"];
  const many = Array.from({ length: 1_500 }, (_, i): [string, string] => [`web@${i}.service`, web[1]]);
  it.each<[string, Check, string]>([
    ["running", answer("running"), "passed"],
    ["still starting", answer("starting"), "failed: the system is starting"],
    ["no answer", answer(""), "failed: the system is unknown"],
    ["a unit of the image failed", answer("degraded", etcd, web), "failed: failed: etcd.service"],
    ["only a unit of fleet failed", answer("degraded", web), "passed: failed, but not of the image: web@1.service"],
    [
      "a unit of the image failed after many of fleet",
      answer("degraded", ...many, etcd),
      "failed: failed: etcd.service",
    ],
    ["it has recovered in between", answer("degraded"), "passed"],
  ])("%s", async (_title, check, want) => expect(await look(check)).toBe(want));

  it("names the failed units as parts, except those that fail with the operator's servers", async () => {
    const check = answer("degraded", etcd, [
      "rkt-auto-update.service",
      "/usr/lib/systemd/system/rkt-auto-update.service",
    ]);
    expect(await check.look(SIGNAL)).toMatchObject({ outcome: "failed", parts: ["etcd.service"] });
  });

  it.each([
    [true, "passed"],
    [false, "failed: failed: systemd-networkd-wait-online.service"],
  ])("waits for the network again; if that succeeds (%s): %s", async (isOnline, want) => {
    const id = "systemd-networkd-wait-online.service";
    let isFailed = true;
    const check = systemdCheck(async ([verb, ...args]) => {
      if (verb === "is-system-running") return "degraded\n";
      if (verb === "start" && args.includes(id)) isFailed = !isOnline;
      if (verb === "list-units") return isFailed ? `${id} loaded failed failed Wait\n` : "";
      return `Id=${id}\nFragmentPath=/usr/lib/systemd/system/${id}\n`;
    });
    expect(await look(check)).toBe(want);
  });

  const starting = (...jobs: [id: string, path: string][]) =>
    systemdCheck(async ([verb, ...args]) => {
      if (verb === "is-system-running") return "starting\n";
      if (verb === "list-jobs") return jobs.map(([id], i) => `${70 + i} ${id} start running\n`).join("");
      if (verb === "list-units") return "";
      const asked = jobs.filter(([id]) => args.includes(id));
      return asked.map(([id, path]) => `Id=${id}\nFragmentPath=${path}\n`).join("\n");
    });
  const target: [string, string] = ["multi-user.target", "/usr/lib/systemd/system/multi-user.target"];
  it.each<[string, Check, string]>([
    ["a unit of fleet pulls its image", starting(web, target), "passed"],
    ["many units of fleet pull their images", starting(...many, target), "passed"],
    ["a unit of the image is starting, too", starting(web, etcd), "failed: the system is starting"],
    ["a device has not appeared", starting(["dev-sdb.device", ""]), "failed: the system is starting"],
  ])("starting: %s", async (_title, check, want) => expect(await look(check)).toBe(want));

  it("an empty answer names no unit", () => expect(checkFailed("")).toEqual({ outcome: "passed", detail: "" }));
});

describe("etcd", () => {
  const member = (id: string, name = `m${id}`) => ({ id, name, clientUrls: [`http://${id}`], isLearner: false });
  const probe = (changes: Partial<MemberProbe> = {}): MemberProbe => ({
    ownId: async () => "1",
    members: async () => [member("1"), member("2"), member("3")],
    read: async () => {},
    reach: async () => "answers",
    ...changes,
  });
  const noRead = { read: () => Promise.reject(new Error("no leader")) };
  it.each<[string, Partial<MemberProbe>, string]>([
    ["well", {}, "passed"],
    [
      "removed from the cluster",
      { members: async () => [member("2")] },
      "failed: member 1 is not in the list of its cluster",
    ],
    ["never started", { members: async () => [member("1", "")] }, "failed: member 1 has not started"],
    [
      "the others answer and yet no read passes",
      noRead,
      "failed: no read passes although 3 of 3 members answer: no leader",
    ],
    [
      "one of them is enough for a quorum",
      { ...noRead, reach: async (m) => (m.id === "2" ? "answers" : "silent") },
      "failed: no read passes although 2 of 3 members answer: no leader",
    ],
    [
      "the others are off",
      { ...noRead, reach: async () => "silent" },
      "passed: only 1 of 3 members are up; that is not this machine's fault",
    ],
    [
      "no network here",
      { ...noRead, reach: async () => "no-network" },
      "failed: this machine has no network to the other members",
    ],
    [
      "alone, and broken",
      { ...noRead, members: async () => [member("1")] },
      "failed: no read passes although 1 of 1 members answer: no leader",
    ],
  ])("%s", async (_title, changes, want) => expect(await look(etcdCheck(probe(changes)))).toBe(want));

  it("does not count a learner as a voter", () => {
    expect(checkQuorum(["silent"], true, "x").detail).toBe(
      "only 0 of 1 members are up; that is not this machine's fault",
    );
  });

  it("probes the URL for members, since that for clients may lead to this machine", async () => {
    const server = createTcpServer().listen(0, "127.0.0.1");
    await new Promise((resolve) => server.once("listening", resolve));
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const reach = (peerUrl: string) =>
      etcdProbe(url).reach({ ...member("2"), clientUrls: [url], peerUrls: [peerUrl] }, SIGNAL);
    expect(await reach(url)).toBe("answers");
    expect(await reach("not a url")).toBe("silent");
    await new Promise((resolve) => server.close(resolve));
    // As on a machine that is up and whose member is not.
    expect(await reach(url)).toBe("silent");
  });

  it("names the setting when no member answers, since it may listen at another address", async () => {
    const endpoint = `http://127.0.0.1:${await freePort()}`;
    await expect(etcdCheck(etcdProbe(endpoint)).look(SIGNAL)).rejects.toThrow(
      `no etcd member answers at ${endpoint} (health.etcd_endpoint): `,
    );
  });

  it("reports an invalid endpoint, also after the time at which an unused client is closed", async () => {
    const onUnhandled = vi.fn<(reason: unknown) => void>();
    process.on("unhandledRejection", onUnhandled);
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    try {
      await expect(etcdProbe("ftp://x").ownId(SIGNAL)).rejects.toThrow('invalid etcd endpoint "ftp://x"');
      vi.runAllTimers();
      await new Promise((resolve) => setImmediate(resolve));
    } finally {
      vi.useRealTimers();
      process.off("unhandledRejection", onUnhandled);
    }
    expect(onUnhandled).not.toHaveBeenCalled();
  });
});

describe("fleetd", () => {
  async function fleetd(answers: Record<string, [number, string]>) {
    const dir = await tempDir("fleetd");
    const server = createServer((request, response) => {
      const [status, body] = answers[request.url ?? ""] ?? [404, ""];
      response.writeHead(status).end(body);
    });
    const path = dir.join("fleet.sock");
    await new Promise<void>((resolve) => void server.listen(path, resolve));
    return {
      path,
      async [Symbol.asyncDispose]() {
        await new Promise((resolve) => server.close(resolve));
        await dir[Symbol.asyncDispose]();
      },
    };
  }
  const sick: [number, string] = [503, '{"health":"false","reason":"etcd does not answer"}'];
  it.each<[string, Record<string, [number, string]>, boolean, string]>([
    ["well", { "/livez": [200, ""], "/health": [200, ""] }, false, "passed"],
    ["half dead", { "/livez": [500, ""] }, false, "failed: GET /livez is answered with 500"],
    ["not in the cluster", { "/livez": [200, ""], "/health": sick }, false, "failed: etcd does not answer"],
    [
      "nor can it be",
      { "/livez": [200, ""], "/health": sick },
      true,
      "passed: etcd does not answer; etcd's quorum is away",
    ],
    [
      "and does not say why",
      { "/livez": [200, ""], "/health": [503, "<html>"] },
      false,
      "failed: fleetd reports that it is unhealthy",
    ],
  ])("%s", async (_title, answers, isQuorumLost, want) => {
    await using server = await fleetd(answers);
    expect(await look(fleetdCheck(server.path, { isQuorumLost }))).toBe(want);
  });

  it("rejects when the socket is missing", async () => {
    await expect(fleetdCheck("/nowhere/fleet.sock").look(SIGNAL)).rejects.toMatchObject({ cause: { code: "ENOENT" } });
  });
});
