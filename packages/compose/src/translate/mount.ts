// Reads one entry of `volumes`.
import { isAbsolute, join, posix, relative } from "node:path";
import type { Node } from "../node.ts";
import { useSlashes } from "../paths.ts";
import { DOCKER_SOCKET, findDockerTools } from "./ingress/docker-tools.ts";
import { breaksLine, literal, type Output } from "./output.ts";
import { identityOf } from "./secrets.ts";

/** Paths that every machine has for itself. They are not created, and tie no services together. */
export const OF_MACHINE =
  /^\/(?:$|(?:dev|proc|sys|run|usr|lib|var\/run)(?:\/|$)|etc\/(?:localtime|hosts|passwd|group|machine-id|resolv\.conf)$)/;

/** With such a user namespace, no owner on the machine would fit the container's users, so its paths are mounted with their IDs. */
const hasAutomaticIds = ({ service }: Output): boolean =>
  /^auto(?::size=\d+)?$/.test(service.peek("userns_mode")?.text ?? "");

/** A volume, a directory or a file that a service mounts. */
export interface Mount {
  readonly out: Output;
  readonly node: Node;
  /** The name of a volume, an absolute path, or one that begins with `./`. */
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
  /** Further options of `Volume=`. */
  readonly options: readonly string[];
  /** Set for an anonymous volume, whose name ends with the number of a replica. */
  readonly instance?: "%i" | "1";
  /** Set if `source` is a path of the machine that a takeover from Docker has recorded. */
  readonly isFromDocker?: boolean;
}

/** Returns the source of a mount in the syntax of unit files. */
export const quoteSource = ({ source, instance }: Mount): string =>
  instance === undefined ? literal(source) : `${source}.${instance}`;

/** Returns what this computer has at the source of a mount, which must be a path. */
export function statSource({ out, source }: Mount) {
  const { host, directory } = out.project;
  return host.stat(isAbsolute(source) ? source : join(directory, source));
}

/** Adds the `Volume=` of a mount, optionally with another source. */
export function addMount(mount: Mount, quotedSource = quoteSource(mount)): void {
  const { out, node, target, isReadOnly } = mount;
  // Named volumes are always mapped, and a deploy decides about the files that it sends.
  const isMapped = hasAutomaticIds(out) && quotedSource.startsWith("/") && !OF_MACHINE.test(quotedSource);
  const options = [isReadOnly ? "ro" : "rw", ...mount.options, ...(isMapped ? ["idmap"] : [])].join();
  out.add("Container", "Volume", `${quotedSource}:${literal(`${target}:${options}`)}`, node);
}

/** Returns the name of an anonymous volume, without the number of its replica. Compose keeps such a volume when it replaces the container. */
export const nameAnonymousVolume = (project: string, service: string, target: string): string =>
  `${project}_${service}${target.replaceAll(/[^\w-]/g, ".")}`.slice(0, 120);

/** Returns undefined for a mount that needs nothing more. */
export function readMount(out: Output, node: Node): Mount | undefined {
  const [type = "volume", given, path = ""] = ["type", "source", "target"].map((key) => node.get(key)?.text);
  const [propagation, recursive] = [node.get("bind", "propagation")?.text, node.get("bind", "recursive")?.text];
  const [size, mode] = [node.get("tmpfs", "size"), node.get("tmpfs", "mode")];
  const target = posix.join("/", path).replace(/(.)\/$/, "$1");
  const ofDriver =
    type === "volume"
      ? out.project.root
          .peek("volumes")
          ?.peek(given ?? "")
          ?.peek("driver_opts")
      : undefined;
  const driverOptions = ofDriver?.peek("o")?.text.split(",") ?? [];
  const isBoundReadOnly = driverOptions.includes("ro") && driverOptions.some((option) => /^r?bind$/.test(option));
  const isReadOnly = node.get("read_only")?.isTrue === true || isBoundReadOnly;
  node.ignore("consistency", "it is for Docker Desktop");
  node.get("bind")?.ignore("selinux", "machines have no SELinux");
  node.get("volume")?.ignore("labels", "no program reads them here");
  // translateMounts looks at these.
  node.get("bind", "create_host_path");
  node.get("volume", "nocopy");
  node.get("volume", "subpath")?.refuse("is not supported: use a volume for each directory");
  if (recursive === "writable") node.refuse("cannot have recursive: writable; mount the inner directories separately");
  if (path === "") return node.refuse("needs a target");
  if (hasAutomaticIds(out) && !isReadOnly && /^(?:nfs4?|cifs|smb3)$/.test(ofDriver?.peek("type")?.text ?? ""))
    return node.refuse("is on a file server, to which a user namespace cannot write: add :ro, or remove userns_mode");
  if (given === "/etc/localtime" && target === given) {
    // A machine in UTC may lack the file.
    out.text("Timezone", node, "local");
    return undefined;
  }
  if (type === "tmpfs") {
    const options = [
      size && `size=${size.text}`,
      mode && `mode=${mode.origin.isNumber === true ? Number(mode.text).toString(8) : mode.text}`,
      isReadOnly && "ro",
    ];
    out.text("Tmpfs", node, `${target}:${options.filter(Boolean).join()}`);
    return undefined;
  }
  if (type !== "bind" && type !== "volume") {
    node.get("image");
    return node.refuse(`cannot have the type ${type}: use bind, volume or tmpfs`);
  }
  const options = [propagation ?? [], recursive === "disabled" ? "bind" : []].flat();
  const common = { out, node, target, isReadOnly, options };
  if (!given) return { ...common, source: nameAnonymousVolume(out.project.name, out.name, target), instance: "%i" };
  const source = type === "bind" ? boundPath(out, node.get("source") ?? node, isReadOnly) : volumeOf(out, node, given);
  return source === undefined ? undefined : { ...common, source };
}

function boundPath({ project, service }: Output, node: Node, isReadOnly: boolean): string | undefined {
  const text = node.text.replace(/^~(?=\/|$)/, project.lookup("HOME") ?? "/root");
  if (DOCKER_SOCKET.test(text))
    return node.refuse(
      findDockerTools(project).has(service.origin.key)
        ? "has Docker's socket, but there is no Docker. The cluster does the work of this service itself: leave it out with --without-docker-tools"
        : "has Docker's socket, but there is no Docker: remove the mount, and do without the features that need it",
    );
  if (text === "/etc/timezone")
    return node.warn("leaves out /etc/timezone, which machines do not have: set the variable TZ");
  const path = useSlashes(isAbsolute(text) ? join(text, ".") : node.filePath);
  const inProject = useSlashes(relative(project.directory, path));
  // As `${PWD}/nginx.conf` is. An absolute path with data stays that of the machine.
  const found = inProject.startsWith("..") || OF_MACHINE.test(path) ? undefined : project.host.stat(path);
  const isSent = found !== undefined && (!found.isDirectory || isReadOnly);
  return isAbsolute(text) && !isSent ? path : `./${inProject}`.replace(/\/$/, "");
}

/** The file systems that have the same files on every machine, or that keep none. */
const PORTABLE_TYPES =
  /^(?:nfs4?|cifs|smb\w*|ceph|glusterfs|lustre|beegfs|gfs2|ocfs2|efs|davfs|virtiofs|9p|fuse(?:\..+)?|tmpfs|ramfs)$/;

/** Returns the name of a volume that the top level of a file defines. */
export function nameVolume(project: string, key: string, definition: Node): string {
  const { name, isExternal } = identityOf(definition);
  return name ?? (isExternal ? key : `${project}_${key}`);
}

function volumeOf(out: Output, node: Node, key: string): string | undefined {
  const definition = out.project.root.peek("volumes")?.fields.get(key);
  if (definition === undefined)
    return node.refuse(`names ${key}, which the volumes: at the top level must define; a directory begins with ./`);
  const { isExternal } = identityOf(definition);
  const name = nameVolume(out.project.name, key, definition);
  const [type, device, options] = ["type", "device", "o"].map((option) => definition.get("driver_opts", option));
  const driver = definition.get("driver");
  definition.ignore("labels", "no program reads them here");
  if (driver?.text !== "local") driver?.refuse("is not supported: use local, with driver_opts for NFS or CIFS");
  if (!/^[A-Za-z0-9][\w.-]*$/.test(name) || name.endsWith(".volume"))
    return definition.refuse("needs a name of letters, digits and _ . -");
  if (isExternal) out.externalVolumes.push({ name, position: definition.position });
  if (device === undefined) return (type ?? options)?.refuse("needs device in driver_opts") ?? name;
  if (/\br?bind\b/.test(options?.text ?? "")) return boundPath(out, device, false);
  const isLocal = type === undefined ? device.text.startsWith("/dev/") : !PORTABLE_TYPES.test(type.text);
  if (isLocal)
    return device.refuse(
      "is not a network file system, so the service could move away from its data: mount it on its machine, and use that directory instead of a named volume",
    );
  // Docker takes the server of `:/export` from the options.
  const server = device.text.startsWith(":") ? (/\baddr=([^,]+)/.exec(options?.text ?? "")?.[1] ?? "") : "";
  const settings = Object.entries({
    VolumeName: name,
    Device: server + device.text,
    Type: type?.text ?? "",
    Options: options?.text ?? "",
  });
  if (settings.some(([, value]) => breaksLine(value)))
    return definition.refuse("cannot have a line break in driver_opts");
  out.volumeFiles.set(
    `${name}.volume`,
    settings.map(([key, value]) => ({ section: "Volume", name: key, value: literal(value), ...definition.position })),
  );
  return `${name}.volume`;
}
