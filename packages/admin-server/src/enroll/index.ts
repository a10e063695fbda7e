// What `osctl cluster init`, `osctl join` and `osctl leave` do on their machine. Each can be interrupted and repeated.
import { rm } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { machineAddress } from "@keelson/host/address";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import * as trust from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import { NO_ETCD } from "../etcd-unit.ts";
import { systemctl } from "../system.ts";
import type { LocalMachine } from "./local-machine.ts";
import { checkAddress, checkMigrated, findExistingData, findSourceAddress } from "./preflight.ts";

export { LocalMachine } from "./local-machine.ts";

const CONNECT_MS = 10_000;

/** Options of {@link initCluster} and {@link joinCluster}. */
export interface EnrollOptions {
  /** The machine's name in the cluster. Default: its host name. */
  readonly nodeName?: string;
  /** The address at which other machines reach it. */
  readonly address?: string;
  /** Whether to continue although its etcd has data, which is renamed. */
  readonly force?: boolean;
}

/** Makes the machine the first server of a new cluster, unless it has done so before. */
export async function initCluster(machine: LocalMachine, name: string, options: EnrollOptions): Promise<void> {
  const before = await machine.directory.load();
  if (before?.role !== undefined && !before.isRemoved) {
    if (before.joinedBy !== trust.FIRST_TOKEN) throw alreadyMember(before);
    return await resume(machine, options);
  }
  if (!machine.etcd.isManaged) throw new Error(NO_ETCD);
  const address = options.address ?? machine.fixedAddress ?? machineAddress();
  checkAddress(address);
  const own = trust.newState(new trust.CertificateSigner().newKey(), trust.checkName(options.nodeName ?? machine.name));
  const key = trust.newPrivateKey();
  const ca = { id: trust.keyIdOf(key), key, certificate: trust.caCertificate(trust.checkName(name), key, Date.now()) };
  await preflight(
    machine,
    before,
    options,
    "etcdctl snapshot save backup.db, then osctl cluster init --snapshot backup.db",
  );
  await machine.setAddress(address);
  // Root on a server has all rights. A further key of an admin on this disk would outlive the machine's removal.
  const state = trust.bootstrapped(own, ca, { id: own.id, name: own.name });
  await machine.enroll(state, { ...trust.newSecret(), id: trust.FIRST_TOKEN, ca: ca.id, servers: [] });
}

/**
 * Has the cluster admit the machine, and only then changes its services, so that a wrong token changes nothing.
 *
 * The key is on the disk before the token is sent. If the answer is lost, or the command is interrupted, the next run
 * shows the same key, which the cluster knows by then and accepts without a token.
 */
export async function joinCluster(
  machine: LocalMachine,
  token: trust.Token,
  options: EnrollOptions,
  signal: AbortSignal,
): Promise<void> {
  const before = await machine.directory.load();
  const ask = (state: trust.State) => requestCertificate(machine, state, token, signal);
  if (before?.caBundle !== undefined && !before.isRemoved) {
    const { trusted, links } = before.caBundle;
    const isOwn = [...trusted, ...links.map(({ from }) => from)].some(({ id }) => id === token.ca);
    if (!isOwn && token.id !== before.joinedBy) throw alreadyMember(before);
    // It may have been removed a moment ago, or while it was off.
    if (token.id === before.joinedBy || (await ask(before)).answer.kind === "certificate")
      return await resume(machine, options);
  }
  await preflight(machine, before, options, "etcdctl snapshot save backup.db");
  const { pendingKey } = machine.layout;
  const isWaiting = before !== undefined && before.role === undefined && !before.isRemoved;
  let key = (await readOptional(pendingKey)) ?? (isWaiting ? before.key : trust.newPrivateKey());
  const stateFor = (name: string) => trust.newState({ key, id: trust.keyIdOf(key) }, trust.checkName(name));
  const askWithKey = async () => {
    await replaceFile(pendingKey, key, { mode: 0o600 });
    return await ask(stateFor(options.nodeName ?? machine.name));
  };
  let { answer, server } = await askWithKey();
  if (answer.kind === "refused" && answer.code === "revoked") {
    // The key of an interrupted run was removed from the cluster.
    key = trust.newPrivateKey();
    ({ answer, server } = await askWithKey());
  }
  if (answer.kind === "refused") {
    const remedy =
      answer.code === "name" && !answer.message.includes("machine-id") ? "; --node-name sets another name" : "";
    throw new Error(`${answer.message}${remedy}. Nothing was changed`);
  }
  if (answer.role === "server" && !machine.etcd.isManaged)
    throw new Error(`${NO_ETCD}: install it, and repeat the command`);
  await machine.setAddress(options.address ?? machine.fixedAddress ?? (await findSourceAddress(server)));
  await machine.enroll(stateFor(answer.name), token);
  await rm(pendingKey, { force: true });
}

/** Completes an interrupted command on a machine that has its identity, and takes a corrected address. */
async function resume(machine: LocalMachine, options: EnrollOptions): Promise<void> {
  checkGivenAddress(options);
  if (options.address !== undefined && (await machine.setAddress(options.address)))
    await systemctl("restart", "fleetd");
  await rm(machine.layout.pendingKey, { force: true });
  await machine.start();
}

async function preflight(
  machine: LocalMachine,
  before: trust.State | undefined,
  options: EnrollOptions,
  keep: string,
): Promise<void> {
  checkGivenAddress(options);
  await checkMigrated();
  // The member of a removed machine has only an old copy of its cluster's data. An adopted one still has its own.
  if (options.force === true || (before !== undefined && (before.isRemoved || before.tlsMode === undefined))) return;
  const found = await findExistingData(machine.etcd, machine.fleetd);
  if (found === undefined) return;
  throw new Error(`${found}. Nothing was changed.
To keep the data: ${keep}
To continue without it, add --force. Its directory is renamed, not deleted`);
}

function checkGivenAddress({ address }: EnrollOptions): void {
  if (address === undefined) return;
  checkAddress(address);
  const own = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.filter((one) => !one.internal && !one.scopeid).map((one) => one.address),
  );
  if (own.includes(address)) return;
  throw new Error(
    `this machine has ${own.join(", ")}, but not ${address}. For a translated address, set FLEET_PUBLIC_IP in /etc/keelson/fleet.env`,
  );
}

function alreadyMember({ name, caBundle }: trust.State): Error {
  const cluster = trust.nameOf(caBundle?.trusted[0]?.certificate ?? "");
  return new Error(`${name} belongs to a cluster already (${cluster}); for another one, run osctl leave first`);
}

/** Returns the answer of the first server of a token that can decide. */
async function requestCertificate(machine: LocalMachine, state: trust.State, token: trust.Token, signal: AbortSignal) {
  if (token.servers.length === 0) throw new Error("the token names no server; osctl token prints one that does");
  const client = new trust.HttpsCertificateClient({ connectMs: CONNECT_MS });
  const question = { state, token, trusted: [], machineId: await machine.readMachineId() };
  const problems: string[] = [];
  for (const server of token.servers) {
    try {
      const answer = await client.ask({ ...question, server }, signal);
      if (answer.kind !== "unavailable") return { answer, server };
      problems.push(answer.message);
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof trust.TrustError)) throw error;
      const remedy =
        error.code === "ERR_NO_ANSWER"
          ? `is port ${server.port} open in its firewall?`
          : "is the token of another cluster?";
      problems.push(`${formatErrorChain(error)} (${remedy})`);
    }
  }
  throw new Error(`${problems.join("; ")}. Nothing was changed`);
}
