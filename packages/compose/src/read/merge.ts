import type { Node } from "../node.ts";

const REPLACED = ["command", "entrypoint", "test"];

/** Merges a later file into an earlier one. Source: Compose Specification, "Merge and override". */
export function merge(earlier: Node | undefined, later: Node): Node {
  const { key, tag } = later.origin;
  const base = tag === "!override" ? undefined : earlier;
  if (later.value instanceof Map) {
    const fields = new Map(base?.value instanceof Map ? base.value : []);
    for (const [name, node] of later.value) {
      if (node.origin.tag === "!reset") fields.delete(name);
      // A variable without a value is that of the environment.
      else fields.set(name, key === "environment" ? node : merge(fields.get(name), node));
    }
    return (base ?? later).with(fields);
  }
  if (REPLACED.includes(key)) return later;
  if (!Array.isArray(later.value)) return later.value === null ? (base ?? later) : later;
  const items = [...(Array.isArray(base?.value) ? base.value : []), ...later.value];
  return later.with([...new Map(items.map((item) => [identityOf(key, item), item])).values()]);
}

/** Returns what makes an item of a list replace an earlier one. */
function identityOf(list: string, item: Node): string {
  const field = (name: string) => item.peek(name)?.text;
  if (list === "ports")
    return [field("host_ip"), field("published"), field("target"), field("protocol") ?? "tcp"].join();
  return (field("target") ?? field("source"))?.replace(/\/$/, "") ?? JSON.stringify(item);
}
