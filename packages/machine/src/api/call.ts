import type { X509Certificate } from "node:crypto";
import type { CoordinationStore } from "@keelson/coordination";
import type { Calls, Streams } from "@keelson/desk/calls";
import type { EtcdClient } from "@keelson/etcd-client";
import { type ApiContext, ApiError } from "@keelson/fleet";
import type { CertificateSigner, Identity, PlainDoor, TrustAgent } from "@keelson/trust";
import type { Clock, JsonObject, Logger } from "@keelson/types";
import type { Addresses } from "../addresses.ts";
import type { Keeper } from "../keeper.ts";
import type { Layout } from "../layout.ts";
import type { Services } from "../services.ts";

/** The parts of a machine that calls use. */
export interface Parts {
  readonly agent: TrustAgent;
  readonly etcd: EtcdClient;
  readonly store: CoordinationStore;
  readonly signer: CertificateSigner;
  readonly services: Services;
  readonly keeper: Keeper;
  readonly addresses: Addresses;
  /** Why the machine's token is ignored. */
  readonly tokenProblem: string | undefined;
  readonly door: PlainDoor;
  readonly layout: Layout;
  readonly machineId: string;
  /** Path of the Unix socket of fleet's API. */
  readonly fleetSocket: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Makes fleetd start again. */
  readonly restart: (reason: string) => void;
}

/** A call that the caller may make. */
export interface Call extends Parts {
  readonly fleet: Pick<ApiContext, "registry" | "problem" | "standby">;
  /** Undefined in the calls for anyone. */
  readonly who: Identity | undefined;
  /** The client's certificate, verified or not. */
  readonly certificate: X509Certificate | undefined;
  readonly fields: Fields;
  /** What follows the request. */
  readonly input: AsyncIterable<Uint8Array>;
  /** Aborts when the client has gone. */
  readonly signal: AbortSignal;
}

/** Handlers of some calls. */
export type Handlers<Names extends keyof Calls | keyof Streams> = {
  readonly [name in Names]: name extends keyof Calls
    ? (call: Call) => Calls[name][1] | Promise<Calls[name][1]>
    : name extends keyof Streams
      ? (call: Call) => AsyncIterable<Streams[name][1]>
      : never;
};

/** The fields of a request. Each getter throws ApiError 400 for a value of another kind. */
export class Fields {
  readonly all: JsonObject;

  constructor(all: JsonObject) {
    this.all = all;
  }

  has(name: string): boolean {
    return this.all[name] !== undefined;
  }

  isSet(name: string): boolean {
    return this.all[name] === true;
  }

  text(name: string, pattern = /^[^\0]*$/): string {
    const value = this.all[name];
    if (typeof value === "string" && pattern.test(value)) return value;
    throw new ApiError(400, `${name} is missing or invalid`);
  }

  texts(name: string): string[] {
    const value = this.all[name];
    if (Array.isArray(value) && value.every((one) => typeof one === "string" && !one.includes("\0")))
      return value as string[];
    throw new ApiError(400, `${name} is not a list of texts`);
  }

  /** Returns a whole number from `min` to `max`. */
  number(name: string, min: number, max: number): number {
    const value = this.all[name];
    if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) return value;
    throw new ApiError(400, `${name} is not a whole number from ${min} to ${max}`);
  }

  oneOf<const Word extends string>(name: string, words: readonly Word[]): Word {
    const found = words.find((word) => word === this.all[name]);
    if (found === undefined) throw new ApiError(400, `${name} is not one of ${words.join(", ")}`);
    return found;
  }
}
