import type { Condition, Entry, Write } from "@keelson/coordination";
import type { Keys, RegistryView } from "@keelson/fleet";
import { HOLD_PREFIX, SERVICES_METADATA } from "@keelson/fleet/internal";
import { type MachineId, parseJsonObject } from "@keelson/types";
import { metadataMatches } from "@keelson/unit";
import type * as z from "zod";
import { DEFAULT_RANGE } from "./names.ts";
import { COLLECTIONS, type Collections, SINGLETONS, type Singletons, type Spec } from "./schemas.ts";

type Kind = keyof Collections | "cluster";

/** The records of services in fleet's registry. An invalid record counts as missing. */
export class ServiceView {
  readonly fleet: RegistryView;
  readonly keys: Keys;
  readonly #parsed = new WeakMap<Entry, unknown>();

  constructor(registry: { readonly view: RegistryView; readonly keys: Keys }) {
    this.fleet = registry.view;
    this.keys = registry.keys;
  }

  get<K extends keyof Collections>(kind: K, name: string): Collections[K] | undefined {
    return this.#parse(this.fleet.serviceEntries(kind).get(name), COLLECTIONS[kind]) as Collections[K] | undefined;
  }

  /** Returns the records of a kind, sorted by name. */
  all<K extends keyof Collections>(kind: K): Map<string, Collections[K]> {
    const found = new Map<string, Collections[K]>();
    for (const name of [...this.fleet.serviceEntries(kind).keys()].sort()) {
      const record = this.get(kind, name);
      if (record !== undefined) found.set(name, record);
    }
    return found;
  }

  single<N extends keyof Singletons>(name: N): Singletons[N] | undefined {
    return this.#parse(this.fleet.serviceEntries("cluster").get(name), SINGLETONS[name]) as Singletons[N] | undefined;
  }

  get range(): string {
    return this.single("range")?.subnet ?? DEFAULT_RANGE;
  }

  get ingressMachines(): readonly MachineId[] {
    const { machines = [] } = this.single("ingress") ?? {};
    return machines.length > 0 ? machines : [...this.all("holder").keys()];
  }

  /** Returns the live machines that have the metadata which a service requires. */
  machinesFor({ machineMetadata }: Pick<Spec, "machineMetadata">): MachineId[] {
    const required = new Map([...Object.entries(machineMetadata), [SERVICES_METADATA, ["1"]]]);
    return this.fleet
      .machines()
      .flatMap(({ record: { id, metadata } }) =>
        metadataMatches(required, this.fleet.metadata(id, metadata)) ? id : [],
      );
  }

  /** Returns the name of a machine, for people. */
  nameOf(id: MachineId): string {
    return this.fleet.nameOf(id);
  }

  /** Returns the condition that a record is as in this view. */
  unchanged(kind: Kind, name: string): Extract<Condition, { modRevision: unknown }> {
    return { key: this.key(kind, name), modRevision: this.fleet.serviceEntries(kind).get(name)?.modRevision ?? 0 };
  }

  /** Returns the write of a record; undefined deletes it. */
  put<K extends keyof Collections>(kind: K, name: string, record: Collections[K] | undefined): Write {
    const key = this.key(kind, name);
    return record === undefined ? { type: "delete", key } : { type: "put", key, value: JSON.stringify(record) };
  }

  putSingle<N extends keyof Singletons>(name: N, record: Singletons[N]): Write {
    return { type: "put", key: this.key("cluster", name), value: JSON.stringify(record) };
  }

  /** Returns a key below the data prefix, which has what is too large for the memory of every fleetd. */
  dataKey(path: `files/${string}` | `revisions/${string}/${number | ""}`): string {
    return this.keys.data(path);
  }

  key(kind: Kind, name: string): string {
    if (kind === "hold") return `${this.keys.prefix}states/${HOLD_PREFIX}${name}`;
    return `${this.keys.prefix}services/${kind}/${name}`;
  }

  #parse(entry: Entry | undefined, schema: z.ZodType): unknown {
    return entry && this.#parsed.getOrInsertComputed(entry, () => schema.safeParse(parseJsonObject(entry.value)).data);
  }
}
