import { afterAll, expect, it } from "vitest";
import { CliBench, holds } from "./bench.ts";

const bench = new CliBench();
afterAll(() => bench[Symbol.dispose]());

async function expectNothing(name: string): Promise<void> {
  await holds(() => expect(bench.processes()).toEqual([]));
  expect(bench.hasDirectory(name)).toBe(false);
}

it("stops as soon as everything runs with --once, and leaves no process or file", async () => {
  const up = await bench.run("cluster", "up", "--name", "once", "--machines", "1", "--demo", "--once");
  expect(up.code).toBe(0);
  expect(up.out).toMatch(/cluster once: 1 machines \(process\), quorum\n/);
  expect(up.out).toMatch(/hello\.service +launched +m1 +active +running/);
  expect(up.err).toMatch(/etcd has a quorum \(\d+\.\d s\)/);
  await expectNothing("once");
});

it.each(["SIGINT", "SIGTERM"] as const)("leaves no process or file after %s during the start", async (signal) => {
  const up = bench.start("cluster", "up", "--name", "early", "--machines", "3", "--foreground");
  // The host process, and at least one program of a machine.
  await holds(() => expect(bench.processCount()).toBeGreaterThan(1));
  up.child.kill(signal);
  up.child.kill(signal);
  const { code, err } = await up.result;
  expect(code).toBe(130);
  expect(err).toContain(`interrupted by ${signal}`);
  await expectNothing("early");
});

it("leaves no process of a cluster in the background after Ctrl-C during its start", async () => {
  const up = bench.start("cluster", "up", "--name", "early", "--machines", "3");
  await holds(() => expect(up.text()).toContain("starting 3 machines"));
  up.child.kill("SIGINT");
  const { code, err } = await up.result;
  expect([code, err]).toEqual([130, expect.stringContaining("interrupted by SIGTERM")]);
  await expectNothing("early");
});

it("stops the cluster on Ctrl-C, also when it is pressed twice", async () => {
  const up = bench.start("cluster", "up", "--name", "run", "--machines", "1", "--foreground");
  await holds(() => expect(up.text()).toContain("Ctrl-C stops the cluster"));
  expect(bench.hasDirectory("run")).toBe(true);
  up.child.kill("SIGINT");
  up.child.kill("SIGINT");
  const { code, err } = await up.result;
  expect(code).toBe(0);
  expect(err).toContain("ending the cluster");
  await expectNothing("run");
});

it("stops the cluster when its terminal is closed", async () => {
  const up = bench.start("cluster", "up", "--name", "closed", "--machines", "1", "--foreground");
  await holds(() => expect(up.text()).toContain("Ctrl-C stops the cluster"));
  up.child.stdout?.destroy();
  up.child.stderr?.destroy();
  up.child.kill("SIGHUP");
  expect((await up.result).code).toBe(0);
  await expectNothing("closed");
});

it("removes everything that a killed host process has left, including detached processes", async () => {
  const up = bench.start("cluster", "up", "--name", "dead", "--machines", "1", "--demo", "--foreground");
  await holds(() => expect(up.text()).toContain("Ctrl-C stops the cluster"));
  const away = bench.run("exec", "--name", "dead", "m1", "(setsid sleep 3000 >/dev/null 2>&1 &) ; echo started");
  expect((await away).out).toBe("started\n");
  up.child.kill("SIGKILL");
  await up.result;
  expect(bench.processCount()).toBeGreaterThanOrEqual(4);
  const down = await bench.run("cluster", "down", "--name", "dead");
  expect([down.code, down.out]).toEqual([0, "cluster dead had crashed; what it left is gone\n"]);
  await expectNothing("dead");
  const again = await bench.run("cluster", "down", "--name", "dead");
  expect([again.code, again.out]).toEqual([0, "no cluster dead is running\n"]);
});
