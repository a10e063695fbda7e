import { readFileSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { buildImage, findProgram, publishImage } from "@keelson/image-builder";
import { generateKeys } from "@keelson/ostree";
import { type Figure, tempDir } from "@keelson/testkit";
import { UpdateServerProcess } from "../harness/update-server.ts";
import { CountingProxy } from "./counting-proxy.ts";
import { kB, MB, say } from "./finish.ts";
import { OurClient, type UpstreamBytes, UpstreamClient } from "./pull-clients.ts";
import { type Edit, SourceCopy } from "./source-copy.ts";

/** Maximum time of a rebuild. */
const REBUILD_SECONDS_MAX = 30;

/** Changes one daemon and one tool. */
const SMALL_EDIT: Edit = {
  file: "packages/fleet/src/agent/registration.ts",
  from: '"machine registered"',
  to: '"this machine is registered"',
};
/** Changes every program of the image. */
const WIDE_EDIT: Edit = {
  file: "packages/types/src/errors.ts",
  from: "invariant broken: ",
  to: "an invariant is broken: ",
};

/**
 * Changes a line of the source, rebuilds the image and publishes the version. Then it counts the bytes of a pull by our client, and by
 * Debian's ostree with and without a static delta.
 */
export async function oneLineChange(): Promise<Figure[]> {
  await using parts = new AsyncDisposableStack();
  const source = parts.use(await SourceCopy.make());
  const work = parts.use(await tempDir("bench-wire"));
  const root = work.join("releases");
  await mkdir(root);
  const keys = generateKeys();
  const build = { repository: source.path, output: join(source.path, "out/image") };
  const publish = async (version: string) =>
    await publishImage({ ...build, version, root, privateKey: keys.privateKey, deltas: 1 });

  say("build and publish 1.0.0");
  await buildImage({ ...build, version: "1.0.0" });
  const first = await publish("1.0.0");
  const server = parts.use(await UpdateServerProcess.start(root));
  const proxy = parts.use(await CountingProxy.start(server.port));
  const url = `http://127.0.0.1:${proxy.port}/repo`;
  const ours = new OurClient(work.join("ours"), url, keys.publicKey);
  const upstream = findProgram("ostree") === undefined ? undefined : new UpstreamClient(work.join("upstream"), url);
  say("pull the whole commit");
  const full = await proxy.count(() => ours.pull(first.commit));
  const fullOfUpstream = await proxy.count(async () => await upstream?.pull());

  await source.edit(SMALL_EDIT);
  say("change a line of fleetd: rebuild, publish, pull");
  const [startedMs, cpuBefore] = [performance.now(), cpuSeconds()];
  await buildImage({ ...build, version: "1.0.1" });
  const rebuild = { seconds: (performance.now() - startedMs) / 1000, cpuSeconds: cpuSeconds() - cpuBefore };
  const second = await publish("1.0.1");
  const small = await proxy.count(() => ours.pull(second.commit, first.commit));
  const theirs =
    upstream === undefined ? undefined : await upstream.measure(proxy, join(root, "repo"), first.commit, second.commit);

  await source.edit(WIDE_EDIT);
  say("change a line of every program: rebuild, publish, pull");
  const third = await publish("1.0.2");
  const wide = await proxy.count(() => ours.pull(third.commit, second.commit));

  return wireFigures({ full, fullOfUpstream, rebuild, small, theirs, wide });
}

/** Bytes of the pulls, and the time of the rebuild. */
interface Measured {
  readonly full: number;
  readonly fullOfUpstream: number;
  readonly rebuild: { readonly seconds: number; readonly cpuSeconds: number };
  readonly small: number;
  readonly theirs: UpstreamBytes | undefined;
  readonly wide: number;
}

function wireFigures({ full, fullOfUpstream, rebuild, small, theirs, wide }: Measured): Figure[] {
  const part = "image";
  const all = { part, what: "the whole commit on the wire", value: full / MB, unit: "MB" };
  const line = { part, what: "one line of fleetd on the wire", value: small / kB, unit: "kB" };
  const share = `1/${Math.round(full / small)} of the whole commit`;
  const upstream = (name: string, bytes: number) => ({ upstream: { name, value: bytes / kB } });
  const pulls: Figure[] =
    theirs === undefined
      ? [all, { ...line, note: `${share}; ostree was not measured: apt-get install ostree` }]
      : [
          { ...all, upstream: { name: "ostree pull", value: fullOfUpstream / MB } },
          { ...line, ...upstream("ostree's static delta, as a file", theirs.made), note: share },
          { ...line, ...upstream("ostree pull with that delta", theirs.delta), note: "it fetches changed files, too" },
          { ...line, ...upstream("ostree pull without", theirs.loose) },
        ];
  return [
    {
      part,
      what: "rebuild after a change of TypeScript, to the disk",
      value: rebuild.seconds,
      unit: "s",
      atMost: REBUILD_SECONDS_MAX,
      note: `${rebuild.cpuSeconds.toFixed(1)} s of CPU, whatever else this machine does`,
    },
    ...pulls,
    { part, what: "one line of all programs on the wire", value: wide / kB, unit: "kB" },
  ];
}

/** Returns the CPU time of this process and of its children that have ended: fields 14 to 17 of proc_pid_stat(5). */
function cpuSeconds(): number {
  const text = readFileSync("/proc/self/stat", "utf8");
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks) / 100, 0);
}
