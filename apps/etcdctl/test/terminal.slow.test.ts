import { spawn, spawnSync } from "node:child_process";
import { join } from "node:path";
import { Etcd } from "@keelson/etcd";
import { EtcdClient } from "@keelson/etcd-client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const MAIN = join(import.meta.dirname, "../src/main.ts");
const hasTerminal = process.platform === "linux" && spawnSync("script", ["--version"]).status === 0;
if (!hasTerminal) process.stderr.write("skipped: passwords on a terminal: needs script (util-linux)\n");

describe.skipIf(!hasTerminal)("on a terminal", () => {
  let etcd: Etcd;
  let root: EtcdClient;
  beforeAll(async () => {
    etcd = await Etcd.start({ inMemory: true });
    root = new EtcdClient({ endpoints: etcd.clientUrls, credentials: { user: "root", password: "pw" } });
    await root.auth.userAdd("root", "pw");
    await root.auth.userGrantRole("root", "root");
    await root.auth.enable();
  });
  afterAll(async () => {
    root?.close();
    await etcd?.close();
  });

  /** Runs etcdctl on a terminal, and types each text when the output has the prompt before it. */
  const ctl = async (args: string, steps: readonly (readonly [prompt: string, typed: string])[]) => {
    const line = `'${process.execPath}' '${MAIN}' --endpoints=${etcd.clientUrls.join(",")} ${args}`;
    const child = spawn("script", ["-qec", `echo ready; exec ${line}`, "/dev/null"], { timeout: 60_000 });
    const rest = [...steps];
    let output = "";
    let seen = 0;
    child.stdout.on("data", (bytes: Buffer) => {
      output += bytes.toString();
      for (let at = 0; rest[0] !== undefined; seen = at) {
        at = output.indexOf(rest[0][0], seen) + rest[0][0].length;
        if (at < seen + rest[0][0].length) return;
        child.stdin.write(rest.shift()?.[1] ?? "");
      }
    });
    const code = await new Promise((resolve) => child.once("close", resolve));
    return { code, output };
  };

  it("asks for the password after the input of the command", async () => {
    const [put, txn] = await Promise.all([
      ctl("--user root put a", [
        ["ready", "1\n\u0004"],
        ["Password: ", "pw\r"],
      ]),
      ctl("--user root txn", [
        ["ready", "\nput b 2\n\n\n"],
        ["Password: ", "pw\r"],
      ]),
    ]);
    expect([put, txn]).toEqual([
      { code: 0, output: expect.stringContaining("OK") },
      { code: 0, output: expect.stringContaining("SUCCESS") },
    ]);
    expect((await root.range({ prefix: "" })).kvs.map((kv) => kv.text)).toEqual(["1\n", "2"]);
  });

  it("takes a new password and its confirmation that are pasted together", async () => {
    const { code, output } = await ctl("--user root:pw user add eve", [["Password of eve: ", "secret\rsecret\r"]]);
    expect([code, output]).toEqual([0, expect.stringContaining("User eve created")]);
    expect(output).not.toContain("secret");
  });
});
