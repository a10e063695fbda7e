import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { resolve } from "node:path";
import { run } from "@keelson/host/command";
import { describe, expect, it } from "vitest";

const PROGRAM = resolve(import.meta.dirname, "../src/main.ts");
const isRoot = process.getuid?.() === 0;
if (!isRoot) process.stderr.write("skipping the tests of rkt in a shell: only root can mount\n");

/** Runs a script where /var/lib is empty and `rkt` is the program. Node connects the streams of its children by sockets, as sshd does. */
async function shell(script: string, input = ""): Promise<string> {
  const prelude = `mount -t tmpfs t /var/lib; rkt() { '${process.execPath}' '${PROGRAM}' "$@"; }; `;
  const argv = ["unshare", "--mount", "sh", "-euc", prelude + script] as const;
  return (await run(argv, { input, timeoutMs: 60_000 })).stdout;
}

describe.skipIf(!isRoot)("rkt in a shell", () => {
  it("stores a secret from standard input that is a socket, and lists it without its content", async () => {
    const output = await shell("rkt secret create --driver=file --label=a=b db -; rkt secret ls -o json", "hunter2");
    const [id, list = ""] = output.split("\n");
    expect(id).toMatch(/^[0-9a-f]{25}$/);
    expect(JSON.parse(list)).toMatchObject([
      { ID: id, Spec: { Name: "db", Driver: { Name: "file" }, Labels: { a: "b" } } },
    ]);
    expect(output).not.toContain("hunter2");
  });

  it("prints the service of an installed file with what the files in other directories define", async () => {
    const service = await shell(`mount -t tmpfs t /run; directory=/run/containers/systemd; mkdir -p $directory/nets
      printf '[Network]\\nNetworkName=shop\\n' >$directory/nets/front.network
      printf '[Container]\\nImage=registry.example/web:1\\nNetwork=front.network\\n' >$directory/web.container
      rkt generate $directory/web.container`);
    expect(service).toContain(" --net=shop:");
  });

  it("prints all of a long output to a reader that begins late", async () => {
    // A pipe holds 64 KiB.
    const script = `mount -t tmpfs t /run; cd /run; mkfifo pipe
      { printf '[Container]\\nImage=x\\n[X-Notes]\\n'; seq -f 'Note=%099.0f' 2000; } >big.container
      rkt generate big.container >pipe & exec 3<pipe
      timeout 1 tail -s 0.1 --pid=$! -f /dev/null || :; grep -c ^Note= <&3`;
    expect(await shell(script)).toBe("2000\n");
  });

  it.each(["0", "077"])("creates its directories with their modes under umask %s", async (umask) => {
    expect(await shell(`umask ${umask}; rkt image list --no-legend; stat -c %a /var/lib/rkt/layers`)).toBe("755\n");
  });

  it("exits with the status of SIGTERM when it interrupts a download", async () => {
    let connected = () => {};
    const connection = new Promise<void>((resolve) => (connected = resolve));
    // It never answers.
    await using server = createServer(() => connected()).listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const argv = ["--mount", "sh", "-euc", `mount -t tmpfs t /var/lib; exec "$@"`, "sh", process.execPath, PROGRAM];
    const child = spawn("unshare", [...argv, "fetch", `127.0.0.1:${port}/web:1`], { stdio: "ignore" });
    const ended = once(child, "exit");
    await Promise.race([connection, ended]);
    child.kill("SIGTERM");
    expect(await ended).toEqual([143, null]);
    server.closeAllConnections();
  });
});
