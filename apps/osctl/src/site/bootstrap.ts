import { X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { access, readFile, rm } from "node:fs/promises";
import {
  AdminClient,
  type Greeted,
  greet,
  ignoreUnreachable,
  isTransient,
  Profile,
  signAdmin,
  withGiven,
} from "@keelson/admin-client";
import {
  type Address,
  firstProof,
  formatAddress,
  hashOf,
  identityOf,
  isSignedBy,
  parseAddresses,
} from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import { TOKEN_MS } from "../admin/access.ts";
import { say, until, untilReady } from "../admin/common.ts";
import type { Io } from "../io.ts";
import { downloadBackup } from "./backup-flags.ts";
import { hostOf, type SiteMachine } from "./butane.ts";
import { caKeyFile } from "./create.ts";
import type { BackupFlags } from "./from-backup.ts";
import { relocate } from "./relocate.ts";
import { restoreSnapshot } from "./restore-snapshot.ts";
import { Site } from "./site.ts";

/** `osctl cluster bootstrap`: gives the first machine the CA, lets the others join, and tells machines of changed addresses. Each step is skipped if it has been done. */
export async function bootstrapCluster(
  given: readonly string[],
  flags: BackupFlags & { readonly site?: string; readonly snapshot?: string },
  io: Io,
): Promise<void> {
  const profile = await Profile.open(process.env);
  // New addresses can be named on any admin's computer.
  const needsSite =
    given.length === 0 || (flags.site ?? profile.known.site ?? flags.snapshot ?? flags.fromBackup) !== undefined;
  const site = needsSite ? await Site.open(profile, flags.site) : undefined;
  const planned = site?.machines ?? [];
  const client = new AdminClient(profile, io.signal);
  if (flags.snapshot !== undefined) await access(flags.snapshot);
  await using backup = await downloadBackup(io, flags);
  const places = parseAddresses(
    (given.length > 0 ? given : planned.map(({ name, address }) => hostOf(address ?? name))).join(","),
  );
  const [first = { name: "" }] = planned;
  const secret = (await site?.tokenOf(first.name))?.secret ?? "";
  await sendCa(io, client, places, ({ key, proof }) => proof === firstProof(secret, key));
  // The records of a snapshot have machines that are gone, so names do not tell who has joined.
  if (flags.snapshot !== undefined) await restoreSnapshot(io, client, first.name, flags.snapshot);
  await backup?.restore(client, first.name);
  const pending = new Set(planned);
  await until(io, async () => {
    const { answers, tried, silent } = await search(io, client, places);
    const unanswered = silent.length === 0 ? "" : `; no answer from ${silent.join(", ")}`;
    const late = await relocate(io, client, answers).catch((error: unknown) =>
      isTransient(error) ? formatErrorChain(error) : Promise.reject(error),
    );
    if (late !== undefined) return late + unanswered;
    const { machines } = await client.cluster();
    // A machine that does not answer holds up no other one.
    for (const machine of pending) {
      const isThere = (one: Greeted) => machines.some(({ name, key }) => name === machine.name && key === one.key);
      const waiting = answers.find(({ name }) => name === machine.name);
      if (!answers.some(isThere)) {
        if (waiting === undefined || site === undefined) continue;
        await admit(io, client, site, machine, waiting);
      }
      await untilReady(io, client, machine.name);
      say(io, `${machine.name} is a ${machine.role}`);
      pending.delete(machine);
    }
    if (pending.size === 0) return undefined;
    return `${[...pending].map(({ name }) => name).join(", ")} not found at ${tried.join(", ")}${unanswered}`;
  });
  await client.addAliases();
  const names = (site ?? client).machines.map(({ name }) => name).join(", ");
  io.out(`The cluster ${profile.known.name} runs, with ${names}. osctl status shows them.\n`);
  await backup?.follow(client);
}

/** Makes a member of one machine that is starting at one of these places. The first machine of a new cluster gets the CA. */
export async function joinMachine(
  io: Io,
  client: AdminClient,
  site: Site,
  machine: SiteMachine,
  places: readonly Address[],
): Promise<void> {
  const secret = (await site.tokenOf(machine.name))?.secret ?? "";
  await sendCa(io, client, places, ({ key, proof }) => proof === firstProof(secret, key));
  await until(io, async () => {
    // With a token of osctl cluster add, it joins by itself, also where this computer cannot reach it.
    if ((await client.cluster()).machines.some(({ name }) => name === machine.name)) return undefined;
    const answers = await Promise.all(
      places.map((place) => greet(client.profile, place, io.signal).catch(ignoreUnreachable)),
    );
    const waiting = answers.find((one) => one?.name === machine.name);
    if (waiting === undefined) return `${machine.name} does not answer at ${places.map(formatAddress).join(", ")}`;
    await admit(io, client, site, machine, waiting);
    return undefined;
  });
  await untilReady(io, client, machine.name);
  await client.addAliases();
}

/** Greets the machines at the given addresses, and those that are not among them at those that they had before. */
async function search(io: Io, client: AdminClient, places: readonly Address[]) {
  const greetings = new Map<string, Greeted | undefined>();
  const greetAll = (all: readonly Address[]) =>
    Promise.all(
      all
        .filter((place) => !greetings.has(formatAddress(place)))
        .map(async (place) => {
          greetings.set(formatAddress(place), undefined);
          greetings.set(formatAddress(place), await greet(client.profile, place, io.signal).catch(ignoreUnreachable));
        }),
    );
  const answers = () => [...greetings.values()].filter((one) => one !== undefined);
  await greetAll(places);
  const missing = client.machines.filter(({ key }) => !answers().some((one) => one.key === key));
  const { endpoints = [] } = client.profile.known;
  const given = endpoints
    .filter((one) => missing.some(({ key }) => key === one.key))
    .map(({ host, port }) => ({ host, port }));
  await greetAll([...given, ...missing.flatMap(({ address }) => address ?? [])]);
  const tried = [...greetings.keys()];
  return { answers: answers(), tried, silent: tried.filter((place) => greetings.get(place) === undefined) };
}

/** Sends the CA with its key to the machine that proves to be the first one, unless that has been done. */
export async function sendCa(
  io: Io,
  client: AdminClient,
  places: readonly Address[],
  isFirst: (machine: { key: string; proof?: string | undefined }) => boolean,
): Promise<void> {
  const { profile } = client;
  if (!existsSync(caKeyFile(profile))) return;
  const key = await readFile(caKeyFile(profile), "utf8");
  const certificate = profile.known.caBundle[0]?.certificate ?? "";
  const name = identityOf(new X509Certificate(profile.certificate))?.name ?? "";
  // The one of osctl cluster create may have expired.
  await profile.update({}, signAdmin({ certificate, key }, profile.key, name));
  await until(io, async () => {
    const answers = await Promise.all(places.map((place) => greet(profile, place, io.signal).catch(ignoreUnreachable)));
    const found = answers.find(
      (one) => one !== undefined && (isSignedBy(one.chain, profile.known.caBundle) || isFirst(one)),
    );
    const impostor = answers.find((one) => one?.proof !== undefined);
    if (found === undefined && impostor !== undefined) {
      throw new Error(
        `${formatAddress(impostor.server)} could not prove that it is the cluster's first machine. Either it booted with a different file, or the connection is being intercepted. Nothing was sent to it. Check its address and its boot file.`,
      );
    }
    if (found === undefined) return `the first machine does not answer at ${places.map(formatAddress).join(", ")}`;
    if (found.name !== undefined)
      await found.connection.call("bootstrap", { certificate, key, name, nowMs: Date.now() });
    await profile.update({ servers: [found.server] });
    say(io, `${found.name ?? formatAddress(found.server)} has the CA`);
    return undefined;
  });
  await until(io, async () => {
    const info = await client.cluster().catch(() => undefined);
    return info?.machines.some(({ address }) => address !== undefined) === true
      ? undefined
      : "the first machine is starting etcd";
  });
  await rm(caKeyFile(profile));
}

/** Has the cluster accept the token of a machine that waits, and waits until the machine has joined. */
async function admit(
  io: Io,
  client: AdminClient,
  site: Site,
  { name, role }: SiteMachine,
  waiting: Greeted,
): Promise<void> {
  const token = await site.tokenOf(name);
  const remedy = `run osctl cluster replace ${name} to create a new token`;
  if (token === undefined) throw new Error(`the token of ${name} is not in ${site.directory}: ${remedy}`);
  await until(io, async () => {
    const { machines, caBundle } = await client.cluster();
    if (machines.some(({ key }) => key === waiting.key)) return undefined;
    // The rotation of a compromised CA has revoked this token, and it must not become valid again.
    if (![...caBundle.trusted, ...caBundle.links.map(({ from }) => from)].some(({ id }) => id === token.ca))
      throw new Error(`the token of ${name} was issued by an earlier CA: ${remedy}`);
    await client.server().call("token", { id: token.id, hash: hashOf(token.secret), role, name, forMs: TOKEN_MS });
    await waiting.connection.call("hint", { servers: client.profile.known.servers.map(formatAddress).join(",") });
    const { problem } = await waiting.connection.call("hello", {});
    return `${name} is requesting its certificate${problem === undefined ? "" : ` (last error: ${problem})`}`;
  });
  // This computer may not reach the address that the machine reports.
  await client.profile.update({
    endpoints: withGiven(client.profile.known, [{ ...waiting.server, key: waiting.key }]),
  });
}
