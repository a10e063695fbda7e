import { runProcess, startProcess, upstreamEtcdctl } from "@keelson/testkit";
import { expect } from "vitest";
import { whyNotFull } from "./kinds.ts";
import type { MtlsSite } from "./mtls-site.ts";
import { waitFor } from "./wait.ts";
import { EtcdWriter } from "./writer.ts";

const EVERY_MS = 20;
/** Number of writes after a change, whose pauses still count for it. */
const CALM_WRITES = 50;

/** Options of {@link underLoad}. */
export interface LoadOptions {
  readonly scheme?: "http" | "https";
  readonly isWatched?: boolean;
  /** Whether a time without a change follows, of the same length. Default: with `KEELSON_E2E=full`. */
  readonly isCompared?: boolean;
  /** Causes the faults of the change again, without the change. */
  readonly sameFaults?: () => Promise<unknown>;
}

/**
 * Runs a change while a client writes and Debian's etcdctl watches or renews a lease, each with the files that it has read at its start. No write may be lost, and both must
 * work afterwards. Prints the longest pause during the change, and that without one. osctl runs in both times, since it
 * shares the CPUs with the machines.
 */
export async function underLoad(
  site: MtlsSite,
  servers: readonly string[],
  change: () => Promise<unknown>,
  { scheme = "https", isWatched = true, isCompared = whyNotFull() === undefined, sameFaults }: LoadOptions = {},
): Promise<void> {
  const endpoints = servers.map((name) => `${scheme}://${site.hypervisor.addressOf(name)}:2379`);
  const tls = scheme === "https" ? site.filesOf() : undefined;
  const prefix = `load/${site.timeline.events.length}/`;
  const files = tls === undefined ? [] : ["--cacert", tls.caFile, "--cert", tls.certFile, "--key", tls.keyFile];
  const flags = ["--endpoints", endpoints.join(), ...files];
  await using upstream = isWatched ? await startUpstream(flags, prefix, sameFaults !== undefined) : undefined;
  await using writer = new EtcdWriter({ endpoints, prefix, everyMs: EVERY_MS, tls });
  const longestPauseOf = async (work?: () => Promise<unknown>) => {
    writer.takeLongestGapS();
    await work?.();
    const count = writer.acknowledged + CALM_WRITES;
    await waitFor(`${count} writes`, () => writer.acknowledged >= count, { timeoutMs: site.hypervisor.patienceMs });
    return writer.takeLongestGapS();
  };
  // The first write waits for the connection.
  await longestPauseOf();
  const startS = site.timeline.s;
  const pauseS = await longestPauseOf(change);
  const endS = 2 * site.timeline.s - startS;
  const noChange = async () => {
    await sameFaults?.();
    while (site.timeline.s < endS) await site.try("osctl status");
  };
  const calmS = isCompared ? await longestPauseOf(noChange) : 0;
  const { acknowledged, unknown, lost } = await writer.finish();
  const compared = `, without a change ${calmS.toFixed(2)} s, ratio ${(pauseS / calmS).toFixed(1)}`;
  const pauses = `longest pause ${pauseS.toFixed(2)} s${isCompared ? compared : ""}`;
  site.timeline.add(
    "writer",
    `${acknowledged} writes acknowledged, ${unknown} unknown, ${lost.length} lost; ${pauses}`,
  );
  expect(lost).toEqual([]);
  await upstream?.worksOn(acknowledged);
}

/** A process of Debian's etcdctl that runs during a change. */
interface Upstream extends AsyncDisposable {
  /** Waits until it has seen this many writes, or has renewed its lease once more. */
  worksOn(writes: number): Promise<void>;
}

/** `etcdctl watch` ends when a member has no leader, with upstream's server too. So a lease is kept alive where leaders are killed. */
async function startUpstream(
  flags: readonly string[],
  prefix: string,
  isLease: boolean,
): Promise<Upstream | undefined> {
  const etcdctl = await upstreamEtcdctl("3.5");
  if (!etcdctl.ok) return void process.stdout.write(`without Debian's etcdctl: ${etcdctl.reason}\n`);
  const [program, options] = [etcdctl.binary("etcdctl"), { env: etcdctl.env }];
  const grant = async () =>
    (await runProcess(program, [...flags, "lease", "grant", "20"], options)).stdout.split(" ")[1] ?? "";
  const words = isLease ? ["lease", "keep-alive", await grant()] : ["watch", "--prefix", prefix];
  const child = startProcess(program, [...flags, ...words], options);
  const progress = () =>
    isLease
      ? child.lines().filter(({ text }) => text.includes("keepalived")).length
      : Math.max(...child.lines().map(({ text }) => Number(text) || 0));
  return {
    worksOn: async (writes) => {
      const wanted = isLease ? progress() + 1 : writes;
      await expect.poll(() => progress() >= wanted || child.exit !== undefined).toBe(true);
      if (child.exit !== undefined) throw new Error(`etcdctl has ended: ${child.output("stderr")}`);
    },
    [Symbol.asyncDispose]: () => child[Symbol.asyncDispose](),
  };
}
