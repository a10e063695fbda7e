import { ImageReferenceError } from "@keelson/oci";
import { parseRunArguments, RequestError, type UnitSetting } from "@keelson/pods/internal";
import { UnitValueError } from "@keelson/unit";
import type { QuadletResolver, QuadletWarning } from "./container.ts";
import { defaultResource } from "./dependencies.ts";
import { resolvePath, sampleOf } from "./sample.ts";
import { type ContainerSection, type Entry, refuseEntry } from "./section.ts";

/** State that the parts of the parser share: the section that they read, and the arguments and settings that they add. */
export class Draft {
  readonly section: ContainerSection;
  /** Directory of the file, against which relative paths are resolved. */
  readonly directory: string;
  readonly resolve: QuadletResolver;
  /** Flags of the pod and of the app for `rkt prepare`. */
  readonly pod: string[] = [];
  readonly app: string[] = [];
  /** Flags of the pod that earlier releases of rkt would refuse. */
  readonly recent: string[] = [];
  /** Paths of the machine that must be mounted before the start. */
  readonly paths: string[] = [];
  /** Those that the file names relative to itself, as it writes them. */
  readonly relativePaths: string[] = [];
  /** Settings of [Unit] and of [Service]. */
  readonly unit: UnitSetting[] = [];
  readonly service: UnitSetting[] = [];
  readonly warnings: QuadletWarning[] = [];
  readonly references: string[] = [];
  /** The last entry of each flag. */
  readonly #origins = new Map<string, Entry>();
  #volumes = 0;
  readonly #hasInstance: boolean;

  /** @param name name of the file without its extension */
  constructor(section: ContainerSection, directory: string, resolve: QuadletResolver, name: string) {
    this.#hasInstance = name.includes("@");
    this.section = section;
    this.directory = directory;
    this.resolve = resolve;
  }

  /** Adds flags that follow from an entry, and checks them, so that an error has its line. */
  add(entry: Entry, flags: { readonly pod?: readonly string[]; readonly app?: readonly string[] }): void {
    const { pod = [], app = [] } = flags;
    atEntry(entry, () => checkArguments([...pod, "image", ...app]));
    this.pod.push(...pod);
    this.app.push(...app);
    for (const flag of [...pod, ...app]) this.#origins.set(flagName(flag), entry);
  }

  /** Adds a flag of the pod that earlier releases of rkt do not have. Its value has no blanks. */
  addRecent(entry: Entry, flag: string): void {
    atEntry(entry, () => checkArguments([flag, "image"]));
    this.recent.push(flag);
  }

  /** Records the service whose network namespace the container joins, so that it gets the names of that network. */
  joinNetwork(service: string): void {
    const instance = this.#hasInstance ? "%i" : "%p";
    this.recent.push(`--network-of=${service.replace(/\.service$/, "").replace(/@$/, `@${instance}`)}`);
  }

  /** Whether {@link joinNetwork} was called. */
  get isJoining(): boolean {
    return this.recent.some((flag) => flagName(flag) === "network-of");
  }

  /** Checks the combination of all arguments. An error has the line of the last entry from which its flag follows. */
  check(argv: readonly string[], file: string): void {
    try {
      checkArguments(argv);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      const { flag } = error.details;
      const entry = typeof flag === "string" ? this.#origins.get(flagName(flag) || flag) : undefined;
      if (entry !== undefined) atEntry(entry, () => checkArguments(argv));
      throw new RequestError(`${file}: ${error.message}`, { file });
    }
  }

  /** Adds a volume and its mount. `volume` is the part after the name, such as `kind=host,source=/srv`. */
  mount(entry: Entry, volume: string, target: string, propagation?: "rslave" | "rshared"): void {
    const name = `v${this.#volumes++}`;
    if (propagation !== undefined) this.recent.push(`--volume-propagation=${name}=${propagation}`);
    const path = target.length > 1 ? target.replace(/\/+$/, "") : target;
    const escaped = path.replaceAll(",", "%%2C");
    this.add(entry, { pod: [`--volume=${name},${volume}`], app: [`--mount=volume=${name},target=${escaped}`] });
  }

  /** Resolves a path of the machine against the directory of the file. The service waits until its file system is mounted. */
  machinePath(path: string): string {
    const resolved = resolvePath(this.directory, path);
    this.paths.push(resolved);
    if (!/^(?:\/|%[^%]|\$\{)/.test(path)) this.relativePaths.push(path);
    return resolved;
  }

  /** Reports an accepted entry without its usual effect. Equal messages about a key are reported once. */
  warn(entry: Entry, text: string): void {
    const { file, line, key, flag } = entry;
    if (!this.warnings.some((other) => other.key === key && other.text === text))
      this.warnings.push({ file, line, key, text, ...(flag === undefined || key === "PodmanArgs" ? {} : { flag }) });
  }

  /** Returns the image that an `.image` file names. */
  referToImage(entry: Entry, file: string): string {
    this.references.push(file);
    if (file.endsWith(".build"))
      refuseEntry(
        entry,
        `needs ${file}, and rkt builds no images: build it elsewhere, push it to a registry and write its name here`,
      );
    return this.resolve(file) ?? refuseEntry(entry, `needs the file ${file}, which is not in the same set of files`);
  }

  /**
   * Returns the name of a network or volume that a file has given directly or by its Quadlet file. In both cases the service needs that of the file, if
   * there is one: podman keeps networks and the devices of volumes over a reboot, while here those services restore them.
   */
  resourceName(entry: Entry, type: "network" | "volume", name: string): string {
    if (name.endsWith(`.${type}`)) return this.refer(entry, name);
    const file = this.resolve(`${type}:${name}`);
    if (file?.endsWith(`.${type}`) === true) this.refer(entry, file);
    return name;
  }

  /** Returns the name that another Quadlet file gives to its network or volume, by default `systemd-NAME`. */
  refer(entry: Entry, file: string): string {
    if (!this.references.includes(file)) this.references.push(file);
    const name = this.resolve(file) ?? defaultResource(file);
    // A service without an instance needs the instance that has its own name: systemd.unit(5) leaves that to unit_name_to_prefix().
    return file.includes("@.") && !this.#hasInstance ? name.replaceAll("%i", "%p") : name;
  }
}

function flagName(text: string): string {
  return /^--([a-z-]+)/.exec(text)?.[1] ?? "";
}

/** Returns a flag. `$NAME` becomes `\${NAME}`, because systemd replaces the former only when it is a word of its own, as with podman's flags. */
export function flagOf(name: string, value: string): string {
  return `--${name}=${value.replace(/^\$(\w+)$/, "$${$1}")}`;
}

/** Checks arguments as `rkt prepare` does, with samples for specifiers and variables. */
export function checkArguments(argv: readonly string[]): ReturnType<typeof parseRunArguments>["request"] {
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  return parseRunArguments([...argv.slice(0, end).map(sampleOf), ...argv.slice(end)]).request;
}

/** Runs a check of an entry and adds the entry's position to its errors. */
export function atEntry<T>(entry: Entry, act: () => T): T {
  try {
    return act();
  } catch (error) {
    const isOfFile = [RequestError, UnitValueError, ImageReferenceError].some((kind) => error instanceof kind);
    const hasPosition = error instanceof RequestError && error.details["line"] !== undefined;
    if (!isOfFile || !(error instanceof Error) || hasPosition) throw error;
    return refuseEntry(entry, describeProblem(error));
  }
}

/** Describes an error without the flag or key that it is about, because the caller names the key that the user wrote. */
function describeProblem(error: Error): string {
  if (!(error instanceof RequestError)) return error.message;
  const { flag, problem } = error.details;
  if (typeof flag !== "string" || typeof problem !== "string") return error.message;
  // One of its options may follow the flag, as in `--secret: uid=`.
  const [name = "", ...options] = flag.split(": ");
  const isSetting = !name.includes(" ") && (name.startsWith("--") || name.endsWith("="));
  return isSetting ? [...options, problem].join(": ") : error.message;
}
