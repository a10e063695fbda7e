import { parseReference, parseSignal } from "@keelson/oci";
import { quoteWord } from "@keelson/unit";
import { atEntry, type Draft, flagOf } from "./draft.ts";
import { sampleOf } from "./sample.ts";
import { type Entry, refuseEntry, splitEntry } from "./section.ts";

/** Returns the name of the image. `Image=` may have it, or the `.image` file that does. */
export function readImage(draft: Draft, file: string): string {
  const { section } = draft;
  const rootfs = section.last("Rootfs");
  if (rootfs !== undefined)
    refuseEntry(rootfs, "is not supported: put the directory into an image and name it in Image=");
  const entry = section.last("Image");
  if (entry === undefined) refuseNoImage(file, section.entries[0]);
  const image = /\.(image|build)$/.test(entry.value) ? draft.referToImage(entry, entry.value) : entry.value;
  atEntry(entry, () => parseReference(sampleOf(image)));
  return image;
}

function refuseNoImage(file: string, first: Entry | undefined): never {
  const entry = first ?? { key: "Image", value: "", file, line: 1 };
  return refuseEntry(
    { ...entry, key: "Image" },
    "is missing: [Container] needs Image=, such as Image=registry.example/web:1",
  );
}

/** Reads `Entrypoint=` and `Exec=`. Returns the arguments of the program. */
export function readCommand(draft: Draft): string[] {
  const { section } = draft;
  const exec = section.last("Exec");
  const raw = section.entries.findLast(({ key }) => key === "Exec");
  // The words of Exec= have quotes of their own, which belong to its words.
  const args = exec === undefined || raw === undefined ? [] : splitEntry(raw);
  if (exec !== undefined && args.includes("---"))
    refuseEntry(exec, "has the word ---, which separates apps in rkt; pass it through sh -c");
  const entry = section.last("Entrypoint");
  if (entry === undefined) return args;
  const [program, ...first] = entry.value.startsWith("[") ? entrypointList(entry) : [entry.value];
  if (program === undefined || program === "")
    refuseEntry(entry, "is an empty list; leave it out, or name the program of Exec= here");
  draft.add(entry, { app: [flagOf("exec", program)] });
  return [...first, ...args];
}

function entrypointList(entry: Entry): string[] {
  try {
    const list: unknown = JSON.parse(entry.value);
    if (Array.isArray(list) && list.every((word) => typeof word === "string")) return list;
  } catch {
    // reported below
  }
  return refuseEntry(entry, `${JSON.stringify(entry.value)} is not a JSON list of texts, such as ["/bin/tini", "--"]`);
}

/** Reads `Environment=`, `EnvironmentFile=`, `EnvironmentHost=` and `Timezone=`. */
export function readEnvironment(draft: Draft): void {
  const { section } = draft;
  for (const entry of section.words("Environment")) {
    if (!/^[^=\s-][^=\s]*=/.test(entry.value)) {
      const text =
        "has no effect, because it is not NAME=VALUE; a value with blanks needs quotes around the whole assignment";
      draft.warn(entry, `${JSON.stringify(entry.value)} ${text}`);
      continue;
    }
    draft.add(entry, { app: [`--environment=${entry.value}`] });
  }
  for (const entry of section.words("EnvironmentFile"))
    draft.add(entry, { pod: [`--set-env-file=${draft.machinePath(entry.value)}`] });
  const host = section.last("EnvironmentHost");
  if (host !== undefined && section.flag("EnvironmentHost") === true) draft.add(host, { pod: ["--inherit-env"] });
  const zone = section.last("Timezone");
  if (zone === undefined) return;
  draft.addRecent(zone, flagOf("timezone", zone.value));
  // Many images set this variable, which overrides the file.
  if (zone.value !== "local") draft.add(zone, { app: [`--environment=TZ=${zone.value}`] });
}

/** Reads `Label=` and `Annotation=`, lists of `NAME=VALUE`. */
export function readLabels(draft: Draft): void {
  for (const key of ["Label", "Annotation"]) {
    for (const entry of draft.section.words(key)) {
      if (/^[^=]+=/.test(entry.value)) draft.add(entry, { app: [`--annotation=${entry.value}`] });
      else
        draft.warn(
          entry,
          `${JSON.stringify(entry.value)} has no effect, because it is not NAME=VALUE; a value with blanks needs quotes`,
        );
    }
  }
}

/** Reads `User=`, `Group=` and `GroupAdd=`. */
export function readUser(draft: Draft): void {
  const { section } = draft;
  const user = section.last("User");
  const group = section.last("Group");
  const mapped = section.last("UserNS");
  const [name, own] = user?.value.split(":") ?? [keptId(mapped, "uid"), keptId(mapped, "gid")];
  const from = user ?? mapped;
  if (from !== undefined && name !== undefined) draft.add(from, { app: [flagOf("user", name)] });
  if (group !== undefined) draft.add(group, { app: [flagOf("group", group.value)] });
  else if (from !== undefined && own !== undefined) draft.add(from, { app: [flagOf("group", own)] });
  const groups = section.all("GroupAdd");
  for (const entry of groups) {
    if (entry.value === "keep-groups")
      draft.warn(entry, "keep-groups has no effect: the service has no groups besides root");
    else draft.add(entry, { app: [`--supplementary-gids=${entry.value}`] });
  }
}

/** Returns an ID of `UserNS=keep-id:uid=…,gid=…`, which podman also uses as the container's user. */
function keptId(entry: Entry | undefined, name: string): string | undefined {
  return entry === undefined ? undefined : new RegExp(`^keep-id:(?:.*,)?${name}=(\\d+)`).exec(entry.value)?.[1];
}

/** Reads `ReloadCmd=` and `ReloadSignal=`, which define what `systemctl reload` does. */
export function readReload({ section, service }: Draft): void {
  // The words of a command have quotes of their own.
  const command = section.entries.findLast(({ key }) => key === "ReloadCmd");
  const words = command === undefined ? [] : splitEntry(command);
  const signal = section.last("ReloadSignal");
  if (words.length > 0) service.push(["ExecReload", ["/usr/bin/rkt exec %N", ...words.map(quoteWord)].join(" ")]);
  if (signal === undefined) return;
  if (words.length > 0) refuseEntry(signal, "and ReloadCmd= exclude each other: write one of them");
  const number = parseSignal(signal.value);
  if (number === undefined) refuseEntry(signal, `${JSON.stringify(signal.value)} is not a signal, such as SIGHUP`);
  // The main process of the service passes signals to the container.
  service.push(["ExecReload", `/bin/kill -${number} $MAINPID`]);
}
