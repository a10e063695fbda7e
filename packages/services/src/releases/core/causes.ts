// Describes for the history what a proposal changes.
import { contentsOf, type HistoryEntry, SETTING_KEYS, Settings, type Spec } from "@keelson/service-records/schemas";
import type { Proposal } from "../../core/proposal.ts";

export function listChangedSettings(before: Settings, after: Settings): string[] {
  const format = (settings: Settings, key: keyof Settings) =>
    JSON.stringify(key === "withoutLogin" ? (settings[key] ?? []) : settings[key]);
  const keys = Settings.keyof().options.filter((key) => format(before, key) !== format(after, key));
  return keys.map((key) =>
    key === "replicas" ? `from ${before.replicas} to ${after.replicas} replicas` : `${SETTING_KEYS[key]}= changed`,
  );
}

/** `before` and `last` describe the present revision. They are undefined for a new service. */
export function listChangedContents(
  before: Spec | undefined,
  last: HistoryEntry | undefined,
  { runtime, image }: Proposal,
): string[] {
  const ofImage =
    image === undefined || image === last?.image ? [] : [`image ${image.replace(/(@sha256:\w{12})\w+/, "$1")}`];
  if (before === undefined) return ["created", ...ofImage];
  const known = contentsOf(before.runtime);
  const files = runtime.files.filter(({ content }) => !known.includes(content)).map(({ name }) => `${name} changed`);
  const secrets = runtime.secrets
    .filter(({ content }) => !known.includes(content))
    .map(({ name }) => `secret ${name} changed`);
  const archives = (runtime.archives ?? [])
    .filter((archive) => last?.archives?.includes(archive.image) !== true)
    .map(({ path }) => `${path.replace("files/", "")} changed`);
  const all = [...ofImage, ...files, ...(files.length > 0 ? [] : archives), ...secrets];
  return all.length > 0 ? all : ["unit file changed"];
}
