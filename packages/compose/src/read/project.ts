import { basename, dirname, join, resolve } from "node:path";
import { Node } from "../node.ts";
import { ComposeError, Report } from "../report.ts";
import { chooseFiles, locate, NoComposeFileError } from "./choose-files.ts";
import { inLongSyntax } from "./long-syntax.ts";
import { merge } from "./merge.ts";
import { interpolate, type Lookup, parseDotEnv } from "./variables.ts";
import { YamlReader } from "./yaml.ts";

/** The computer that has the files. */
export interface ComposeHost {
  /** Returns undefined for a path that does not exist. */
  stat(path: string): { readonly size: number; readonly isDirectory: boolean } | undefined;
  readText(path: string): string;
  /** Returns the names in a directory, or undefined if it cannot be listed. */
  list?(path: string): string[] | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
}

export interface ProjectOptions {
  /**
   * Files, or directories, which stand for the files that Compose would choose there. Later files override earlier ones. Relative paths in all of
   * them begin at the first file's directory.
   */
  readonly paths: readonly string[];
  /** Default: `COMPOSE_PROJECT_NAME`, `name:`, or that of the directory. */
  readonly name?: string;
  /** Used in place of the directory's name. */
  readonly defaultName?: string;
  /** Default: `COMPOSE_PROFILES`. */
  readonly profiles?: readonly string[];
  /** Services that the command names. They are active whatever their profiles are, and so is everything that they require. */
  readonly targets?: readonly string[];
  /** Default: `COMPOSE_ENV_FILES`, or `.env` if it exists. */
  readonly envFiles?: readonly string[];
}

/** Compose files as `docker compose config` shows them: merged, in the long syntax, with `env_file` in `environment`. */
export interface Project {
  readonly name: string;
  /** The files that were merged. */
  readonly paths: readonly string[];
  /** All files that were read, and those that would have been read if they existed, such as an override file. */
  readonly inputs: readonly string[];
  readonly directory: string;
  readonly root: Node;
  /** Those of the active profiles. */
  readonly services: ReadonlyMap<string, Node>;
  /** Those among them that are not deployed. */
  readonly leftOut: ReadonlySet<string>;
  readonly lookup: Lookup;
  readonly host: ComposeHost;
  readonly report: Report;
}

const FILE_BYTES_MAX = 1 << 20;
const NESTING_MAX = 20;

/** Reads a project. Most problems are in its `report`. @throws ComposeError for those after which nothing can be read */
export function loadProject(host: ComposeHost, options: ProjectOptions): Project {
  const files = new Files(host);
  const { paths, directory, given } = files.choose(options);
  const name = chooseName(files, { paths, directory, given }, options);
  const lookup: Lookup = (variable) => (variable === "COMPOSE_PROJECT_NAME" ? name : given(variable));
  const root = files.load(paths, directory, lookup, 0);
  const profiles = options.profiles ?? lookup("COMPOSE_PROFILES")?.split(/\s*,\s*/) ?? [];
  const targets = new Set(options.targets);
  for (const target of targets)
    for (const [other, entry] of root.peek("services")?.peek(target)?.peek("depends_on")?.fields ?? [])
      if (entry.peek("required")?.isTrue !== false) targets.add(other);
  const services = new Map(
    [...(root.get("services")?.fields ?? [])].filter(([key, service]) => {
      if (targets.has(key)) return true;
      const own = service.peek("profiles")?.items ?? [];
      return own.length === 0 || profiles.includes("*") || own.some(({ text }) => profiles.includes(text));
    }),
  );
  if (services.size === 0)
    files.report.abort(
      root.origin,
      "there is no service: they belong below services:, and those with profiles: need --profile",
    );
  for (const service of services.values()) files.resolveEnvironment(service, lookup);
  const inputs = [...files.inputs];
  return { name, paths, inputs, directory, root, services, leftOut: new Set(), lookup, host, report: files.report };
}

function chooseName(
  files: Files,
  { paths, directory, given }: ReturnType<Files["choose"]>,
  options: ProjectOptions,
): string {
  const named = paths
    .flatMap((path) => files.documents(path, directory))
    .flatMap((document) => document.peek("name") ?? [])
    .at(-1);
  const chosen =
    options.name ||
    given("COMPOSE_PROJECT_NAME") ||
    (named && interpolate(named.text, given, named.origin, files.report)) ||
    options.defaultName ||
    basename(resolve(directory));
  return chosen
    .toLowerCase()
    .replaceAll(/[^a-z0-9_-]/g, "")
    .replace(/^[_-]+/, "");
}

/** Returns the name of a project without reading its services, or undefined if a directory has no Compose file. @throws ComposeError */
export function loadProjectName(host: ComposeHost, options: ProjectOptions): string | undefined {
  const files = new Files(host);
  try {
    return chooseName(files, files.choose(options), options);
  } catch (error) {
    if (error instanceof NoComposeFileError) return undefined;
    throw error;
  }
}

/** Returns the files that Compose would choose in the directory of a file, or none if it would fail. */
export function listChosenBeside(host: ComposeHost, path: string, envFiles: ProjectOptions["envFiles"]): string[] {
  try {
    return new Files(host).choose({ paths: [dirname(path)], envFiles }).paths;
  } catch (error) {
    if (error instanceof ComposeError) return [];
    throw error;
  }
}

class Files {
  readonly report = new Report();
  readonly inputs = new Set<string>();
  readonly #host: ComposeHost;
  readonly #yaml = new YamlReader();

  constructor(host: ComposeHost) {
    this.#host = host;
  }

  /** Returns the Compose files, the project's directory and the variables. The `.env` of a named directory overrides the `.env` beside the first file. */
  choose(options: ProjectOptions): { paths: string[]; directory: string; given: Lookup } {
    const { env } = this.#host;
    const shell: Lookup = (variable) => (Object.hasOwn(env, variable) ? env[variable] : undefined);
    const isDirectory = (path: string) => this.#host.stat(path)?.isDirectory === true;
    const isFile = (path: string) => this.#isFile(path);
    const start = options.paths.find(isDirectory);
    const envFiles =
      options.envFiles ??
      shell("COMPOSE_ENV_FILES")
        ?.match(/[^,]+/g)
        ?.map((path) => locate(start ?? ".", path)) ??
      (/^(?:1|t|true)$/i.test(shell("COMPOSE_DISABLE_ENV_FILE") ?? "") ? [] : undefined);
    const readIn = (directory: string) => this.variables(shell, directory, envFiles);
    const paths = options.paths.flatMap((path) => (isDirectory(path) ? chooseFiles(path, readIn(path), isFile) : path));
    const directory = dirname(paths[0] ?? ".");
    const outer = start === undefined || start !== options.paths[0] ? shell : readIn(start);
    return { paths, directory, given: this.variables(outer, directory, envFiles) };
  }

  /** Returns the variables of `outer`, and behind them those of some files. */
  variables(outer: Lookup, directory: string, paths?: readonly string[]): Lookup {
    const known = new Map<string, string>();
    const lookup: Lookup = (name) => outer(name) ?? known.get(name);
    for (const path of paths ?? [join(directory, ".env")].filter((usual) => this.#isFile(usual)))
      for (const [name, value] of parseDotEnv(this.#text(path), path, lookup, this.report)) known.set(name, value);
    return lookup;
  }

  documents(path: string, directory: string, lookup?: Lookup): Node[] {
    return this.#yaml.read(this.#text(path), { path, directory, report: this.report }, lookup);
  }

  load(paths: readonly string[], directory: string, lookup: Lookup, depth: number): Node {
    let root = new Node(new Map(), { path: paths[0] ?? "", line: 1, key: "the file", directory, report: this.report });
    for (const document of paths.flatMap((path) => this.documents(path, directory, lookup))) {
      for (const item of document.peek("include")?.items ?? []) root = merge(root, this.#included(item, lookup, depth));
      document.fields.delete("include");
      const services = document.peek("services")?.fields ?? new Map<string, Node>();
      for (const [name, service] of services) services.set(name, this.#extended(service, document, lookup, depth));
      root = merge(root, document);
    }
    return root;
  }

  /** Adds the variables of `env_file` to `environment`, and takes those without a value from the environment. One that is not set there stays null. */
  resolveEnvironment(service: Node, lookup: Lookup): void {
    const [variables, own] = [new Map<string, Node>(), service.get("environment")];
    for (const file of service.get("env_file")?.items ?? []) {
      const [path, isRequired, format] = [
        file.get("path")?.filePath ?? "",
        file.get("required")?.isTrue ?? true,
        file.get("format"),
      ];
      const known: Lookup = (name) => lookup(name) ?? own?.peek(name)?.text ?? variables.get(name)?.text;
      if (this.#isFile(path))
        for (const [name, value] of parseDotEnv(this.#text(path), path, known, this.report, format?.text === "raw"))
          variables.set(name, file.with(value));
      else if (isRequired) file.refuse(`names ${path}, which does not exist: create it`);
    }
    for (const [name, node] of own?.fields ?? []) {
      variables.set(name, node.with(node.value === null ? (lookup(name) ?? null) : node.text));
    }
    service.fields.set("environment", (own ?? service).with(variables, "environment"));
  }

  #included(item: Node, lookup: Lookup, depth: number): Node {
    if (depth > NESTING_MAX) this.report.abort(item.origin, "include has a cycle");
    const pathsOf = (node: Node | undefined) => node?.items.map((one) => this.#existing(one));
    const paths = pathsOf(item.peek("path") ?? item) ?? [];
    const directory = item.peek("project_directory")?.filePath ?? dirname(paths[0] ?? ".");
    return this.load(paths, directory, this.variables(lookup, directory, pathsOf(item.peek("env_file"))), depth + 1);
  }

  #extended(service: Node, document: Node, lookup: Lookup, depth: number): Node {
    const [own, base] = [inLongSyntax(service), service.peek("extends")];
    own.fields.delete("extends");
    if (base === undefined) return own;
    if (depth > NESTING_MAX) this.report.abort(base.origin, "extends has a cycle");
    const [file, name] = [base.peek("file"), (base.peek("service") ?? base).text];
    const [other] =
      file === undefined ? [document] : this.documents(this.#existing(file), dirname(file.filePath), lookup);
    const found = other?.peek("services")?.peek(name);
    if (other === undefined || found === undefined)
      return base.refuse(`names the service ${name}, which is not defined`) ?? own;
    return own.with(merge(this.#extended(found, other, lookup, depth + 1), own).value);
  }

  #existing({ filePath, origin }: Node): string {
    return this.#host.stat(filePath) === undefined ? this.report.abort(origin, `${filePath} does not exist`) : filePath;
  }

  #isFile(path: string): boolean {
    this.inputs.add(path);
    return this.#host.stat(path)?.isDirectory === false;
  }

  #text(path: string): string {
    this.inputs.add(path);
    const found = this.#host.stat(path);
    if (found?.isDirectory !== false)
      throw new ComposeError(`${path} ${found === undefined ? "does not exist" : "is a directory"}`);
    if (found.size > FILE_BYTES_MAX)
      throw new ComposeError(`${path} is larger than 1 MiB: put its data into an image or a volume`);
    return this.#host
      .readText(path)
      .replace(/^\uFEFF/, "")
      .replaceAll(/\r\n?/g, "\n");
  }
}
