// Power-on until etcd serves, with this version's image and with another one, in turns:
//   npm run bench -- e2e/bench/boot-versions.ts CHECKOUT [runs]
// The checkout needs its image: `bin/osctl build` there.
import { join, resolve } from "node:path";
import { makeSpecs } from "@keelson/cluster";
import { QemuProvider } from "@keelson/cluster/qemu";
import { ensureImage } from "@keelson/image-builder";
import type { Figure } from "@keelson/testkit";
import { ROOT } from "../harness/tools.ts";
import { finish, say } from "./finish.ts";
import { type Ready, readyTimes } from "./ready.ts";

const [checkout = ".", runs = "5"] = process.argv.slice(2);

async function boot(image: string): Promise<Ready> {
  let powerOnMs = 0;
  await using provider = new QemuProvider({
    image,
    onEvent: ({ what }) => {
      if (what === "power-on" && powerOnMs === 0) powerOnMs = performance.now();
    },
  });
  const [machine] = await provider.start(makeSpecs("bench", 1));
  if (machine === undefined) throw new Error("no machine was started");
  const ready = await readyTimes(machine, powerOnMs);
  say(`${image}: kernel after ${ready.kernelSeconds.toFixed(1)} s, etcd ${ready.etcdSeconds.toFixed(1)}`);
  return ready;
}

await using image = await ensureImage({ repository: ROOT });
const [ours, other]: [Ready[], Ready[]] = [[], []];
for (let i = 0; i < Number(runs); i++) {
  ours.push(await boot(image.directory));
  other.push(await boot(join(resolve(checkout), "out/image")));
}

function figureOf(what: string, of: keyof Ready): Figure {
  const sorted = (all: readonly Ready[]) => all.map((one) => one[of]).toSorted((a, b) => a - b);
  const median = (all: readonly Ready[]) => sorted(all)[all.length >> 1] ?? 0;
  const span = (all: readonly Ready[]) => `${sorted(all)[0]?.toFixed(1)} to ${sorted(all).at(-1)?.toFixed(1)}`;
  const upstream = { name: checkout, value: median(other) };
  return { part: "vm", what, unit: "s", value: median(ours), upstream, note: `${span(ours)}, against ${span(other)}` };
}

finish([figureOf("power-on to a serving etcd", "etcdSeconds"), figureOf("power-on to fleetd", "fleetdSeconds")]);
