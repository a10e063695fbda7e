// Since version 18, PostgreSQL's image keeps its data in /var/lib/postgresql/MAJOR/docker. Many Compose files still mount the old path, often
// with a tag such as `alpine` that has moved on. The image then refuses to start, and the failed deploy would leave two volumes behind.
import type { Definition } from "@keelson/services/definition";
import type { ServiceSpec } from "./spec.ts";

const PARENT = "/var/lib/postgresql";

/** Refuses a new database of a Compose file whose volume the image would not use. */
export function checkPostgresMount(spec: ServiceSpec, imageConfig: Definition["imageConfig"]): void {
  const [, major] = /^\/var\/lib\/postgresql\/(\d+)\/docker$/.exec(imageConfig?.dataDirectory ?? "") ?? [];
  if (major === undefined || spec.format !== "compose") return;
  const find = (key: string, isMatch: (value: string) => boolean) =>
    spec.values("Container", key).find(({ value }) => isMatch(value));
  const findMount = (target: string) => find("Volume", (value) => value.split(":")[1] === target);
  const exception =
    find("Secret", (value) => value.endsWith("target=PGDATA")) ??
    find("Entrypoint", () => true) ??
    find("Exec", (value) => !/^(?:-|postgres\b)/.test(value)) ??
    findMount(PARENT);
  const mount = findMount(`${PARENT}/data`);
  if (mount === undefined || exception !== undefined) return;
  spec.refuseAt(
    mount,
    `PostgreSQL ${major} does not keep its data in ${PARENT}/data: mount the volume at ${PARENT}, or use the tag of the earlier version that wrote your data`,
  );
}
