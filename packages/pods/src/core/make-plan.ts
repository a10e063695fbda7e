import { formatReference, parseReference, shortReference } from "@keelson/oci";
import { isScratchPath } from "@keelson/unit";
import { RequestError } from "../errors.ts";
import type { AppPlan } from "./app-plan.ts";
import { podDns } from "./names.ts";
import type { NetworkConfig } from "./network-config.ts";
import { checkPlan, type NetworkPlan, PLAN_VERSION, type PodPlan, type VolumePlan } from "./plan.ts";
import { type PlanImage, planApp } from "./plan-app.ts";
import type { AppRequest, DnsRequest, InsecureOption, PodRequest } from "./request.ts";
import { checkProcessIds, makeUserNamespace } from "./user-namespace.ts";
import { sanitizeName } from "./values.ts";
import { VOLUME_DIRECTORY } from "./volumes.ts";

/** Inputs of {@link makePlan} in addition to the request. */
export interface PlanInput {
  readonly uuid: string;
  /** Images of the request's apps, in the same order. */
  readonly images: readonly PlanImage[];
  /** Networks of `net.d` by name. */
  readonly networks: ReadonlyMap<string, NetworkConfig>;
  /** Variables of the caller and of `--set-env-file`. Those of the request override them. */
  readonly environment: readonly string[];
  /** Directory for the volumes that start with the image's content. A unit keeps them when its pod is replaced. Default: the pod's own. */
  readonly volumeDirectory?: string | undefined;
  /** The {@link keptName}s of the unnamed volumes that the unit already has. */
  readonly existingVolumes?: readonly string[] | undefined;
  /** First ID of the range that the users of a pod with `--private-users` have on the machine. */
  readonly firstId?: number | undefined;
  /** Plan of the pod that `--network-of` names. */
  readonly owner?: PodPlan | undefined;
  /** The file of `--timezone`. */
  readonly timezone?: PodPlan["timezone"];
}

/**
 * Builds a pod's plan from the request and the images. A pure function.
 *
 * @throws RequestError, or what @keelson/oci throws for an unknown user or an image without a command
 */
export function makePlan(request: PodRequest, input: PlanInput): PodPlan {
  const names = nameApps(request.apps, input.images);
  const volumes: VolumePlan[] = request.volumes.map((volume) => ({ ...volume }));
  const { owner, timezone } = input;
  // As with podman, the containers of a `.pod` file have its host name.
  const hostname = request.hostname ?? (owner?.apps.length === 0 ? owner.hostname : `rkt-${input.uuid}`);
  const context = {
    hostname,
    environment: [...input.environment, ...request.environment],
    protectPaths: !["all", "all-run", "paths"].some((option) => request.insecure.has(option as InsecureOption)),
  };
  const apps = request.apps.map((app, i): AppPlan => {
    const image = input.images[i];
    if (image === undefined) throw new RequestError(`there is no image for app ${i + 1}`);
    const name = names[i] ?? "app";
    const covered = coveredVolumes(request, app, image, input.existingVolumes);
    const ofImage = image.config.run.volumes.filter((path) => !covered.includes(trimSlashes(path)));
    return { ...planApp(app, image, { name, ...context }), mounts: makeMounts(app, name, ofImage, volumes) };
  });
  const users = request.users && makeUserNamespace(request.users, input.firstId ?? 0);
  if (users !== undefined) for (const { process } of apps) checkProcessIds(users, process.user);
  return checkPlan({
    version: PLAN_VERSION,
    uuid: input.uuid,
    name: request.name,
    hostname,
    apps,
    volumes: input.volumeDirectory === undefined ? volumes : keepVolumes(volumes, apps, input.volumeDirectory),
    ...networkOf(request, input),
    timezone,
    ...(request.hasHostsOfMachine === true ? { hasHostsOfMachine: true } : {}),
    sysctls: { ...request.sysctls },
    ...(request.sharedNamespaces === undefined ? {} : { sharedNamespaces: [...request.sharedNamespaces] }),
    ...(users === undefined ? {} : { users }),
  } satisfies PodPlan);
}

const trimSlashes = (path: string): string => (path.length > 1 ? path.replace(/\/+$/, "") : path);

/**
 * Returns the volumes of an image that lie inside a named volume, and therefore get no volume of their own. For example, a user mounts `db` at
 * /var/lib/postgresql and expects the rows in it, although the image declares /var/lib/postgresql/data. A volume that already exists stays in use.
 */
export function coveredVolumes(
  { volumes }: PodRequest,
  { mounts }: AppRequest,
  image: PlanImage,
  existing: readonly string[] = [],
): string[] {
  const innerFirst = mounts.toSorted((a, b) => b.target.length - a.target.length);
  return image.config.run.volumes.map(trimSlashes).filter((path) => {
    const mount = innerFirst.find(({ target }) => `${path}/`.startsWith(`${target}/`));
    const volume = volumes.find(({ name }) => name === mount?.volume);
    if (mount === undefined || mount.target === path || volume?.kind !== "host") return false;
    const isNamedAndWritable = volume.source.startsWith(`${VOLUME_DIRECTORY}/`) && !(mount.readOnly ?? volume.readOnly);
    return isNamedAndWritable && !isScratchPath(path) && !existing.includes(keptName(path));
  });
}

/** Moves volumes without a name out of the pod's directory. They are found again by their mount points. */
function keepVolumes(volumes: readonly VolumePlan[], apps: readonly AppPlan[], directory: string): VolumePlan[] {
  return volumes.map((volume) => {
    const mount = apps.flatMap((app) => app.mounts).find((each) => each.volume === volume.name);
    if (volume.kind !== "empty" || volume.isFromImage !== true || mount === undefined) return volume;
    const { name, readOnly } = volume;
    return { kind: "host", name, source: `${directory}/${keptName(mount.path)}`, readOnly, recursive: true };
  });
}

/** Returns the name of a kept volume's directory for a mount point. */
export function keptName(path: string): string {
  return encodeURIComponent(path.toWellFormed()).slice(-200);
}

function nameApps(apps: readonly AppRequest[], images: readonly PlanImage[]): string[] {
  const names: string[] = [];
  for (const [i, app] of apps.entries()) {
    const name = app.name ?? sanitizeName(baseName(images[i]?.name ?? app.image));
    if (names.includes(name))
      throw new RequestError(`two apps would be called ${name}: give one of them another --name`, { name });
    names.push(name);
  }
  return names;
}

/** Returns the one of an image's names that a request means. The request can also have a short name or an id. */
export function requestedName(names: readonly string[], requested: string): string {
  const reference = parseReference(requested);
  const full = formatReference(reference);
  const end = `/${shortReference(reference)}`;
  return names.includes(full) ? full : (names.find((name) => name.endsWith(end)) ?? names[0] ?? requested);
}

/** Derives an app's name from that of its image: `registry.example:5000/team/web:1` is `web`. */
function baseName(image: string): string {
  const path = image.replace(/@.*$/, "").split("/").at(-1) ?? "app";
  return path.split(":")[0] ?? "app";
}

/** Returns the app's mounts, with a new volume for each volume of the image that the request does not mount. */
function makeMounts(
  app: AppRequest,
  name: string,
  ofImage: readonly string[],
  volumes: VolumePlan[],
): AppPlan["mounts"] {
  const mounts = app.mounts.map(({ volume, target, readOnly }) => ({
    volume,
    path: target,
    readOnly: readOnly ?? volumes.find((each) => each.name === volume)?.readOnly ?? false,
  }));
  for (const path of ofImage) {
    const clean = trimSlashes(path);
    if (clean === "/" || mounts.some((mount) => mount.path === clean)) continue;
    const volume = uniqueName(`${name}${clean.replaceAll(/[^A-Za-z0-9]+/g, "-").toLowerCase()}`, volumes);
    volumes.push({ kind: "empty", name: volume, mode: 0o755, uid: 0, gid: 0, readOnly: false, isFromImage: true });
    mounts.push({ volume, path: clean, readOnly: false });
  }
  return mounts.toSorted((a, b) => (a.path < b.path ? -1 : 1)); // a mount comes after those above it
}

function uniqueName(wanted: string, volumes: readonly VolumePlan[]): string {
  const base = sanitizeName(wanted).slice(0, 58).replace(/-+$/, "");
  for (let i = 0; ; i++) {
    const name = i === 0 ? base : `${base}-${i}`;
    if (!volumes.some((volume) => volume.name === name)) return name;
  }
}

/** Returns the network of a pod with its names. One that joins another pod has the gateway, the name servers and the hosts of that one. */
function networkOf(
  request: PodRequest,
  { networks, owner }: PlanInput,
): Pick<PodPlan, "network" | "networkOf" | "dns" | "hosts"> {
  const isShared = owner?.network.kind === "cni" && request.net.kind === "cni";
  const network = isShared ? { ...owner.network, ports: [] } : makeNetwork(request, networks);
  const own = podDns(request.dns, network);
  const dns = { mode: own.mode, resolvConf: resolvConf(own) };
  if (owner === undefined) return { network, dns, hosts: [...request.hosts] };
  return {
    network,
    networkOf: owner.networkOf ?? owner.uuid,
    dns: resolvConf(request.dns) === "" && request.dns.mode === "host" ? owner.dns : dns,
    hosts: [...request.hosts, ...owner.hosts],
  };
}

function makeNetwork(request: PodRequest, networks: ReadonlyMap<string, NetworkConfig>): NetworkPlan {
  if (request.net.kind !== "cni") return { kind: request.net.kind };
  return {
    kind: "cni",
    networks: request.net.networks.map(({ name, args }, i) => {
      const config = networks.get(name);
      if (config === undefined) {
        const known = ["host", "none", ...networks.keys()].toSorted().join(", ");
        throw new RequestError(
          `--net: there is no network ${name}; there are: ${known}. A file ${name}.network with NetworkName=${name} in [Network] defines it`,
          { network: name },
        );
      }
      return {
        name,
        interface: `eth${i}`,
        args: [...args],
        cniVersion: config.cniVersion,
        plugins: config.plugins.map((plugin) => ({ ...plugin })),
      };
    }),
    ports: request.ports.map((port) => ({ ...port })),
  };
}

function resolvConf(dns: DnsRequest): string {
  const lines = [
    ...dns.servers.map((ip) => `nameserver ${ip}`),
    ...(dns.domain === undefined ? [] : [`domain ${dns.domain}`]),
    ...(dns.search.length === 0 ? [] : [`search ${dns.search.join(" ")}`]),
    ...(dns.options.length === 0 ? [] : [`options ${dns.options.join(" ")}`]),
  ];
  return lines.map((line) => `${line}\n`).join("");
}
