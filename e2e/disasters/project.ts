// What the services in a script of the judge are on real servers: their images, and their Compose file.

import type { Command, Service } from "@keelson/services/testing";
import { assert } from "@keelson/types";
import type { TestRegistry } from "../harness/registry.ts";
import { ShopImages } from "../harness/shop-images.ts";

export const PROJECT = "shop";
export const SECRET = "key";
export const FIRST_SECRET = "0";
/** The password never changes, so that the test can read any database. The table `secret` contains the secret. */
export const LOGIN = { PGUSER: "postgres", PGPASSWORD: "password", PGDATABASE: "shop" };
/** Every server routes these ports to the services. */
export const PORTS = { db: 5432, gallery: 8001, web: 8002 };
/** While this file exists in the directory /disk/switches of the servers, a backup of the gallery takes minutes. */
export const SLOW_SWITCH = "slow";

/** Both are longer than the two minutes that a log may fall behind. */
const SLOW_MIGRATION_S = 150;
const SLOW_BACKUP_S = 200;

const SCHEMA = `CREATE TABLE IF NOT EXISTS commits (id int PRIMARY KEY);
  CREATE TABLE IF NOT EXISTS migrations (version int);
  CREATE TABLE IF NOT EXISTS secret AS SELECT text '${FIRST_SECRET}' AS value`;

const SERVE = `busybox mkdir -p /data
busybox date >>/data/starts
exec busybox httpd -f -p 8080 -h /www
`;
const BACK_UP = `for second in $(busybox seq ${SLOW_BACKUP_S}); do
  [ -e /switches/${SLOW_SWITCH} ] || break
  busybox sleep 1
done
busybox cp -a /data/. "$BACKUP_DIRECTORY"
`;

export const nameVolume = (volume: string): string => `${PROJECT}_${volume}`;
const nameImage = (name: string, version: number): string => `registry.example/shop/${name}:v${version}`;

function listVersions(script: readonly Command[], name: string): number[] {
  const services = script.flatMap(({ file }) => file).filter((service) => service.name === name);
  return [...new Set(services.map(({ version }) => version))];
}

/** Pushes every image that a script deploys. */
export async function pushImages(registry: TestRegistry, script: readonly Command[]): Promise<void> {
  await ShopImages.pushPostgresVersions(registry, listVersions(script, "db"));
  for (const name of ["gallery", "web"]) {
    for (const version of listVersions(script, name)) {
      const files = { "www/index.html": `${name} v${version}\n`, "serve.sh": SERVE, "back-up.sh": BACK_UP };
      await registry.push(`shop/${name}:v${version}`, { files, command: ["/bin/busybox", "sh", "-e", "/serve.sh"] });
    }
  }
}

function describeDatabase({ version }: Service) {
  return {
    image: nameImage("db", version),
    entrypoint: ["bash", "/pitr.sh"],
    environment: { POSTGRES_DB: LOGIN.PGDATABASE, POSTGRES_PASSWORD: LOGIN.PGPASSWORD },
    secrets: [SECRET],
    volumes: ["rows:/var/lib/postgresql/data", "rows_log:/log", "/usr/share/keelson/postgres-pitr/pitr.sh:/pitr.sh:ro"],
    healthcheck: { test: "pg_isready -h 127.0.0.1", interval: "2s", start_period: "1m" },
    "x-fleet": { Port: 5432, Listen: `${PORTS.db}:5432`, BackupLog: "/log", BackupLogCommand: "bash /pitr.sh flush" },
  };
}

function describeGallery({ version }: Service) {
  return {
    image: nameImage("gallery", version),
    stop_signal: "SIGKILL",
    volumes: ["photos:/data", "/disk/switches:/switches:ro"],
    "x-fleet": { Port: 8080, Listen: `${PORTS.gallery}:8080`, BackupCommand: "/bin/busybox sh -e /back-up.sh" },
  };
}

function describeMigration({ version, keys }: Service) {
  const steps = [`psql -c "${SCHEMA}; INSERT INTO migrations VALUES (${version})"`];
  if (keys.slow !== undefined) steps.push(`sleep ${SLOW_MIGRATION_S}`);
  if (keys.fails !== undefined) steps.push("exit 1");
  return {
    image: nameImage("db", 1),
    entrypoint: ["sh", "-ec", steps.join("; ")],
    init: true,
    environment: { ...LOGIN, PGHOST: "db" },
    depends_on: { db: { condition: "service_healthy" } },
  };
}

function describeWeb({ version, keys }: Service) {
  return {
    image: nameImage("web", version),
    stop_signal: "SIGKILL",
    secrets: [SECRET],
    volumes: keys.volume === undefined ? [] : ["uploads:/data"],
    depends_on: { migrate: { condition: "service_completed_successfully" } },
    "x-fleet": { Port: 8080, Listen: `${PORTS.web}:8080` },
  };
}

const DESCRIBERS: Readonly<Record<string, (service: Service) => object>> = {
  db: describeDatabase,
  gallery: describeGallery,
  migrate: describeMigration,
  web: describeWeb,
};

/** Returns the Compose file of a deploy, as JSON. */
export function formatComposeFile(file: readonly Service[]): string {
  const services: Record<string, object> = {};
  const volumes: Record<string, object> = { rows_log: {} };
  for (const service of file) {
    const describe = DESCRIBERS[service.name];
    assert(describe !== undefined, `${service.name} is a service of the shop`);
    services[service.name] = describe(service);
    for (const volume of service.keys.volume ?? []) volumes[volume] = {};
  }
  return JSON.stringify({ name: PROJECT, services, volumes, secrets: { [SECRET]: { external: true } } }, undefined, 2);
}
