// Pods of several apps that do not live equally long, as an init job beside a server.
import { eventually } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { PodStatus } from "../src/index.ts";
import { PodMachine, problem } from "./harness/machine.ts";

/** systemd-run that starts the app "second" when "first" has ended, also on a fast machine, and refuses to start "broken". */
const SYSTEMD_RUN = `#!/bin/sh
case "$*" in
*-broken.service*) echo refused >&2; exit 1 ;;
*-second.service*)
  first=$(systemctl list-units --all --plain --no-legend 'rkt-*-first.service' | cut -d' ' -f1)
  until [ "$(systemctl is-active "$first")" != active ]; do sleep 0.02; done
  until ls /var/lib/rkt/pods/run/*/apps/first/status >/dev/null 2>&1; do sleep 0.02; done
  while systemctl list-jobs --no-legend | grep -q rkt-; do sleep 0.02; done ;;
esac
exec /usr/bin/systemd-run "$@"
`;

describe.skipIf(problem !== undefined)("a pod of several apps", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot();
    await machine.sh(
      `cat >/usr/local/bin/systemd-run <<'END'\n${SYSTEMD_RUN}END\nchmod 755 /usr/local/bin/systemd-run`,
    );
  });
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  const app = (name: string, script: string, ...flags: string[]) => [
    "busybox",
    `--name=${name}`,
    "--stop-timeout=100ms",
    ...flags,
    "--",
    "sh",
    "-c",
    script,
  ];
  const start = async (...argv: string[]) => (await machine.ok<{ uuid: string }>("run", ...argv)).uuid;
  const status = async (uuid: string) => await machine.ok<PodStatus>("status", uuid);
  /** The units and networks that the pod still has. */
  const traces = async (uuid: string) =>
    await machine.sh(
      `systemctl list-units --all --no-legend 'rkt-${uuid.replaceAll("-", "")}*'; ls -d /run/rkt/net/${uuid}`,
    );
  /** Waits for the end of a pod, which must leave nothing, and removes it. */
  const end = async (uuid: string) => {
    await eventually(async () => (await traces(uuid)) === "", {
      timeoutMs: 30_000,
      what: "the end of the pod's units",
    });
    const pod = await status(uuid);
    await machine.ok("rm", uuid);
    return pod;
  };

  it.each(["host", "default"])("runs on when an app has ended before the next one starts (--net=%s)", async (net) => {
    const uuid = await start(`--net=${net}`, ...app("first", "true"), "---", ...app("second", "sleep 1000"));
    const pod = await status(uuid);
    expect(pod).toMatchObject({
      state: "running",
      apps: [
        { name: "first", isRunning: false, exitCode: 0 },
        { name: "second", isRunning: true },
      ],
    });
    await machine.ok("stop", uuid);
    expect(await end(uuid)).toMatchObject({ state: "exited" });
  });

  it.each(["host", "default"])("ends when an app has failed before the next one starts (--net=%s)", async (net) => {
    const uuid = await start(`--net=${net}`, ...app("first", "exit 3"), "---", ...app("second", "sleep 1000"));
    const pod = await end(uuid);
    expect(pod).toMatchObject({ state: "exited", apps: [{ exitCode: 3, result: "exit-code" }, { isRunning: false }] });
  });

  it("reports an app that cannot be started, and stops the others", async () => {
    const refused = await machine.do("run", ...app("first", "sleep 1000"), "---", ...app("broken", "true"));
    expect(refused.error).toContain("-broken.service did not start: refused");
    const [pod] = await machine.ok<PodStatus[]>("list");
    expect(await end(pod?.uuid ?? "")).toMatchObject({ state: "exited" });
  });

  it("releases its network when the last app has ended, whatever the restart policies are", async () => {
    const once = "[ -f /again ] || { touch /again; exit 1; }";
    const retried = ["--restart=on-failure", "--restart-delay=10ms"];
    const uuid = await start("--net=default", ...app("first", "true"), "---", ...app("second", once, ...retried));
    expect(await end(uuid)).toMatchObject({ apps: [{ exitCode: 0 }, { exitCode: 0 }] });
  });

  it("releases its network when it is stopped, whatever the restart policies are", async () => {
    const server = (name: string) => app(name, "sleep 1000", "--restart=always");
    const uuid = await start("--net=default", ...server("one"), "---", ...server("two"));
    await machine.ok("stop", uuid);
    expect(await end(uuid)).toMatchObject({ state: "exited" });
  });

  it("ends when an app fails on a full disk, which `rkt run` reports", async () => {
    await machine.ok("list");
    await machine.sh(
      "mkdir /run/go; cd /var/lib/rkt/pods; mount -t tmpfs -o size=4m pods /mnt; cp -a . /mnt; mount --bind /mnt .",
    );
    const wait = "until [ -e /go/now ]; do sleep 0.05; done; exit 3";
    // In a process of its own, whose end is known when no app could record one.
    const { ok } = await machine.once(
      "run",
      "--net=none",
      "--volume=go,kind=host,source=/run/go",
      ...app("first", "sleep 1000"),
      "---",
      ...app("last", wait, "--mount=volume=go,target=/go"),
    );
    const { uuid } = ok as { uuid: string };
    await machine.sh("head -c 8M /dev/zero >/var/lib/rkt/pods/big; touch /run/go/now");
    expect(await machine.shell(`/usr/lib/rkt/rt-wait /var/lib/rkt/pods/run/${uuid}`)).toMatchObject({ exitCode: 254 });
    await machine.sh("rm /var/lib/rkt/pods/big");
    await end(uuid);
    await machine.sh("umount /var/lib/rkt/pods");
  });
});
