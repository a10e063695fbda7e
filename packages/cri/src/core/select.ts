import { ConfigError } from "../errors.ts";

type Labels = Readonly<Record<string, string>>;

/** Finds an item by its id or the beginning of it, as people type it for crictl. @throws ConfigError when several match */
export function findById<T>(items: ReadonlyMap<string, T>, text: string): T | undefined {
  const exact = items.get(text);
  if (exact !== undefined || text === "") return exact;
  const [id, ...others] = items.keys().filter((each) => each.startsWith(text));
  if (others.length > 0) throw new ConfigError(`${text} is the beginning of ${others.length + 1} ids`);
  return id === undefined ? undefined : items.get(id);
}

/** A filter of any list. Absent and empty fields match everything. */
export interface Filter {
  readonly id?: string;
  readonly podSandboxId?: string;
  readonly state?: { readonly state: number } | undefined;
  readonly labelSelector?: Labels;
}

/** What a filter compares. */
export interface Listed {
  readonly id: string;
  readonly sandboxId: string;
  readonly state: number;
  readonly config: { readonly labels: Labels };
}

/** Returns the items that match a filter. */
export function select<T extends Listed>(items: Iterable<T>, filter: Filter = {}): T[] {
  const { id = "", podSandboxId = "", state, labelSelector = {} } = filter;
  const labels = Object.entries(labelSelector);
  return [...items].filter(
    (item) =>
      item.id.startsWith(id) &&
      item.sandboxId.startsWith(podSandboxId) &&
      (state === undefined || state.state === item.state) &&
      labels.every(([name, value]) => item.config.labels[name] === value),
  );
}
