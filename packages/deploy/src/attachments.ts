import { readdirSync, readFileSync, type Stats, statSync } from "node:fs";
import { basename, dirname, isAbsolute, join, posix, relative } from "node:path";
import { decodeText } from "@keelson/cli";
import { useSlashes } from "@keelson/compose/paths";
import { type Entry, formatPosition, type Position } from "@keelson/quadlet/internal";
import {
  CONTENT_BYTES_MAX,
  type Definition,
  FILES_MAX,
  type FileEntries,
  REPLICA_DIRECTORY,
  SECRET_NAME,
} from "@keelson/services/definition";
import { parseEnvironmentFile, quoteWord } from "@keelson/unit";
import { packArchive, packFirstContent, type Recipient, type Uploads } from "./large-files.ts";
import { chooseDirectoryOwner, chooseOwner, isRoot, isSharedWithGroup, needsOpenMode } from "./owners.ts";
import type { ServiceSpec } from "./spec.ts";

/** Reports whether a path is relative to its unit file. */
export const isRelative = (path: string): boolean => path !== "" && !/^(?:\/|%[^%]|\$)/.test(path);

export function whyNotSent(error: unknown): string {
  const { code, path, message } = error as NodeJS.ErrnoException;
  return `cannot be sent: ${code === "ENOENT" ? `${path} does not exist: create it` : message}`;
}

/** The files and secrets that travel with a service. A file that cannot be sent becomes an error of the setting that names it. */
export class Attachments {
  readonly files: Definition["runtime"]["files"] = [];
  readonly secrets = new Set<string>();
  readonly archives: NonNullable<Definition["runtime"]["archives"]> = [];
  /** The sent paths on the machines in which owners matter. A user namespace must mount them with its own IDs. */
  readonly ownedPaths = new Set<string>();
  readonly #spec: ServiceSpec;
  readonly #recipient: Recipient;
  readonly #uploads: Uploads;
  readonly #user: string | undefined;
  /** The files of the tree that is being sent which other users may not read. */
  readonly #private: { readonly path: string; readonly found: Stats }[] = [];
  #bytes = 0;
  #count = 0;

  /** The `user` of the recipient is that of its image. */
  constructor(spec: ServiceSpec, recipient: Recipient, uploads: Uploads) {
    this.#spec = spec;
    this.#uploads = uploads;
    const [user, group] = ["User", "Group"].map((key) => spec.values("Container", key).at(-1)?.value);
    this.#user = user === undefined ? recipient.user : [user, group ?? []].flat().join(":");
    this.#recipient = { ...recipient, user: this.#user };
  }

  /** Returns the `UID:GID` for the copy of a directory to which the container writes, and any argument for chmod that it needs. */
  chooseAccess(path: string): { readonly owner: string; readonly mode?: string } {
    const found = (isAbsolute(path) ? statSync(path) : this.stat(path)) ?? { uid: 0, gid: 0, mode: 0 };
    const owner = chooseDirectoryOwner(found, this.#user);
    if (needsOpenMode(found.mode, this.#user)) return { owner, mode: "a+rwX" };
    if (!isSharedWithGroup(found) || isRoot(this.#user)) return { owner };
    return { owner: owner.replace(/\d+$/, String(found.gid)), mode: "g+rwX" };
  }

  /** Returns the `UID:GID` and the octal mode for the copy of a file. The container's user can read it wherever Docker would allow that. */
  chooseFileAccess(found: Stats): { readonly owner: string; readonly mode: string } {
    if ((found.mode & 0o004) === 0) {
      const owner = chooseOwner(found, this.#user) ?? `${found.uid}:${found.gid}`;
      return { owner, mode: (found.mode & 0o777).toString(8) };
    }
    // Without the effect of a umask, which would restart the service for each person who deploys.
    const mode = 0o644 | ((found.mode & 0o100) === 0 ? 0 : 0o111) | ((found.mode & 0o002) === 0 ? 0 : 0o022);
    const owner = chooseDirectoryOwner(found, this.#user);
    if (!isSharedWithGroup(found)) return { owner, mode: mode.toString(8) };
    return { owner: owner.replace(/\d+$/, String(found.gid)), mode: (mode | 0o020).toString(8) };
  }

  /** Returns a symbolic link in a directory that has been sent, if it has any, as a path that begins with `path`. */
  findLink(path: string): string | undefined {
    const link = readdirSync(this.locate(path), { recursive: true, withFileTypes: true }).find((one) =>
      one.isSymbolicLink(),
    );
    return link && posix.join(path, useSlashes(relative(this.locate(path), link.parentPath)), link.name);
  }

  /** Returns the path of a file beside the unit file. */
  locate(path: string): string {
    const { stem } = this.#spec;
    const specifiers: Record<string, string> = { "%%": "%", "%n": `${stem}.service`, "%N": stem, "%p": stem };
    return join(
      dirname(this.#spec.path),
      path.replaceAll(/%./g, (found) => specifiers[found] ?? found),
    );
  }

  stat(path: string): Stats | undefined {
    try {
      return statSync(this.locate(path));
    } catch {
      return undefined; // reading it reports the reason
    }
  }

  /** Adds a file or a directory, optionally with another content. Returns its path on the machines. */
  send(entry: Entry, path: string, text?: string): string {
    return this.attempt(entry, () => this.sendTree(path, text)) ?? REPLICA_DIRECTORY;
  }

  /** The same, for a caller that reports errors itself. */
  sendTree(path: string, text?: string | Buffer): string {
    const root = this.#nameRoot(path);
    const entries =
      text === undefined
        ? this.#tree(this.locate(path), root)
        : [{ path: root, data: Buffer.from(text).toString("base64") }];
    this.add(path, entries);
    if (this.#private.length > 0) this.ownedPaths.add(`${REPLICA_DIRECTORY}/${root}`);
    this.#protect(path);
    return `${REPLICA_DIRECTORY}/${root}`;
  }

  /** Calls `send`. Returns undefined, and adds nothing, if the files do not fit into the request or cannot be read. */
  trySending(send: () => string): string | undefined {
    const before = [this.#bytes, this.#count] as const;
    try {
      return send();
    } catch {
      [this.#bytes, this.#count] = before;
      this.#private.length = 0;
      return undefined;
    }
  }

  /** Adds a file or a directory of any size that the container only reads. Returns its path on the machines. */
  sendReadOnly(entry: Entry, path: string): string {
    const [root, found] = [this.#nameRoot(path), this.stat(path)];
    // Docker creates a missing directory.
    if (found === undefined && this.#spec.format === "compose" && path.endsWith("/")) this.add(path, [{ path: root }]);
    else if (this.trySending(() => this.sendTree(path)) === undefined)
      this.attempt(entry, () => {
        const { image, upload, isExposed } = packArchive(this.locate(path), root, this.#recipient);
        this.add(path, [found?.isDirectory() === true ? { path: root } : { path: root, data: "" }]);
        this.archives.push({ path: root, image });
        this.ownedPaths.add(`${REPLICA_DIRECTORY}/${root}`);
        if (upload !== undefined)
          this.#uploads.archives.push({ ...upload, label: `${formatPosition(entry)}: ${path}` });
        if (isExposed) this.#warnExposed(path);
      });
    return `${REPLICA_DIRECTORY}/${root}`;
  }

  /** Leaves the first content of a path of the machine to an upload, which happens only if no machine has that path. */
  sendLater(position: Position, seed: string, { path, owner }: { path: string; owner: string }): void {
    const label = `${formatPosition(position)}: ${seed}`;
    this.#uploads.firstContents.push({ label, path, read: () => packFirstContent(this.locate(seed), owner) });
    this.#spec.warnings.push(
      `${label} is too large or cannot be read, so it is copied only once, and later deploys do not update it; if the container only reads it, add :ro`,
    );
  }

  #nameRoot(path: string): string {
    const usual = `files/${basename(path)
      .slice(-100)
      .replaceAll(/[^\w.-]|^\./g, "_")}`;
    return this.files.some((file) => file.entries[0]?.path === usual) ? `${usual}+${this.files.length}` : usual;
  }

  #warnExposed(source: string): void {
    this.#spec.warnings.push(
      `${this.#spec.origin}: all users of the container can read ${source}, since the ID of its user is not known: set the user as UID:GID`,
    );
  }

  add(path: string, entries: FileEntries): void {
    this.files.push({ name: posix.normalize(path).slice(-200), entries });
  }

  /** Notes a secret of the cluster, and returns its path on the machines. */
  useSecret(entry: Entry, name: string): string {
    if (!SECRET_NAME.test(name))
      this.#spec.refuse(entry, "does not name a secret: use at most 128 letters, digits and _ . -");
    this.secrets.add(name);
    this.#spec.places[`the secret ${name}`] = formatPosition(entry);
    return `${REPLICA_DIRECTORY}/secrets/${name}/data`;
  }

  readText(path: string): string {
    return decodeText(this.read(this.locate(path)), this.locate(path)).replaceAll("\r\n", "\n");
  }

  attempt<T>(entry: Entry, read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      return this.#spec.refuse(entry, whyNotSent(error));
    }
  }

  /** Has the unit restore the owners and modes of private files, such as keys. fleetd has no privilege for that, and writes all files as readable. */
  #protect(source: string): void {
    const [spec, sent] = [this.#spec, this.#private.splice(0)];
    if (!spec.isContainer) return;
    const groups = Map.groupBy(sent, ({ found }) => {
      const owner = chooseOwner(found, this.#user);
      return owner && `${owner} ${(found.mode & 0o777).toString(8)}`;
    });
    for (const [key, files] of groups) {
      if (key === undefined) {
        this.#warnExposed(source);
        continue;
      }
      const [owner, mode] = key.split(" ");
      const paths = files
        .map(({ path }) => quoteWord(`${REPLICA_DIRECTORY}/${path.replaceAll(/[%$]/g, "$&$&")}`))
        .join(" ");
      spec.add("Service", "ExecStartPre", `/bin/chown ${owner} ${paths}`);
      spec.add("Service", "ExecStartPre", `/bin/chmod ${mode} ${paths}`);
    }
  }

  /** Follows symbolic links, whose targets the machines lack. */
  #tree(source: string, path: string): FileEntries {
    if (++this.#count > FILES_MAX) throw new Error(`a service has at most ${FILES_MAX} such files`);
    const found = statSync(source);
    if (found.isFile() && (found.mode & 0o004) === 0) this.#private.push({ path, found });
    if (!found.isDirectory())
      return [{ path, isExecutable: (found.mode & 0o100) !== 0, data: this.read(source).toString("base64") }];
    return [
      { path },
      ...readdirSync(source)
        .sort()
        .flatMap((name) => this.#tree(join(source, name), `${path}/${name}`)),
    ];
  }

  read(source: string): Buffer {
    const found = statSync(source);
    if (!found.isFile()) throw new Error(`${source} is not a regular file`);
    this.#bytes += found.size;
    if (this.#bytes > CONTENT_BYTES_MAX)
      throw new Error(
        "the secrets, configs and variables of a service have at most 1 MiB; mount a larger file as a volume",
      );
    return readFileSync(source);
  }
}

/** Attaches what `EnvironmentFile=` and `LoadCredential=` of [Service] name. */
export function attachServiceFiles(spec: ServiceSpec, attachments: Attachments): void {
  for (const entry of spec.values("Service", "EnvironmentFile")) {
    const path = entry.value.replace(/^-/, "");
    if (!isRelative(path)) continue;
    const isSkipped = path !== entry.value && attachments.stat(path) === undefined;
    const send = () => {
      const text = attachments.readText(path);
      parseEnvironmentFile(text);
      return attachments.send(entry, path, text);
    };
    spec.edit(entry, isSkipped ? undefined : attachments.attempt(entry, send));
  }
  for (const entry of spec.values("Service", "LoadCredential")) {
    const [id = "", source] = entry.value.split(/:(.*)/s);
    if (source !== undefined && !isRelative(source)) continue;
    const isFile = source !== undefined && (source.includes("/") || attachments.stat(source) !== undefined);
    spec.edit(entry, `${id}:${isFile ? attachments.send(entry, source) : attachments.useSecret(entry, source ?? id)}`);
  }
}
