import { createHmac } from "node:crypto";
import { gunzipSync, gzipSync } from "node:zlib";
import type { FleetStore, RegistryWriter } from "@keelson/fleet";
import type { MachineId } from "@keelson/types";
import { grantName, isReadable } from "../core/content-keys.ts";
import { NoKeyError, ServiceError } from "../core/errors.ts";
import { keyIdOf } from "../core/names.ts";
import { FileEntries } from "../core/requests.ts";
import type { ServiceView } from "../core/view.ts";
import { type AgeKey, decrypt, encrypt, fileKeyOf, type Identity } from "./age.ts";
import type { Keyring } from "./keyring.ts";

export interface ContentsOptions {
  readonly view: ServiceView;
  readonly store: FleetStore;
  readonly writer: RegistryWriter;
  readonly keyring: Keyring;
  readonly machineId: MachineId;
  readonly identity: Identity;
}

/** A content that may not be stored yet. */
export interface Draft {
  readonly id: string;
  /** Stores it, unless it exists. It is deleted after an hour if no record refers to it. */
  save(): Promise<void>;
}

/** Secrets and files in etcd, each an age file for the cluster key. A grant opens one of them for one machine. */
export class Contents {
  readonly #options: ContentsOptions;

  constructor(options: ContentsOptions) {
    this.#options = options;
  }

  /** Equal data gets the same id, also after a new key. The id is an HMAC, so a snapshot confirms no guess. */
  async draft(data: Uint8Array | string | FileEntries): Promise<Draft> {
    const { view, writer, keyring } = this.#options;
    const plain = Array.isArray(data) ? JSON.stringify(data) : data;
    const idUnder = ({ id, secret }: AgeKey) =>
      `${id}-${createHmac("sha256", secret)
        .update(Array.isArray(data) ? "files" : "bytes")
        .update(plain)
        .digest("hex")
        .slice(0, 32)}`;
    const keys = await keyring.require();
    const key = keys.find((one) => view.get("content", idUnder(one)) !== undefined) ?? keys[0];
    const id = idUnder(key);
    const save = async () => {
      if (view.get("content", id) !== undefined) return;
      const value = await encrypt(Array.isArray(data) ? gzipSync(plain) : plain, [key.recipient]);
      const writes = [{ type: "put", key: view.dataKey(`files/${id}`), value } as const, view.put("content", id, {})];
      // Never overwritten: grants have the file key of the first encryption.
      await writer.attempt(() =>
        view.get("content", id) === undefined
          ? { conditions: [view.unchanged("content", id)], writes, then: undefined }
          : { done: undefined },
      );
    };
    return { id, save };
  }

  /** Stores a content, and returns its id. */
  async add(data: Uint8Array | string): Promise<string> {
    const draft = await this.draft(data);
    await draft.save();
    return draft.id;
  }

  /** @throws NoKeyError */
  async read(id: string): Promise<Buffer> {
    const { view, machineId, identity } = this.#options;
    const grant = view.get("grant", grantName(machineId, id));
    const key =
      grant?.recipient === identity.recipient ? await decrypt(grant.key, identity) : await this.#clusterKey(id);
    return await decrypt(await this.#file(id), key);
  }

  /** @throws NoKeyError */
  async readFiles(id: string): Promise<FileEntries> {
    return FileEntries.parse(JSON.parse(gunzipSync(await this.read(id)).toString()));
  }

  /** Returns the key of a content, encrypted to a machine. @throws NoKeyError */
  async grant(id: string, recipient: string): Promise<string> {
    const key = await this.#clusterKey(id);
    return await encrypt(await fileKeyOf(await this.#file(id), key), [recipient]);
  }

  async #clusterKey(id: string): Promise<AgeKey> {
    const key = (await this.#options.keyring.keys()).find((one) => one.id === keyIdOf(id));
    if (key !== undefined) return key;
    throw new NoKeyError(
      isReadable(this.#options.view, id)
        ? "no server has granted its key (see: fleetctl secret list)"
        : "its key is lost: set or deploy it again",
    );
  }

  async #file(id: string): Promise<string> {
    const key = this.#options.view.dataKey(`files/${id}`);
    const [entry] = (await this.#options.store.read([{ key }])).entries;
    if (entry === undefined) throw new ServiceError(`${key} is missing in etcd`);
    return entry.value;
  }
}
