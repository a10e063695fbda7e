import { rm } from "node:fs/promises";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import type { KeyId, State } from "@keelson/trust";
import { parseJsonObject } from "@keelson/types";
import type { MemberStart } from "./core/member.ts";
import { readEtcdUnit, setDataAside } from "./etcd-unit.ts";
import type { Layout } from "./layout.ts";
import { isInstalled, osVersion, systemctl } from "./system.ts";
import { clientVariables, formatVariables, memberVariables } from "./variables.ts";

/** What a machine has done to its services. */
interface Saved {
  /** The key that all of it belongs to. With another key a machine begins again. */
  readonly key: KeyId;
  readonly start?: MemberStart | undefined;
  /** The settings with which etcd and updated were restarted last. */
  readonly etcd?: string;
  readonly updated?: string;
  /** Whether the member has had another address. */
  readonly hasMoved?: boolean;
  /** `NAME=URL,…` of the members, as an admin has named them when they had lost each other. */
  readonly peers?: string;
}

/** Writes the settings of etcd and updated, and restarts them. A restart is noted after it, so a crash only repeats it. */
export class Services {
  readonly #layout: Layout;
  #saved: Saved;

  private constructor(layout: Layout, saved: Saved) {
    this.#layout = layout;
    this.#saved = saved;
  }

  static async open(layout: Layout, key: KeyId): Promise<Services> {
    const saved = parseJsonObject((await readOptional(layout.services)) ?? "");
    return new Services(layout, saved?.["key"] === key ? (saved as unknown as Saved) : { key });
  }

  /** Undefined on a machine without a member. */
  get start(): MemberStart | undefined {
    return this.#saved.start;
  }

  /** Notes how the member begins. A new member must not find the data of another one. */
  async setStart(start: MemberStart | undefined): Promise<void> {
    if (this.start === undefined && start?.kind !== "adopted") {
      await rm(this.#layout.memberVariables, { force: true });
      await setDataAside(await readEtcdUnit());
    }
    await this.#save(start === undefined ? { start, etcd: "" } : { start });
  }

  /** Makes etcd run as the machine's member. @param isAlone whether it removes all other members at this start */
  async runMember(state: State, host: string, isAlone = false): Promise<void> {
    if (this.start === undefined) return;
    const { etcd: last = "", peers } = this.#saved;
    const hasMoved = this.#saved.hasMoved === true || (this.start.hasVote && last !== "" && last !== host);
    const variables = memberVariables(this.#layout, state, host, this.start, {
      peers,
      hasMoved: hasMoved && !isAlone,
    });
    await write(
      this.#layout.memberVariables,
      formatVariables({ ...variables, ...(isAlone ? { ETCD_FORCE_NEW_CLUSTER: "true" } : {}) }),
      0o640,
    );
    await rm(this.#layout.noMember, { force: true });
    // Other changes wait for the next restart: they reach all members at the same moment.
    if (this.#saved.etcd === host && !isAlone) return;
    await systemctl("restart", "etcd");
    await this.#save({ etcd: host, hasMoved });
  }

  /** Notes where the other members are. The next {@link runMember} restarts etcd if that is new. */
  async setPeers(named: readonly string[]): Promise<void> {
    const peers = named.toSorted().join(",");
    if (peers !== this.#saved.peers) await this.#save({ peers, etcd: "moved" });
  }

  /** Stops etcd for good, on a worker and on a machine that was removed. */
  async runNoMember(): Promise<void> {
    if (this.#saved.etcd === "off") return;
    await write(this.#layout.noMember, "", 0o640);
    if ((await readEtcdUnit()).isManaged) await systemctl("stop", "etcd");
    await this.#save({ etcd: "off" });
  }

  /** Leads the reboot coordinator and root's tools to etcd. */
  async configureClients(state: State, host: string): Promise<void> {
    // Keelson OS has updated, which takes the reboot lock itself. Other systems may have locksmithd.
    const unit = osVersion() === undefined ? "locksmithd" : "updated";
    const text = formatVariables(clientVariables(this.#layout, state, host, unit));
    await write(this.#layout.clientVariables, text, 0o600);
    if (this.#saved.updated === text) return;
    if (await isInstalled(unit)) await systemctl("try-restart", "--no-block", unit);
    await this.#save({ updated: text });
  }

  async #save(changes: Partial<Saved>): Promise<void> {
    const saved = { ...this.#saved, ...changes };
    await write(this.#layout.services, JSON.stringify(saved), 0o600);
    this.#saved = saved;
  }
}

async function write(path: string, text: string, mode: number): Promise<void> {
  if ((await readOptional(path)) !== text) await replaceFile(path, text, { mode, temporary: `${path}.new` });
}
