import { TestCa, tempDir } from "@keelson/testkit";
import { afterAll, expect, it } from "vitest";
import { IDS, ok, TestFleet } from "../src/testing.ts";

const dir = await tempDir("fleetctl-tls");
const ca = new TestCa(dir.path);
const client = ca.issue("operator", { usage: "clientAuth" });
const fleet = new TestFleet({
  listen: ["http://127.0.0.1:0", "https://127.0.0.1:0"],
  tls: { ...ca.issue("m1", { hosts: ["127.0.0.1"] }), trustedCaFile: ca.caFile },
});
afterAll(() => dir[Symbol.asyncDispose]());
const endpoint = () => fleet.fleets[0]?.urls[1] ?? "";

const LIST = "list-machines --no-legend --full --fields machine";
const MACHINES = ok(IDS.map((id) => `${id}\n`).join(""));

it("shows a client certificate to fleetd, from flags and from variables", async () => {
  const { certFile, keyFile } = client;
  const flags = `--endpoint ${endpoint()} --ca-file ${ca.caFile} --cert-file ${certFile} --key-file ${keyFile}`;
  expect(await fleet.fleetctl(`${flags} ${LIST}`)).toEqual(MACHINES);
  const env = { FLEETCTL_CA_FILE: ca.caFile, FLEETCTL_CERT_FILE: certFile, FLEETCTL_KEY_FILE: keyFile };
  expect(await fleet.fleetctl(LIST, { FLEETCTL_ENDPOINT: endpoint(), ...env })).toEqual(MACHINES);
});

it.each([
  ["without a CA file", () => "", "x509: certificate signed by unknown authority"],
  ["without a certificate", () => `--ca-file ${ca.caFile}`, "certificate required"],
  ["with a certificate without its key", () => `--cert-file ${client.certFile}`, "its key go together"],
  ["with a CA file that is missing", () => "--ca-file /nowhere/ca.pem", "/nowhere/ca.pem"],
])("reports an endpoint %s", async (_title, flags, reason) => {
  const line = `--endpoint ${endpoint()} ${flags()} ${LIST}`.replace("  ", " ");
  const { exitCode, stderr } = await fleet.fleetctl(line);
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining(reason)]);
});
