// Walks the dependencies between services. The caller says where they are recorded.

/** Returns the services that one needs directly. */
export type ListDirect = (name: string) => readonly string[] | undefined;

/** Returns the given services, and all that they need directly or through others. */
export function listReachable(names: readonly string[], listDirect: ListDirect): string[] {
  const found = new Set(names);
  for (const name of found) {
    for (const next of listDirect(name) ?? []) found.add(next);
  }
  return [...found];
}

/** Returns the services that one needs, directly or through others. In a cycle, that includes itself. */
export const listNeeded = (name: string, listDirect: ListDirect): string[] =>
  listReachable(listDirect(name) ?? [], listDirect);

/** Returns the services that must start before one. Services that need each other have no order. */
export const listEarlier = (name: string, listDirect: ListDirect): string[] =>
  listNeeded(name, listDirect).filter((other) => !listNeeded(other, listDirect).includes(name));
