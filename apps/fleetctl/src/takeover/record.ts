// What a takeover has done so far. A repeated command goes on from here, even after a power cut.
import { readdir, rm } from "node:fs/promises";
import { makeDirectories, replaceFile, syncPath } from "@keelson/host/files";
import { ignoreMissing, readOptional } from "@keelson/host/optional";
import type { OriginEntity } from "@keelson/services/client";
import { parseJsonObject } from "@keelson/types";
import { CommandError } from "../io.ts";
import type { Remembered } from "./container-scripts.ts";
import type { DockerContainer } from "./inventory.ts";
import type { Copy } from "./transfer.ts";

const DIRECTORY = "/var/lib/rkt/takeovers";

export type StoredOrigin = NonNullable<OriginEntity["origin"]>;

export interface TakeoverRecord {
  readonly version: 1;
  /**
   * - `switched`: the copies are complete, and the services may have started on them.
   * - `done`: the deploy has succeeded.
   * - `returning`: the data is being copied back, by `destroy --to-docker` or after a failed deploy.
   * - `returned`: Docker has the current data.
   * - `undoing`: the deploy has failed, and Docker is about to run again. Only release 0.6.0 writes this.
   */
  readonly phase: "switched" | "done" | "returning" | "returned" | "undoing";
  /** The SSH address of Docker's computer. Missing for this machine. */
  readonly address?: string | undefined;
  /** Docker's containers as they were before the takeover. */
  readonly containers: readonly Remembered[];
  /** In the direction of the current phase. */
  readonly copies: readonly Copy[];
  /**
   * The directories that came from Docker, including those that are used in place. The script rt-seed looks for them.
   */
  readonly paths: readonly string[];
  readonly services: readonly string[];
  /** Checksums of Docker's side of the copies when the takeover or the way back began, by path. Missing in release 0.6.0. */
  readonly fingerprints?: Readonly<Record<string, string>>;
  /** A checksum of the settings that the takeover has checked. Missing in release 0.6.0. */
  readonly projectDigest?: string;
  /** The origin that the cluster stores. The script rt-forward looks for its `keepsPorts`. Missing in release 0.6.0. */
  readonly origin?: StoredOrigin;
}

export const locateRecord = (project: string): string => `${DIRECTORY}/${project}.json`;

/** Returns the directory that keeps the data which is used in place, as it was when Docker stopped. */
export const locateBackups = (project: string): string => `${DIRECTORY}/${project}.backup`;

/** @throws CommandError */
export async function readRecord(project: string): Promise<TakeoverRecord | undefined> {
  const text = await readOptional(locateRecord(project));
  if (text === undefined) return undefined;
  const record = parseJsonObject(text);
  if (record?.["version"] === 1) return record as unknown as TakeoverRecord;
  throw new CommandError(`${locateRecord(project)} is damaged, or a later release of fleetctl has written it`);
}

/** Returns the records of all projects. @throws CommandError */
export async function readRecords(): Promise<TakeoverRecord[]> {
  const files = (await readdir(DIRECTORY).catch(ignoreMissing)) ?? [];
  const projects = files.filter((file) => file.endsWith(".json")).map((file) => file.slice(0, -".json".length));
  const records = await Promise.all(projects.map(readRecord));
  return records.filter((record) => record !== undefined);
}

export async function saveRecord(project: string, record: TakeoverRecord): Promise<void> {
  await makeDirectories(DIRECTORY, 0o700);
  await replaceFile(locateRecord(project), `${JSON.stringify(record, undefined, 2)}\n`, { mode: 0o600 });
}

export async function removeRecord(project: string): Promise<void> {
  await rm(locateRecord(project), { force: true });
  await syncPath(DIRECTORY);
}

/** Reports whether a takeover or a way back has stopped halfway, while the cluster may have had the newer data. */
export const isUndecided = ({ phase }: TakeoverRecord): boolean => phase === "switched" || phase === "returning";

/** Returns the copies of a record in the direction to Docker. */
export function listReturning({ phase, copies }: TakeoverRecord): readonly Copy[] {
  if (phase === "returning" || phase === "returned") return copies;
  return copies.map((copy) => ({ ...copy, from: copy.to, to: copy.from }));
}

/** @param earlier the record of an earlier attempt, which may have turned the container's restart policy off */
export function remember(container: DockerContainer, earlier?: TakeoverRecord): Remembered {
  const { id, service, dependsOn, needsHealthy, isRunning, isOneOff, startedAt } = container;
  const original = earlier?.containers.find((one) => one.id === id)?.restart;
  const restart = container.restart === "no" ? (original ?? "no") : container.restart;
  return { id, service, dependsOn, needsHealthy, restart, isRunning, isOneOff, startedAt };
}

/** Reports whether any of a project's containers has started since the takeover stopped them. Docker's data may then be newer than the copy. */
export function hasRunSince(record: TakeoverRecord, containers: readonly DockerContainer[]): boolean {
  return containers.some(
    ({ id, startedAt, isRunning }) =>
      isRunning ||
      (!startedAt.startsWith("0001-") && record.containers.find((one) => one.id === id)?.startedAt !== startedAt),
  );
}
