import { readFile, rm } from "node:fs/promises";
import { run } from "@keelson/host/command";
import { replaceFile } from "@keelson/host/files";
import type { KeyId, Memory } from "@keelson/trust";
import { parseJsonObject } from "@keelson/types";
import type { MemberStart } from "./core/member.ts";
import { ETCD_DATA, type Layout } from "./layout.ts";
import { asRoot, SET_DATA_ASIDE, systemctl } from "./system.ts";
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
    const saved = parseJsonObject((await textOf(layout.services)) ?? "");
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
      await run(asRoot("set the data of etcd aside", ["sh", "-ec", SET_DATA_ASIDE, "sh", ETCD_DATA]), {
        timeoutMs: 150_000,
      });
    }
    await this.#save(start === undefined ? { start, etcd: "" } : { start });
  }

  /** Makes etcd run as the machine's member. @param isAlone whether it removes all other members at this start */
  async runMember(memory: Memory, host: string, isAlone = false): Promise<void> {
    if (this.start === undefined) return;
    const { etcd: last = "", peers } = this.#saved;
    const hasMoved = this.#saved.hasMoved === true || (this.start.hasVote && last !== "" && last !== host);
    const variables = memberVariables(this.#layout, memory, host, this.start, {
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
    await systemctl("stop", "etcd");
    await this.#save({ etcd: "off" });
  }

  /** Leads updated and root's tools to etcd. */
  async configureClients(memory: Memory, host: string): Promise<void> {
    const text = formatVariables(clientVariables(this.#layout, memory, host));
    await write(this.#layout.clientVariables, text, 0o600);
    if (this.#saved.updated === text) return;
    await systemctl("try-restart", "--no-block", "updated");
    await this.#save({ updated: text });
  }

  async #save(changes: Partial<Saved>): Promise<void> {
    const saved = { ...this.#saved, ...changes };
    await write(this.#layout.services, JSON.stringify(saved), 0o600);
    this.#saved = saved;
  }
}

/** Returns the text of a file, or undefined if it does not exist. */
export async function textOf(path: string): Promise<string | undefined> {
  return await readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return undefined;
    throw error;
  });
}

async function write(path: string, text: string, mode: number): Promise<void> {
  if ((await textOf(path)) !== text) await replaceFile(path, text, { mode, temporary: `${path}.new` });
}
