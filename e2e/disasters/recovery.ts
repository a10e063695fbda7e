// Loses all servers, recovers the cluster on a new one, and reports what came back.
import type { OperationEntity, ServiceEntity } from "@keelson/services/client";
import { assert } from "@keelson/types";
import { waitFor } from "../harness/wait.ts";
import type { Monitor } from "./monitor.ts";
import { PROJECT, SECRET } from "./project.ts";
import { KEY_FILE, type Site } from "./site.ts";

const REPLACEMENT = "m4";
const PATIENCE = { timeoutMs: 300_000, everyMs: 2_000 };

export interface Disaster {
  /** The time up to which the status has last called the database recoverable. */
  readonly shownMs: number;
  readonly lostMs: number;
}

export interface Recovered {
  /** What the command and its operations have told the operator. */
  readonly plan: string;
  readonly ids: readonly number[];
  readonly secretInData: string;
  readonly secretOfService: string;
}

export async function loseCluster(site: Site, monitor: Monitor): Promise<Disaster> {
  await waitFor("a list of operations", () => monitor.listOperations(), PATIENCE);
  // Right after a restore, the status reports a problem instead of a time, so there would be nothing to compare.
  const readRecoverableMs = async () => {
    const recoverableMs = (await monitor.sample())?.recoverableMs;
    // That problem cannot end during an outage of the storage.
    if (recoverableMs === undefined) await site.offSite.switchOn();
    return recoverableMs;
  };
  const shownMs = await waitFor("a recoverable time of the database", readRecoverableMs, PATIENCE);
  const lostMs = Date.now();
  await site.loseServers();
  site.note("script", "disaster");
  return { shownMs, lostMs };
}

/** @throws Error unless the application runs again */
export async function recover(site: Site): Promise<Recovered> {
  const sh = (script: string) => site.servers.on(REPLACEMENT, script);
  await site.offSite.switchOn();
  await site.addReplacement(REPLACEMENT);
  const output = await sh(`osctl cluster init --from-backup ${KEY_FILE} --single-server`);
  site.note(REPLACEMENT, `osctl cluster init --from-backup\n${output}`);
  const operations = await site.list<OperationEntity>("volume operations");
  const plans = operations.filter(({ cause }) => cause === "recovery").flatMap(({ plan = [] }) => plan);
  for (const line of plans) site.note("plan", line);
  try {
    await awaitApplication(site);
  } finally {
    site.note(REPLACEMENT, `status\n${await sh("set +e; fleetctl list-services; fleetctl volume list; :")}`);
  }
  const ids = await site.query("SELECT id FROM commits ORDER BY id");
  const [secretInData] = await site.query("SELECT value FROM secret");
  assert(secretInData !== undefined, "the database contains a secret");
  const secretOfService = await sh(`fleetctl exec ${PROJECT}-db -- cat /run/secrets/${SECRET}`);
  return { plan: [output, ...plans].join("\n"), ids: ids.map(Number), secretInData, secretOfService };
}

async function awaitApplication(site: Site): Promise<void> {
  const isReady = async () => {
    const services = await site.list<ServiceEntity>("list-services");
    return services.every(({ job, ready }) => job !== undefined || ready > 0);
  };
  await waitFor("a ready replica of each service", isReady, PATIENCE);
  const migrations = await waitFor("a query", () => site.query("SELECT version FROM migrations"), PATIENCE);
  site.note("client", `finds the migrations ${migrations.join(", ")}`);
  for (const service of ["gallery", "web"] as const) {
    const page = await waitFor(`an answer of ${service}`, () => site.readPage(service), PATIENCE);
    assert(page.startsWith(service), `"${page}" is the page of ${service}`);
    site.note("client", `is served by ${page}`);
  }
}
