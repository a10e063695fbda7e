import { statSync } from "node:fs";
import { extname, resolve } from "node:path";
import { parseSecret, parseVariablesFile } from "@keelson/pods/internal";
import { ContainerSection, type Entry, hasOtherIds, splitEntry } from "@keelson/quadlet/internal";
import { secretFiles } from "@keelson/services/definition";
import { quoteWord } from "@keelson/unit";
import { type Attachments, isRelative, whyNotSent } from "./attachments.ts";
import type { ServiceSpec, SpecEntry } from "./spec.ts";
import { nameDirectoryVolume, provideDirectory, provideFile } from "./writable-directory.ts";

/** Attaches the secrets, configs, command variables and directories that a service has besides its entries. */
export function attachExtras(spec: ServiceSpec, attachments: Attachments): void {
  const { secrets, variables, directories } = spec.extras;
  for (const [label, same] of Map.groupBy(secrets, (secret) => secret.label)) {
    const entries = same.flatMap((secret) => {
      try {
        return secretFiles(secret.name, "text" in secret ? Buffer.from(secret.text) : attachments.read(secret.path));
      } catch (error) {
        return spec.refuseAt(secret.position, `${label} ${whyNotSent(error)}`) ?? [];
      }
    });
    attachments.add(
      label,
      entries.filter(({ path }) => path.endsWith(label === "environment" ? "/text" : "/data")),
    );
  }
  if (variables.size > 0) {
    const lines = [...variables].map(([name, value]) => `${name}="${value.replaceAll(/["\\`$]/g, "\\$&")}"\n`);
    spec.add("Service", "EnvironmentFile", attachments.sendTree("command", lines.join("")));
  }
  for (const directory of new Map(directories.map((one) => [one.path, one])).values()) {
    const { path, seed, isFile } = directory;
    const isInner = directories.some((other) => other.seed !== undefined && path.startsWith(`${other.path}/`));
    if (isFile === true) provideFile(spec, attachments, directory);
    else provideDirectory(spec, attachments, { ...directory, destination: { path }, seed, isInner });
  }
}

/** Docker mounts the file of a secret itself, so a private file stays private. */
function protectSecret(spec: ServiceSpec, attachments: Attachments, entry: SpecEntry): void {
  const { name, target } = parseSecret("Secret", splitEntry(entry)[0] ?? "");
  const own = spec.extras.secrets.find((one) => one.name === name && "path" in one && one.mirroredAt === target);
  const found = own !== undefined && "path" in own ? statSync(own.path, { throwIfNoEntry: false }) : undefined;
  if (found === undefined || (found.mode & 0o004) !== 0) return;
  const { owner, mode } = attachments.chooseFileAccess(found);
  const access = `uid=${owner.replace(":", ",gid=")},mode=${mode.padStart(4, "0")}`;
  spec.edit(entry, entry.value.replace(/uid=0,gid=0,mode=0444(?="?$)/, access));
}

/** Attaches the secrets and variables of a container. Variables of files become secrets, so that they stay out of the pod's directory. */
export function attachVariables(spec: ServiceSpec, attachments: Attachments): void {
  const section = new ContainerSection(spec.entries("Container"));
  // These override the files.
  const defined = new Set(section.words("Environment").map(({ value }) => value.split("=")[0]));
  for (const entry of section.words("Secret")) {
    const secret = attachments.attempt(entry, () => parseSecret("Secret", entry.value));
    if (secret !== undefined && !spec.extras.secrets.some(({ name }) => name === secret.name))
      attachments.useSecret(entry, secret.name);
    if (secret?.type === "env") defined.add(secret.target);
  }
  if (spec.format === "compose" && spec.errors.length === 0)
    for (const entry of spec.entries("Container", "Secret")) protectSecret(spec, attachments, entry);
  const active = new Set(spec.values("Container", "EnvironmentFile").map(({ index }) => index));
  for (const entry of spec.entries("Container", "EnvironmentFile").filter(({ index }) => active.has(index))) {
    const paths = splitEntry(entry);
    for (const path of paths.filter(isRelative)) {
      const variables = attachments.attempt(entry, () => readVariables(attachments, path)) ?? new Map<string, string>();
      attachments.add(
        path,
        [...variables].flatMap(([name, value]) => secretFiles(`_env.${name}`, Buffer.from(value)).slice(1)),
      );
      for (const name of variables.keys()) {
        if (!defined.has(name)) spec.add("Container", "Secret", `_env.${name},type=env,target=${name}`, entry);
        defined.add(name);
      }
    }
    spec.edit(
      entry,
      paths
        .filter((path) => !isRelative(path))
        .map(quoteWord)
        .join(" ") || undefined,
    );
  }
}

/** Errors do not quote the line, which may have a password. */
function readVariables(attachments: Attachments, path: string): Map<string, string> {
  const text = attachments.readText(path);
  const bad = text.split("\n").findIndex((line) => !/^\s*(?:$|#|[A-Za-z_][\w.-]{0,200}(?:=|\s*$))/.test(line));
  if (bad !== -1)
    throw new Error(
      `${attachments.locate(path)}:${bad + 1} is not NAME=VALUE, without export and without blanks around =`,
    );
  return new Map(
    parseVariablesFile(text, path, {}).map((line) => [
      line.slice(0, line.indexOf("=")),
      line.slice(line.indexOf("=") + 1),
    ]),
  );
}

/**
 * Attaches what a container mounts. A writable directory becomes a named volume, filled once, since it must keep its writes.
 * @param writers the services of this deploy by the directories that they write to
 */
export function attachMounts(
  spec: ServiceSpec,
  attachments: Attachments,
  service: string,
  writers: Map<string, string>,
): void {
  /** Returns the new source, which is a volume unless it is read-only. */
  const attach = (entry: Entry, path: string, isReadOnly: boolean): { source: string; isVolume: boolean } => {
    const found = attachments.stat(path);
    if (isReadOnly || (found === undefined ? extname(path) !== "" : !found.isDirectory())) {
      if (!isReadOnly && found !== undefined)
        spec.warn(
          entry,
          "is mounted read-only, since each deploy replaces the file; if the container writes to it, mount a directory instead",
        );
      return { source: attachments.sendReadOnly(entry, path), isVolume: false };
    }
    const directory = resolve(attachments.locate(path));
    const writer = writers.get(directory) ?? service;
    writers.set(directory, writer);
    if (writer !== service) spec.refuse(entry, `is also written by ${writer}: give both the name of one volume`);
    const volume = nameDirectoryVolume(service, path);
    spec.warn(entry, `becomes the volume ${volume}, which pins the service; if the container only reads it, add :ro`);
    provideDirectory(spec, attachments, { destination: { volume }, seed: found && path, position: entry });
    return { source: volume, isVolume: true };
  };
  const isMapped = hasOtherIds(new ContainerSection(spec.entries("Container")));
  const listMapping = (source: string) => (isMapped && attachments.ownedPaths.has(source) ? ["idmap"] : []);
  for (const entry of spec.values("Container", "Volume")) {
    const [path = "", target, text = ""] = entry.value.split(":");
    if (!path.startsWith(".") || target === undefined) continue;
    const options = text.split(",").filter((option) => option !== "" && option !== "rw");
    const { source, isVolume } = attach(entry, path, options.includes("ro"));
    spec.edit(
      entry,
      `${source}:${target}:${[...new Set([...options, isVolume ? "rw" : "ro", ...listMapping(source)])].join(",")}`,
    );
  }
  for (const entry of spec.values("Container", "Mount")) {
    const fields = entry.value.split(",");
    const path = fields.flatMap((field) => /^(?:source|src)=(\..*)/.exec(field)?.[1] ?? [])[0];
    if (path === undefined || !fields.includes("type=bind")) continue;
    const { source, isVolume } = attach(
      entry,
      path,
      fields.some((field) => /^(?:ro|readonly)(?:=true)?$/.test(field)),
    );
    const rest = fields.filter((field) => !/^(?:type|source|src|ro|readonly|rw)(?:=|$)/.test(field));
    spec.edit(
      entry,
      [isVolume ? "type=volume" : "type=bind,ro=true", `source=${source}`, ...rest, ...listMapping(source)].join(","),
    );
  }
  for (const entry of spec.values("Container", "SeccompProfile"))
    if (isRelative(entry.value) && entry.value !== "unconfined") spec.edit(entry, attachments.send(entry, entry.value));
}
