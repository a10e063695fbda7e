// The judge's generator drives three real servers with PostgreSQL and S3. Then all of them are lost, and recovered.
import { randomInt } from "node:crypto";
import { writeDisasters } from "@keelson/services/testing";
import { Prng, scaled, whyNoStorageServers } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { describe, expect, it, onTestFinished } from "vitest";
import {
  checkJumps,
  checkRecoveredData,
  checkRecoveredSecret,
  checkRestores,
  listLost,
  type Past,
} from "../disasters/checks.ts";
import { Client, describeState } from "../disasters/client.ts";
import { listHistory } from "../disasters/ledger.ts";
import { Monitor } from "../disasters/monitor.ts";
import { Operator } from "../disasters/operator.ts";
import { loseCluster, recover } from "../disasters/recovery.ts";
import { formatClock, Site } from "../disasters/site.ts";
import { whyNoServers } from "../harness/debian-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { ShopImages } from "../harness/shop-images.ts";

const reason = whyNoServers() ?? (await whyNoStorageServers()) ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: disasters: ${reason}\n`);

const SEED = Number(process.env["SEED"] ?? randomInt(1_000_000));
const MINUTES = Number(process.env["KEELSON_DISASTER_MINUTES"] ?? 20);
const SCENARIO = `disasters-${SEED}`;
/** A step takes over a minute on average, so this is more than fits. */
const STEPS = Math.ceil(3 * MINUTES);

const formatSeconds = (ms: number) => `${Math.round(ms / 1_000)} s`;

describe.skipIf(reason !== undefined)("three servers that follow a random script", () => {
  let started: Site | undefined;
  keepEvidenceOfFailures(SCENARIO, () => started?.servers);

  const timeout = MINUTES * 60_000 + scaled(2_400_000);
  it("restore to the second, and are recovered up to the time that their status has shown", { timeout }, async () => {
    process.stdout.write(`to repeat this script: SEED=${SEED} npm run test:long -- disasters\n`);
    const script = writeDisasters(SEED, new Prng(SEED).fork("script"), { steps: STEPS, isRealTime: true });
    const [deploy, ...commands] = script.filter(({ verb }) => verb !== "cluster" && verb !== "disaster");
    assert(deploy?.verb === "deploy", "the script begins with a deploy");

    const site = await Site.create(script);
    started = site;
    const client = new Client(site);
    const monitor = new Monitor(site);
    onTestFinished(async () => {
      await Promise.all([client.stop(), monitor.stop()]);
      await site[Symbol.asyncDispose]();
    }, scaled(300_000));
    await site.formCluster();

    const operator = new Operator(site, client, monitor, Date.now() + MINUTES * 60_000);
    client.start();
    monitor.start();
    expect(await operator.type(deploy), "the first deploy succeeds").toBe(true);
    const { ledger } = client;
    expect(ledger.last, "the client reaches the database").toBeDefined();
    for (const command of commands) if (operator.leftMs > 0) await operator.type(command);

    // The logs are lost with the servers, before the test knows whether it needs them.
    await site.servers.keepEvidence(SCENARIO);
    const disaster = await loseCluster(site, monitor);
    await Promise.all([client.stop(), monitor.stop()]);
    const { wantedMs, secrets } = operator;
    const past: Past = { ledger, replacements: [...monitor.replacements.values()], wantedMs, secrets };
    const note = (line: string) => site.note("result", line);
    expect.soft([...client.faults, ...checkJumps(past)]).toEqual([]);
    expect.soft(checkRestores(past, note)).toEqual([]);
    expect.soft(monitor.faults).toEqual([]);

    const found = await recover(site);
    const recovered = ledger.identify(found.ids);
    expect.soft(checkRecoveredData(past, disaster, recovered)).toEqual([]);
    expect.soft(checkRecoveredSecret(past, found, recovered)).toEqual([]);

    const { shownMs, lostMs } = disaster;
    const lost = listLost(ledger, recovered);
    const lostForMs = (lost.at(-1)?.acknowledgedMs ?? 0) - (lost[0]?.sentMs ?? 0);
    note(monitor.summary);
    note(`requests to S3 in two minutes without commits: ${operator.idleRequests ?? "not measured"}`);
    note(`the status showed ${formatClock(shownMs)}, which was ${formatSeconds(lostMs - shownMs)} before the disaster`);
    note(`the recovery ended with ${describeState(recovered)}, and with the secret ${found.secretOfService}`);
    note(`${lost.length} of ${listHistory(ledger.last).length} commits were lost, from ${formatSeconds(lostForMs)}`);
  });
});
