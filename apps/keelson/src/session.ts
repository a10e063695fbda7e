import { join } from "node:path";
import { ClusterError, ClusterHost, type ClusterInfo, waitFor } from "@keelson/cluster";
import { demoOf, launchDemo, WEB_PORT } from "./demo.ts";
import { IS_BUNDLE, typedName } from "./programs.ts";
import { type Kind, providerFactory } from "./providers.ts";
import { startFault } from "./start-fault.ts";
import { type ClusterView, fleetOf, look } from "./view.ts";

export interface SessionOptions {
  readonly name: string;
  readonly kind: Kind;
  readonly machines: number;
  readonly demo: boolean;
  /** Only VMs can be. */
  readonly mtls: boolean;
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
  readonly onDown: () => void;
}

const READY_TIMEOUT_MS = 60_000;
/** Minimum timeout of each step of a start, for a busy host. {@link startFault} notices sooner that a machine cannot start. */
const READY_TIMEOUT_MIN_MS = 180_000;
const WEB_TIMEOUT_MS = 3_000;
/** How a user runs this program. `npx` sets the variable. The archive has it in `usr/bin`, and the bundles in `usr/lib/keelson`. */
const PROGRAM = !IS_BUNDLE
  ? "npm run -s keelson --"
  : process.env["npm_command"] === "exec"
    ? "npx keelson"
    : typedName(join(import.meta.dirname, "../../bin/keelson"));

/** Starts a cluster, waits until all machines are ready, and starts the demo unit if requested. The caller disposes the result. */
export async function openSession(options: SessionOptions): Promise<ClusterHost> {
  const startedMs = performance.now();
  const seconds = () => `${((performance.now() - startedMs) / 1000).toFixed(1)} s`;
  options.print(`starting ${options.machines} machines (${options.kind})`);
  const host = await ClusterHost.start({
    name: options.name,
    machines: options.machines,
    provider: providerFactory(options.kind, options),
    signal: options.signal,
    onDown: options.onDown,
  });
  try {
    const wait = async (what: string, probe: (view: ClusterView) => boolean | Promise<boolean>) => {
      const isDone = async () => (await probe(await look(host.info()))) || (await startFault(host));
      const { slowness } = host.info();
      const timeoutMs = Math.max(READY_TIMEOUT_MS * slowness, READY_TIMEOUT_MIN_MS);
      const result = await waitFor(what, isDone, { timeoutMs, signal: options.signal, everyMs: 100 * slowness });
      if (result !== true) throw new ClusterError(result);
    };
    await wait("a quorum of etcd", (view) => view.hasQuorum);
    options.print(`etcd has a quorum (${seconds()})`);
    await wait("every machine in fleet", (view) => view.machines.every((m) => m.inFleet === true));
    options.print(`fleet sees every machine (${seconds()})`);
    if (options.demo) {
      const demo = demoOf(host.info());
      const names = demo.units.join(" and ");
      await launchDemo(fleetOf(host.info().machines[0] ?? { fleetUrl: "" }), demo);
      await wait(`${names} active`, (view) => runs(view, demo.units));
      options.print(`${names} ${demo.units.length > 1 ? "run" : "runs"} (${seconds()})`);
      if (demo.isWeb) {
        // A unit is active while its image is still being pulled.
        await wait("an answer of each web container", async (view) => await demoRuns(host.info(), view));
        options.print(`the web containers answer (${seconds()})`);
      }
    }
    return host;
  } catch (error) {
    await host[Symbol.asyncDispose]();
    throw error;
  }
}

/** Reports whether the units of the demo run, and answer if they serve HTTP. */
export async function demoRuns(info: ClusterInfo, view: ClusterView): Promise<boolean> {
  const demo = demoOf(info);
  return runs(view, demo.units) && (!demo.isWeb || (await answer(webUrls(info, view))));
}

/** Reports whether all of these units are active. */
function runs(view: ClusterView, units: readonly string[]): boolean {
  return units.every((name) => view.units.some(({ unit, active }) => unit === name && active === "active"));
}

/** Returns where to find the web page; an empty string if there is none. */
export function pageHint({ page }: Pick<ClusterInfo, "page">): string {
  if (page === undefined) return "";
  return `Watch the cluster in a browser, and cut the power of a machine there:\n\n  ${page}\n\n`;
}

/** Returns where the web application of the demo answers; an empty string if there is none. */
export function webHint(url: string | undefined): string {
  return url === undefined ? "" : `A web application with three replicas answers at ${url}\n`;
}

/** Returns the next commands to try. */
export function nextCommands(info: ClusterInfo, view: ClusterView, webUrl?: string): string {
  const isDefault = info.name === "default";
  const name = isDefault ? "" : ` --name ${info.name}`;
  const tool = `${isDefault ? "" : `KEELSON_CLUSTER=${info.name} `}${PROGRAM}`;
  const deploys =
    webUrl === undefined
      ? []
      : ["v2", "broken"].map((version) => `  ${tool} fleetctl deploy examples/web/${version}/demo.service\n`);
  return `${webHint(webUrl)}${pageHint(info)}${updateCommands(info, view, name)}Try, ${IS_BUNDLE ? "" : "from the repository "}in another terminal:

${deploys.join("")}  ${tool} fleetctl list-units
  ${tool} etcdctl endpoint status -w table${info.variables === undefined ? "" : `\n  ${tool} osctl status`}
  ${PROGRAM} kill${name} m1        # its units move to the others
  ${PROGRAM} restart${name} m1     # it comes back and rejoins
  ${PROGRAM} partition${name} m1   # cut m1 off; heal with: heal
  ${PROGRAM} logs${name} m1 fleetd
`;
}

/** Returns the URLs of the running web containers, as seen from the host. */
function webUrls(info: ClusterInfo, view: ClusterView): string[] {
  return view.units.flatMap(({ unit, machine, active }) => {
    const home = info.machines.find(({ name }) => name === machine);
    if (!unit.startsWith("web@") || active !== "active" || home === undefined) return [];
    return [`http://${new URL(home.etcdUrl).hostname}:${WEB_PORT}`];
  });
}

async function answer(urls: readonly string[]): Promise<boolean> {
  const ask = async (url: string) => (await fetch(url, { signal: AbortSignal.timeout(WEB_TIMEOUT_MS) })).ok;
  return urls.length > 0 && (await Promise.all(urls.map(ask))).every(Boolean);
}

function updateCommands(info: ClusterInfo, view: ClusterView, name: string): string {
  if (info.services["updates"] === undefined) return "";
  const [web] = webUrls(info, view);
  const ask = web === undefined ? "" : `  curl ${web}\n`;
  return `Publish this working tree as the next version, see the machines take it one at a time, ask the container meanwhile:

  ${PROGRAM} release${name}
  ${PROGRAM} status --watch${name}
${ask}
`;
}
