import type { Condition, Entry, Write } from "@keelson/coordination";
import type { Keys, RegistryView } from "@keelson/fleet";
import { IMAGES_STATE, PERMIT_PREFIX, SERVICES_METADATA, VOLUMES_STATE } from "@keelson/fleet/internal";
import { type MachineId, parseJsonObject, type UnitName } from "@keelson/types";
import { metadataMatches } from "@keelson/unit";
import type * as z from "zod";
import { ServiceError } from "./errors.ts";
import { DEFAULT_RANGE } from "./names.ts";
import { COLLECTIONS, type Collections, SINGLETONS, type Singletons } from "./schemas.ts";
import { ForeignServiceRecord, type ServiceRecord, type Spec } from "./service.ts";
import { restoreUnknownFields } from "./unknown-fields.ts";

type Kind = keyof Collections | "cluster";
type Unchanged = Extract<Condition, { modRevision: unknown }>;

/** The kinds of records that any code may write. The records of services must pass the gate. */
export type OpenKind = Exclude<keyof Collections, "service">;

declare const admitted: unique symbol;

/** The next record of a service, or undefined to delete it. Only the gate in @keelson/services creates such a value. */
export interface AdmittedService {
  readonly name: string;
  readonly record: ServiceRecord | undefined;
  readonly [admitted]: true;
}

/** Explains why this fleetd leaves a record alone. */
export const explainUnreadable = (name: string): string =>
  `this fleetd cannot read the record of ${name}, which a later release has probably written: upgrade this machine, or use an upgraded server`;

/** The records of services in fleet's registry. Unknown fields are preserved. `get`, `all` and `single` skip a record that they cannot read. */
export class ServiceView {
  readonly fleet: RegistryView;
  readonly keys: Keys;
  readonly #parsed = new WeakMap<Entry, unknown>();
  readonly #lists = new Map<Kind, { readonly version: number; readonly records: ReadonlyMap<string, unknown> }>();

  constructor(registry: { readonly view: RegistryView; readonly keys: Keys }) {
    this.fleet = registry.view;
    this.keys = registry.keys;
  }

  get<K extends keyof Collections>(kind: K, name: string): Collections[K] | undefined {
    return this.#parse(this.fleet.serviceEntries(kind).get(name), COLLECTIONS[kind]) as Collections[K] | undefined;
  }

  /** Returns the records of a kind, sorted by name. `recover` may provide those that this version cannot read. */
  all<K extends keyof Collections>(
    kind: K,
    recover?: (name: string) => Collections[K] | undefined,
  ): ReadonlyMap<string, Collections[K]> {
    const [entries, records] = [this.fleet.serviceEntries(kind), this.#listReadable(kind)];
    if (recover === undefined || records.size === entries.size) return records;
    return this.#list(kind, (name) => records.get(name) ?? recover(name));
  }

  #listReadable<K extends keyof Collections>(kind: K): ReadonlyMap<string, Collections[K]> {
    const version = this.fleet.serviceVersion(kind);
    const known = this.#lists.get(kind);
    if (known?.version === version) return known.records as ReadonlyMap<string, Collections[K]>;
    const records = this.#list(kind, (name) => this.get(kind, name));
    this.#lists.set(kind, { version, records });
    return records;
  }

  #list<T>(kind: Kind, read: (name: string) => T | undefined): Map<string, T> {
    const records = new Map<string, T>();
    for (const name of [...this.fleet.serviceEntries(kind).keys()].sort()) {
      const record = read(name);
      if (record !== undefined) records.set(name, record);
    }
    return records;
  }

  /** Returns the names of the services whose records this version cannot read completely. */
  unreadableServices(): string[] {
    const [entries, records] = [this.fleet.serviceEntries("service"), this.all("service")];
    return entries.size === records.size ? [] : [...entries.keys()].filter((name) => !records.has(name));
  }

  /** Returns a service for display and routing, even if it is in a state that only a later version knows. */
  listedService(name: string): ServiceRecord | undefined {
    const text = this.fleet.serviceEntries("service").get(name)?.value ?? "";
    return this.get("service", name) ?? ForeignServiceRecord.safeParse(parseJsonObject(text)).data;
  }

  /** Returns {@link listedService} for all services, sorted by name. */
  listedServices(): ServiceRecord[] {
    return [...this.all("service", (name) => this.listedService(name)).values()];
  }

  single<N extends keyof Singletons>(name: N): Singletons[N] | undefined {
    return this.#parse(this.fleet.serviceEntries("cluster").get(name), SINGLETONS[name]) as Singletons[N] | undefined;
  }

  get range(): string {
    return this.single("range")?.subnet ?? DEFAULT_RANGE;
  }

  get ingressMachines(): readonly MachineId[] {
    return this.chooseIngress(this.single("ingress")?.machines ?? []);
  }

  /** Returns the ingress machines for a setting. An empty one stands for the servers. */
  chooseIngress(machines: readonly MachineId[]): readonly MachineId[] {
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
  unchanged(kind: Kind, name: string): Unchanged {
    return { key: this.key(kind, name), modRevision: this.fleet.serviceEntries(kind).get(name)?.modRevision ?? 0 };
  }

  /** Returns the conditions that a unit still has the file and the machine that it has in this view. */
  unchangedUnit(name: UnitName): Unchanged[] {
    const { modRevision = 0, targetRevision = 0 } = this.fleet.unit(name) ?? {};
    return [
      { key: this.keys.jobObject(name), modRevision },
      { key: this.keys.target(name), modRevision: targetRevision },
    ];
  }

  /** Returns the write of a record; undefined deletes it. */
  put<K extends OpenKind>(kind: K, name: string, record: Collections[K] | undefined): Write {
    return this.#put(kind, name, record);
  }

  putService({ name, record }: AdmittedService): Write {
    return this.#put("service", name, record);
  }

  putSingle<N extends keyof Singletons>(name: N, record: Singletons[N]): Write {
    return this.#replace("cluster", name, SINGLETONS[name], record);
  }

  /** Returns a key below the data prefix, which has what is too large for the memory of every fleetd. */
  dataKey(path: `files/${string}` | `saved/${string}` | `revisions/${string}/${number | ""}`): string {
    return this.keys.data(path);
  }

  key(kind: Kind, name: string): string {
    if (kind === VOLUMES_STATE || kind === IMAGES_STATE) return this.keys.state(kind, name);
    if (kind === "permit") return `${this.keys.prefix}states/${PERMIT_PREFIX}${name}`;
    return `${this.keys.prefix}services/${kind}/${name}`;
  }

  #put(kind: keyof Collections, name: string, record: object | undefined): Write {
    if (record === undefined) return { type: "delete", key: this.key(kind, name) };
    return this.#replace(kind, name, COLLECTIONS[kind], record);
  }

  /** Returns the write of a record, together with the unknown fields of the stored one. @throws ServiceError */
  #replace(kind: Kind, name: string, schema: z.ZodObject, record: object): Write {
    const entry = this.fleet.serviceEntries(kind).get(name);
    const stored = this.#parse(entry, schema);
    // The other kinds can be created again, but these hold the only copy of a history or a key.
    if (entry !== undefined && stored === undefined && (kind === "service" || kind === "cluster"))
      throw new ServiceError(explainUnreadable(name));
    const unknown = Object.entries(stored ?? {}).filter(([field]) => !Object.hasOwn(schema.shape, field));
    const value = JSON.stringify({ ...record, ...Object.fromEntries(unknown) });
    return { type: "put", key: this.key(kind, name), value };
  }

  #parse(entry: Entry | undefined, schema: z.ZodType): unknown {
    if (entry === undefined) return undefined;
    return this.#parsed.getOrInsertComputed(entry, () => {
      const stored = parseJsonObject(entry.value);
      return restoreUnknownFields(schema.safeParse(stored).data, stored);
    });
  }
}
