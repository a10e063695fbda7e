import type { Node } from "../../node.ts";

/** Labels by their names in lowercase, since Traefik ignores the case. */
export type Labels = ReadonlyMap<string, Node>;

/** Returns the labels of a container, together with those that Swarm gives its service. */
export function readLabels(service: Node): Labels {
  const lists = [service.peek("labels"), service.peek("deploy")?.peek("labels")];
  const pairs = lists.flatMap((list) => [...(list?.fields ?? [])]);
  return new Map(pairs.map(([name, node]) => [name.toLowerCase(), node.with(node.value, name)]));
}

/** Groups the labels `PREFIX.NAME.OPTION` by their name. */
export function groupLabels(labels: Labels, prefix: string): Map<string, Labels> {
  const groups = new Map<string, Map<string, Node>>();
  for (const [label, node] of labels) {
    if (!label.startsWith(`${prefix}.`)) continue;
    const [name = "", ...option] = label.slice(prefix.length + 1).split(".");
    groups.set(name, (groups.get(name) ?? new Map<string, Node>()).set(option.join("."), node));
  }
  return groups;
}

/** Returns the items of a label with a list. */
export const splitList = (node: Node | undefined): string[] => node?.text.match(/[^\s,]+/g) ?? [];
