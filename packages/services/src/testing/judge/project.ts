// The file of a random project, and the edits that its user makes from one deploy to the next.
import type { Prng } from "@keelson/testkit";
import { hasData, isBroken, isJob, ROWS } from "./file.ts";
import type { Key, Service } from "./script.ts";
import type { Trait } from "./themes.ts";
import { HOSTS } from "./visitors.ts";

const PLACES = HOSTS.flatMap((host) => [host, `${host}/api`]);
const USERS = [undefined, ["ann"], ["bob"], ["ann", "bob"]];
const ORIGINS = [undefined, undefined, ["office"], ["vpn"], ["office", "vpn"]];
const HOST_EDITS = ["users", "users", "lists", "domain", "give", "drop"] as const;
const LISTEN_PORTS = ["8000", "8001"];
/** The services that get traffic, each with the port that it may publish. */
const PUBLISHED_PORTS: Readonly<Record<string, string>> = { web: "9000", api: "9001", front: "9002" };

interface Draft {
  name: string;
  version: number;
  readonly keys: Partial<Record<Key, readonly string[]>>;
}

export class Project {
  readonly #rng: Prng;
  readonly #traits: ReadonlySet<Trait>;
  /** The ways in which this user changes hosts. With only a few, the rarer faults are not hidden by common ones. */
  readonly #hostEdits: readonly (typeof HOST_EDITS)[number][];
  #drafts: Draft[] = [];
  /** Each edit has a number, which becomes the version of the services that it changes. */
  #number = 1;

  constructor(rng: Prng, traits: ReadonlySet<Trait>) {
    this.#rng = rng;
    this.#traits = traits;
    this.#hostEdits = rng.shuffle(HOST_EDITS).slice(0, rng.between(1, 3));
    const hasMigrations = traits.has("migrations");
    if (traits.has("volumes")) {
      const db = this.#add("db");
      db.keys.volume = [ROWS];
      db.keys.postgres = [];
      if (rng.chance(0.2)) db.keys.log = [];
    }
    if (hasMigrations) {
      const migration = this.#add("migrate");
      migration.keys.job = [];
      if (traits.has("volumes")) migration.keys.after = ["db"];
    }
    const web = this.#add("web");
    if (hasMigrations) web.keys.after = ["migrate"];
    if (traits.has("volumes") && rng.chance(0.3)) web.keys.volume = ["uploads"];
    if (traits.has("two services") || (!traits.has("volumes") && rng.chance(0.6))) this.#add("api");
    const other = this.#drafts.find((draft) => draft !== web);
    if (!hasMigrations && other !== undefined && rng.chance(0.2)) web.keys.after = [other.name];
  }

  get file(): Service[] {
    return this.#drafts.map(({ name, version, keys }) => ({ name, version, keys: { ...keys } }));
  }

  /** Returns the largest number of replicas that fits on one machine. */
  limitReplicas(service: Service): number {
    return hasData(service) || isJob(service) || this.#traits.has("ports") ? 1 : 3;
  }

  /** Edits the whole file. */
  edit(mayFail = true): void {
    const rng = this.#rng;
    this.#number++;
    if (this.#traits.has("membership") && rng.chance(0.5)) this.#changeMembers();
    const isRelease = rng.chance(0.6);
    for (const draft of this.#drafts) {
      const chance = draft.name === "db" ? 0.5 : isRelease ? 1 : 0.3;
      if (isBroken(draft) || rng.chance(chance)) this.#renew(draft, mayFail);
      if (!isJob(draft) && rng.chance(0.15)) draft.keys.limit = [String(this.#number)];
      if (!isJob(draft)) this.#setCount(draft);
    }
    if (this.#traits.has("hosts")) for (let count = rng.between(1, 2); count > 0; count--) this.#changeHosts();
    if (this.#traits.has("ports")) this.#togglePort(rng.pick(this.#listPublic()));
  }

  /** Gives one service a new version, and returns it. */
  editOne(name: string): Service[] {
    this.#number++;
    for (const draft of this.#drafts) if (draft.name === name) this.#renew(draft, true);
    return this.file.filter((service) => service.name === name);
  }

  #listPublic(): Draft[] {
    return this.#drafts.filter(({ name }) => name in PUBLISHED_PORTS);
  }

  #add(name: string): Draft {
    const rng = this.#rng;
    const draft: Draft = { name, version: this.#number, keys: {} };
    this.#drafts.push(draft);
    if (this.#traits.has("secrets") && rng.chance(0.7)) draft.keys.secret = [];
    if (!(name in PUBLISHED_PORTS)) return draft;
    if (this.#traits.has("ports") && rng.chance(0.6)) this.#togglePort(draft);
    if (!this.#traits.has("hosts")) return draft;
    const [home = "a.test"] = this.#listPublic().flatMap(({ keys }) => keys.host ?? []);
    const free = PLACES.filter((place) => !this.#drafts.some(({ keys }) => keys.host?.includes(place)));
    const near = free.filter((place) => place.split("/")[0] === home.split("/")[0]);
    const place = rng.pick(near.length > 0 && rng.chance(0.7) ? near : [...free, undefined]);
    if (place !== undefined) this.#assign(draft, "host", place);
    if (rng.chance(place?.includes("/") ? 0.25 : 0.75))
      this.#changeList(draft, rng.pick(["users", "users", "from"] as const));
    return draft;
  }

  #renew(draft: Draft, mayFail: boolean): void {
    const rng = this.#rng;
    draft.version = this.#number;
    delete draft.keys.fails;
    delete draft.keys.unready;
    if (!mayFail || !this.#traits.has("failures") || !rng.chance(0.4)) return;
    // On a volume, a replica that is not ready pauses the deploy, which blocks most other commands.
    const isUnready = !isJob(draft) && rng.chance(hasData(draft) ? 0.15 : 0.5);
    draft.keys[isUnready ? "unready" : "fails"] = [];
  }

  #setCount(draft: Draft): void {
    delete draft.keys.replicas;
    if (this.#rng.chance(0.1)) draft.keys.replicas = [String(this.#rng.between(1, this.limitReplicas(draft)))];
  }

  #changeMembers(): void {
    const name = this.#rng.pick(["api", "front"]);
    const isNeeded = this.#drafts.some(({ keys }) => keys.after?.includes(name));
    const other = this.#drafts.find((draft) => draft.name === (name === "api" ? "front" : "api"));
    const isMissing = !this.#drafts.some((draft) => draft.name === name);
    const isOtherNeeded = this.#drafts.some(({ keys }) => other && keys.after?.includes(other.name));
    if (isMissing && other !== undefined && !isOtherNeeded && this.#rng.chance(0.4)) this.#rename(other, name);
    else if (isMissing) this.#addMember(name);
    else if (!isNeeded) this.#drafts = this.#drafts.filter((draft) => draft.name !== name);
  }

  #addMember(name: string): void {
    const draft = this.#add(name);
    if (this.#traits.has("migrations")) draft.keys.after = ["migrate"];
  }

  #rename(draft: Draft, name: string): void {
    draft.name = name;
    // Each name has its own published port.
    delete draft.keys.publish;
  }

  /** Gives a value to one service, and takes it away from all others. */
  #assign(owner: Draft | undefined, key: "host" | "listen", value: string): void {
    for (const draft of this.#drafts) {
      const values = (draft.keys[key] ?? []).filter((other) => other !== value);
      if (draft === owner) values.push(value);
      if (values.length > 0) draft.keys[key] = values;
      else delete draft.keys[key];
    }
  }

  #changeHosts(): void {
    const rng = this.#rng;
    const draft = rng.pick(this.#listPublic());
    const edit = rng.pick(this.#hostEdits);
    if (edit === "users") this.#changeList(draft, "users");
    if (edit === "lists") this.#changeList(draft, rng.pick(["users", "from", "admin"] as const));
    if (edit === "give") this.#assign(draft, "host", rng.pick(PLACES));
    if (edit === "drop") this.#assign(undefined, "host", rng.pick(PLACES));
    if (edit !== "domain") return;
    const swap = (place: string) => (place.startsWith("a.") ? place.replace("a.", "b.") : place.replace("b.", "a."));
    for (const { keys } of this.#drafts) if (keys.host !== undefined) keys.host = keys.host.map(swap);
  }

  #changeList({ keys }: Draft, key: "users" | "from" | "admin"): void {
    const choices = (key === "from" ? ORIGINS : USERS).filter((list) => list?.join() !== keys[key]?.join());
    const list = this.#rng.pick(choices);
    if (list === undefined) delete keys[key];
    else keys[key] = list;
  }

  #togglePort(draft: Draft): void {
    const published = PUBLISHED_PORTS[draft.name];
    if (published === undefined || this.#rng.chance(0.6)) {
      const port = this.#rng.pick(LISTEN_PORTS);
      this.#assign(draft.keys.listen?.includes(port) ? undefined : draft, "listen", port);
      return;
    }
    // A published port is part of the unit file, so it needs a new version.
    draft.version = this.#number;
    const wasPublished = draft.keys.publish !== undefined;
    if (wasPublished) delete draft.keys.publish;
    else draft.keys.publish = [published];
    // The same port can also go through the proxy, as it does when a Compose service gets a second replica.
    this.#assign(wasPublished && this.#rng.chance(0.5) ? draft : undefined, "listen", published);
  }
}
