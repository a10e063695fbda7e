import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { answerCalls, TestFleet } from "../testing.ts";

const fleet = new TestFleet();

it("reads the URL from standard input as Windows saves it, and does not print it", async () => {
  const requests = answerCalls({ setReceiver: () => undefined });
  fleet.files["token.txt"] = "tk_1\r\n";
  const input = () => Readable.from([Buffer.from("\ufeffhttps://ntfy.sh/s3cret\r\n")]);
  const result = await fleet.fleetctl("notify add team --token-file token.txt", {}, { input });
  expect(requests).toEqual([["setReceiver", { type: "ntfy", url: "https://ntfy.sh/s3cret", token: "tk_1" }]]);
  expect(JSON.stringify(result)).not.toContain("s3cret");
});

it.each([
  ["team", "on standard input"],
  ["https://example.com/hook", "NAME [URL]"],
  ["team https://example.com --token-file none", "none does not exist"],
])("sends nothing for notify add %s", async (args, message) => {
  const requests = answerCalls({ setReceiver: () => undefined });
  expect(await fleet.fleetctl(`notify add ${args}`)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(message),
  });
  expect(requests).toEqual([]);
});

it("tests all receivers, and fails if one of them does", async () => {
  const results = [{ problem: "it hangs" }, {}];
  answerCalls({
    listReceivers: () => ({ receivers: [{ name: "a" }, { name: "b" }] }),
    testReceiver: () => results.shift(),
  });
  expect(await fleet.fleetctl("notify test")).toEqual({
    exitCode: 1,
    stdout: "receiver b has accepted the test\n",
    stderr: "the test of receiver a has failed, because it hangs\n",
  });
});
