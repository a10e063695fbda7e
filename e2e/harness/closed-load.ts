import { waitFor } from "@keelson/cluster";
import { type ProcessHandle, startProcess, upstreamEtcdctl } from "@keelson/testkit";
import { expect } from "vitest";
import type { ClosedSite } from "./closed-site.ts";
import { EtcdWriter } from "./writer.ts";

const EVERY_MS = 20;
/** Number of writes before and after the change. */
const CALM_WRITES = 50;

/**
 * Runs a change while a client writes and Debian's etcdctl watches, each with the files that it has read at its start. No write may be lost, and both must
 * work afterwards. Prints the longest pause before and during the change.
 */
export async function underLoad(
  site: ClosedSite,
  voters: readonly string[],
  change: () => Promise<unknown>,
  { scheme = "https", isWatched = true } = {},
): Promise<void> {
  const endpoints = voters.map((name) => `${scheme}://${site.hypervisor.addressOf(name)}:2379`);
  const tls = scheme === "https" ? site.filesOf() : undefined;
  const prefix = `load/${site.timeline.events.length}/`;
  const writes = (writer: EtcdWriter, count: number) =>
    waitFor(`${count} writes`, () => Promise.resolve(writer.acknowledged >= count), {
      timeoutMs: site.hypervisor.patienceMs,
    });
  await using watcher = isWatched ? await watch(endpoints, tls, prefix) : undefined;
  await using writer = new EtcdWriter({ endpoints, prefix, everyMs: EVERY_MS, tls });
  await writes(writer, 1);
  writer.takeLongestGapS();
  await writes(writer, CALM_WRITES);
  const calmS = writer.takeLongestGapS();
  await change();
  const last = writer.acknowledged + CALM_WRITES;
  await writes(writer, last);
  const { acknowledged, unknown, longestGapS, lost } = await writer.finish();
  const pauses = `longest pause ${longestGapS.toFixed(2)} s, before the change ${calmS.toFixed(2)} s`;
  site.timeline.add(
    "writer",
    `${acknowledged} writes acknowledged, ${unknown} unknown, ${lost.length} lost; ${pauses}`,
  );
  expect(lost).toEqual([]);
  if (watcher !== undefined)
    await expect
      .poll(() => Math.max(...watcher.lines().map(({ text }) => Number(text) || 0)))
      .toBeGreaterThanOrEqual(last);
}

async function watch(
  endpoints: readonly string[],
  tls: ReturnType<ClosedSite["filesOf"]> | undefined,
  prefix: string,
): Promise<ProcessHandle | undefined> {
  const etcdctl = await upstreamEtcdctl("3.5");
  if (!etcdctl.ok) return void process.stdout.write(`without Debian's etcdctl: ${etcdctl.reason}\n`);
  const files = tls === undefined ? [] : ["--cacert", tls.caFile, "--cert", tls.certFile, "--key", tls.keyFile];
  return startProcess(
    etcdctl.binary("etcdctl"),
    ["--endpoints", endpoints.join(), ...files, "watch", "--prefix", prefix],
    { env: etcdctl.env },
  );
}
