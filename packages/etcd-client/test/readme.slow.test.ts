import { execFile } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { Etcd } from "@keelson/etcd";
import { eventually, freePort, startProcess } from "@keelson/testkit";
import { expect, it } from "vitest";
import { EtcdClient } from "../src/index.ts";
import { startUpstream, upstream } from "./upstream.ts";

const root = join(import.meta.dirname, "..");

const examplesOf = (readme: string): string[] =>
  [...readFileSync(join(root, readme), "utf8").matchAll(/```ts\n([\s\S]*?)```/g)].map((m) => m[1] ?? "");
const examples = examplesOf("README.md");

/** The packed server has this client as an entry point. */
const serverExamples = examplesOf("../etcd/README.md").map((code) =>
  code.replace("@keelson/etcd/client", "@keelson/etcd-client"),
);

/** Writes an example as a module of this package, and removes it after `use`. */
async function withModule<T>(index: number, use: (file: string) => Promise<T>, from = examples): Promise<T> {
  const file = join(root, "test", `.readme-${process.pid}-${index}.ts`);
  writeFileSync(file, (from[index] ?? "").replaceAll("@keelson/etcd-client", "../src/index.ts"));
  try {
    return await use(file);
  } finally {
    rmSync(file);
  }
}

// The first example is a test itself, which this import adds to the ones here.
await withModule(0, (file) => import(file) as Promise<unknown>);

it("the README of the server begins with the same test", () => {
  expect(examples[0]).toContain("Etcd.start({ inMemory: true })");
  expect(serverExamples[0]).toBe(examples[0]);
});

it("the example of the server with TLS runs", async () => {
  const run = (file: string) => promisify(execFile)(process.execPath, [file], { timeout: 30_000 });
  expect((await withModule(1, run, serverExamples)).stdout).toBe("2\n");
});

it.skipIf(!upstream.ok).each([
  [1, "true put jobs/1 todo\n"],
  [4, "bank/alice 90\nbank/bob 10\n"],
])("example %i of the README runs", async (index, output) => {
  await using cluster = await startUpstream(1);
  const env = { ...process.env, ENDPOINT: cluster.endpoints[0] };
  const run = (file: string) => promisify(execFile)(process.execPath, [file], { env, timeout: 30_000 });
  expect((await withModule(index, run)).stdout).toBe(output);
});

it("the service of the README is announced again after its lease was lost", async () => {
  await using etcd = await Etcd.start({ inMemory: true });
  await using client = new EtcdClient({ endpoints: etcd.clientUrls });
  await withModule(2, async (file) => {
    const env = { ...process.env, ENDPOINT: etcd.clientUrls[0] };
    await using program = startProcess(process.execPath, [file], { env });
    const announced = async (otherThan?: bigint) => {
      const find = async () => (await client.get(`services/web/${program.pid}`))?.lease ?? otherThan;
      await eventually(async () => (await find()) !== otherThan, { what: "the key of the service" });
      return (await find()) ?? 0n;
    };
    const lease = await announced();
    await client.lease.revoke(lease);
    await announced(lease);
    expect(program.exit).toBeUndefined();
  });
});

it("the program of the README follows services", async () => {
  const url = `http://127.0.0.1:${await freePort()}`;
  await withModule(3, async (file) => {
    await using program = startProcess(process.execPath, [file], { env: { ...process.env, ENDPOINT: url } });
    await using _etcd = await Etcd.start({ inMemory: true, listenClientUrls: [url] });
    await using client = new EtcdClient({ endpoints: url });
    await program.waitForLine(/^\{\}$/);
    await client.put("services/web/1", "a");
    await program.waitForLine(/^\{ 'services\/web\/1': 'a' \}$/);
    await client.delete("services/web/1");
    await eventually(() => program.output("stdout").endsWith("'a' }\n{}\n"), { what: "no service any more" });
  });
});
