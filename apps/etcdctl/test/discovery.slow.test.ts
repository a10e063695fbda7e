import { Etcd } from "@keelson/etcd";
import { TestCa, tempDir } from "@keelson/testkit";
import { Command } from "commander";
import { expect, it } from "vitest";
import { connect } from "../src/connect.ts";
import { addGlobalOptions, readGlobals } from "../src/globals.ts";
import { captureIo } from "./capture-io.ts";

it("--insecure-discovery=false accepts only servers with a certificate for the domain", async () => {
  await using dir = await tempDir("discovery");
  const ca = new TestCa(dir.path);
  const get = async (isInsecure: boolean, ...hosts: string[]) => {
    await using etcd = await Etcd.start({ inMemory: true, clientTls: ca.issue("server", { hosts }) });
    const program = new Command();
    addGlobalOptions(program);
    const flags = ["--discovery-srv=example.test", `--insecure-discovery=${isInsecure}`, `--cacert=${ca.caFile}`];
    program.parse(flags, { from: "user" });
    await using client = await connect(readGlobals(program, {}), captureIo("").io, etcd.clientUrls);
    return await client.get("k").then(
      () => "answered",
      (error: Error) => error.message,
    );
  };
  expect(await get(true, "127.0.0.1")).toBe("answered");
  expect(await get(false, "127.0.0.1")).toContain("certificate is not valid for any names");
  expect(await get(false, "127.0.0.1", "example.test")).toBe("answered");
});
