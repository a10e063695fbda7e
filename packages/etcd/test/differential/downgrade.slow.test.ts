import { Etcd } from "@keelson/etcd";
import { Channel, RpcError } from "@keelson/grpc";
import { type DowngradeRequest_DowngradeAction, Maintenance } from "@keelson/proto";
import { eventually, startUpstreamEtcd, upstreamEtcdServer } from "@keelson/testkit";
import { expect, it } from "vitest";

const VALIDATE = 0;
const ENABLE = 1;
const CANCEL = 2;

/** By how many minor versions the target differs, and what is written around it. */
const ASKED: readonly (readonly [action: number, version: (minor: (by: number) => string) => string])[] = [
  ...["", "x", "3", "3.", "3.4.0.0", " 3.4"].map((text) => [VALIDATE, () => text] as const),
  ...[-3, -2, -1, 0, 1].map((by) => [VALIDATE, (minor: (by: number) => string) => minor(by)] as const),
  [VALIDATE, (minor) => `${minor(-1)}.0`],
  [VALIDATE, (minor) => `${minor(-1)}.17`],
  [VALIDATE, (minor) => `${minor(-1)}.0-rc.1`],
  [VALIDATE, (minor) => `v${minor(-1)}.0`],
  [VALIDATE, (minor) => `${minor(-1).replace(".", ".0")}.0`],
  [VALIDATE, () => "2.9.0"],
  [ENABLE, () => ""],
  [ENABLE, (minor) => minor(-2)],
  [CANCEL, () => ""],
  [CANCEL, (minor) => minor(-1)],
  [7, () => ""],
];

/** What a server answers to each, relative to the version that it is. */
async function answers(url: string): Promise<string[]> {
  using channel = new Channel(new URL(url).host);
  const { version } = await channel.unary(Maintenance.method.status, {});
  const minor = (by: number) => `3.${Number(version.split(".")[1]) + by}`;
  const answer = async (action: number, target: string) => {
    try {
      const request = { action: action as DowngradeRequest_DowngradeAction, version: target };
      const reply = await channel.unary(Maintenance.method.downgrade, request);
      // 3.5 says 3.5.0 where its successors say 3.6.
      return reply.version.replace(/^(\d+\.\d+)\.0$/, "$1") === minor(0) ? "yes" : reply.version;
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      return `${error.status} ${error.message}`;
    }
  };
  // A new cluster does not know its version at once.
  await eventually(async () => (await answer(VALIDATE, minor(-1))) === "yes");
  const said: string[] = [];
  for (const [action, target] of ASKED) said.push(`${action}: ${await answer(action, target(minor))}`);
  return said;
}

const upstream = await upstreamEtcdServer("3.5");
if (!upstream.ok) process.stderr.write(`skipped: downgrades beside upstream's: ${upstream.reason}\n`);
it.skipIf(!upstream.ok)("Debian's etcd 3.5 allows and refuses the same downgrades", async () => {
  await using theirs = await startUpstreamEtcd({ version: "3.5", members: 1, flags: ["--unsafe-no-fsync"] });
  await using ours = await Etcd.start({ inMemory: true });
  const [expected, actual] = await Promise.all(
    [theirs.endpoints[0], ours.clientUrls[0]].map((url) => answers(url ?? "")),
  );
  expect(actual).toEqual(expected);
  expect(new Set(actual).size).toBeGreaterThan(5);
});
