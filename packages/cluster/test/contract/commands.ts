import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { expect, it } from "vitest";
import type { Bench } from "./bench.ts";

const OUTPUT_BYTES_MAX = 1 << 20;

/** Tests of commands, logs and collected evidence. */
export function commandTests(bench: () => Bench): void {
  it("runs commands and returns exit code and both outputs", async () => {
    const result = await bench().machine(0).exec("echo out; echo err >&2; exit 3");
    expect(result).toEqual({ exitCode: 3, stdout: "out\n", stderr: "err\n" });
    const own = await bench().machine(1).exec("mkdir -p /tmp && true");
    expect(own.exitCode).toBe(0);
  });

  it("lets the host connect a command to its own pipes, except in VMs", async () => {
    const { shell } = bench().machine(0);
    expect(shell === undefined).toBe(bench().provider.kind === "qemu");
    if (shell === undefined) return;
    const { argv, env, cwd } = shell;
    const command = "pwd; echo $HOME; hostname; cat; exit 3";
    const result = await run([...argv, command], { env, cwd, input: "input", check: false });
    const same = await bench().machine(0).exec(command);
    expect(result).toMatchObject({ exitCode: 3, stdout: `${same.stdout}input`, stderr: "" });
  });

  it("ends a command of the host's shell when its process is terminated", async () => {
    const machine = bench().machine(0);
    if (machine.shell === undefined) return;
    const { argv, env, cwd } = machine.shell;
    const [file, ...args] = argv;
    const child = spawn(file, [...args, "echo $$; exec sleep 300"], { env, cwd, stdio: ["ignore", "pipe", "inherit"] });
    const [pid] = (await once(child.stdout, "data")) as [Buffer];
    child.kill("SIGTERM");
    await bench().until("its end", async () => (await machine.exec(`kill -0 ${pid.toString().trim()}`)).exitCode !== 0);
  });

  it("truncates the output of a command", async () => {
    const { exitCode, stdout } = await bench().machine(0).exec("head -c 3000000 /dev/zero | tr '\\0' x");
    expect(exitCode).toBe(0);
    expect(stdout.length).toBeGreaterThan(0);
    expect(stdout.length).toBeLessThanOrEqual(OUTPUT_BYTES_MAX);
    expect(stdout).toMatch(/^x+$/);
  });

  it("ends a command after the timeout", async () => {
    // Longer than the timeout of this test.
    const command = bench().machine(0).exec("sleep 3000; true", { timeoutMs: 1000 });
    await expect(command).rejects.toThrow(/did not end within/);
    expect((await bench().machine(0).exec("echo on")).stdout).toBe("on\n");
  });

  it("keeps logs of each program and of the machine", async () => {
    for (const service of ["etcd", "fleetd"] as const) {
      await bench().until(`${service}'s log`, async () => (await bench().machine(0).logs(service)) !== "");
    }
    const etcd = await bench().machine(0).logs("etcd");
    await bench().until("the machine's log", async () => (await bench().machine(0).logs("system")) !== "");
    expect(etcd).toContain("etcd");
    expect(etcd.length).toBeLessThanOrEqual(OUTPUT_BYTES_MAX);
  });

  it("collects evidence of every machine", async () => {
    const directory = await mkdtemp(join(tmpdir(), "keelson-contract-"));
    try {
      await bench().provider.collect(directory);
      for (const { spec } of bench().machines) expect(await readdir(join(directory, spec.name))).not.toEqual([]);
    } finally {
      await rm(directory, { recursive: true });
    }
  });
}
