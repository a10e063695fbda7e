// Pods that an earlier version prepared. testdata/6d6799f/README.md describes them, and how they were made.
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { PodMachine, problem } from "@keelson/pods/testing";
import { eventually } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const ARCHIVE = join(import.meta.dirname, "testdata/6d6799f/machine.tar.gz");

describe.skipIf(problem !== undefined)("pods that rkt of commit 6d6799f prepared", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot({});
    const store = join(machine.directory, "rkt");
    await run(["tar", "-C", store, "-xzf", ARCHIVE]);
    await machine.install("rkt");
    // The archive has the names of layers, and the machine has one of busybox.
    await machine.sh(`cd /var/lib/rkt && find layers -size 0 -exec cp layers/sha256-0*1.erofs {} \\;
      cp units-of-old/web.service /run/systemd/system/ && systemctl daemon-reload`);
  });
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  /** Runs a shell script, which must succeed. */
  async function sh(script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await machine.shell(script);
    if (exitCode !== 0) throw new Error(`${script}: exit status ${exitCode}: ${stdout}${stderr}`);
    return stdout.trimEnd();
  }
  const state = async (pod: string) => (await sh(`rkt status ${pod}`)).split("\n");
  /** Starts a prepared pod by its name. */
  const start = async (pod: string) =>
    await sh(`rkt run-prepared --detach $(basename $(readlink /var/lib/rkt/pods/named/${pod}))`);
  const remove = async (pod: string) => {
    await sh(`rkt stop ${pod} && rkt rm ${pod}`);
    expect(await sh("ls /run/rkt/net 2>/dev/null || true")).toBe("");
  };
  /** The first bytes that a server sends. */
  const ask = async (port: number) =>
    await eventually(
      async () => (await machine.sh(`busybox nc -w 2 $(hostname -I | cut -d' ' -f1) ${port}`)) || undefined,
    );

  it("are listed with their states", async () => {
    const rows = await sh("rkt list --no-legend");
    expect(rows.match(/\tprepared\t/g)).toHaveLength(4);
    expect(rows.match(/\texited\t/g)).toHaveLength(2);
    expect(await state("ended")).toEqual(expect.arrayContaining(["state=exited", "app-app=3"]));
    await sh("rkt rm ended");
  });

  it("run with one app", async () => {
    await start("single");
    await eventually(async () => (await sh("rkt logs --output=cat single")).includes("up"));
    expect(await state("single")).toContain("state=running");
    await remove("single");
  });

  it("run with several apps on a bridge, of which one ends early", async () => {
    await start("several");
    await eventually(async () => (await state("several")).includes("app-init=0"));
    expect(await state("several")).toEqual(
      expect.arrayContaining(["state=running", expect.stringMatching(/^networks=default:ip4=172/)]),
    );
    await remove("several");
  });

  it("publish their ports", async () => {
    await start("port");
    expect(await ask(8080)).toBe("hello");
    await remove("port");
  });

  it("have their volumes", async () => {
    await start("volume");
    await eventually(async () => (await state("volume")).includes("app-app=5"));
    expect(await sh("rkt logs --output=cat volume")).toContain("\nkept\n");
    await remove("volume");
  });

  it("start as services with the unit of that version, without Node, and again after a change", async () => {
    const starts = async () => (await ask(8081)).length;
    await sh("mv /usr/bin/rkt /usr/bin/rkt.away; systemctl start web");
    expect(await starts()).toBe("x\nx".length);
    await sh("systemctl restart web");
    expect(await starts()).toBe("x\nx\nx".length);
    await sh("mv /usr/bin/rkt.away /usr/bin/rkt; systemctl restart web");
    expect(await starts()).toBe("x\nx\nx\nx".length);
    expect(await sh("rkt exec web cat /keep/starts")).toBe("x\nx\nx\nx");
    await sh("systemctl stop web");
    await remove("web");
  });
});
