// PostgreSQL starts with an empty database if PGDATA changes, although its volume stays. Variables travel encrypted, so
// the client has to tell the cluster where the database is.
import { posix } from "node:path";
import { ContainerSection } from "@keelson/quadlet/internal";
import type { Definition } from "@keelson/services/definition";
import { isRelative } from "./attachments.ts";
import type { ServiceSpec } from "./spec.ts";

const ASSIGNMENT = "PGDATA=";
const VARIABLE_FILE = "secrets/_env.PGDATA/text";

type Files = Definition["runtime"]["files"];

/** Returns the value of `PGDATA` in a container. Returns undefined if it has none, or if only its machine can tell. */
export function findDataDirectory(spec: ServiceSpec, files: Files, ofImage: string | undefined): string | undefined {
  const value = readValue(spec, files, ofImage);
  if (value === undefined || !value.startsWith("/") || /[$%]/.test(value) || value.length > 1_024) return undefined;
  return posix.resolve(value);
}

function readValue(spec: ServiceSpec, files: Files, ofImage: string | undefined): string | undefined {
  const section = new ContainerSection(spec.entries("Container"));
  const assignment = section.words("Environment").findLast(({ value }) => value.startsWith(ASSIGNMENT));
  if (assignment !== undefined) return assignment.value.slice(ASSIGNMENT.length);
  const sent = files.flatMap(({ entries }) => entries).findLast(({ path }) => path === VARIABLE_FILE);
  if (sent?.data !== undefined) return Buffer.from(sent.data, "base64").toString();
  const isSecret = section.words("Secret").some(({ value }) => value.includes("PGDATA"));
  const hasMachineFile = section.words("EnvironmentFile").some(({ value }) => !isRelative(value));
  return isSecret || hasMachineFile ? undefined : ofImage;
}
