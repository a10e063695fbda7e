import {
  type AdminClient,
  AdminError,
  explainStaleAddress,
  type Greeted,
  greet,
  ignoreUnreachable,
  isSameAddress,
  isTransient,
  isUnknownCall,
  withGiven,
} from "@keelson/admin-client";
import { type Address, formatAddress, identityOf, isSignedBy } from "@keelson/trust";
import type { Io } from "../io.ts";
import { printable } from "../terminal.ts";

/** A machine of the cluster that has proved its key at some address. */
interface Found {
  readonly name: string;
  readonly key: string;
  readonly isServer: boolean;
  readonly greeted: Greeted;
  /** Its own address, at which other machines reach it. */
  readonly address: Address;
  /** Whether none of its interfaces has that address. */
  readonly isForeign: boolean;
}

/**
 * Finds the machines of the cluster by their keys among those that have answered, and tells each where the servers are. Returns what
 * the cluster has not recorded yet. It needs neither a quorum nor an unexpired certificate, and changes nothing on machines that are connected.
 */
export async function relocate(io: Io, client: AdminClient, answers: readonly Greeted[]): Promise<string | undefined> {
  const { profile } = client;
  const found = (await Promise.all(answers.map((one) => identify(io, client, one)))).filter((one) => one !== undefined);
  if (found.length === 0) return undefined;
  const stale = (await Promise.all(found.map((one) => findStale(io, client, one)))).filter((one) => one !== undefined);
  if (stale.length > 0) throw new Error(`${stale.join("\n")}\nThen repeat this command`);
  const machines = profile.known.machines.map((one) => ({
    ...one,
    address: found.find(({ key }) => key === one.key)?.address ?? one.address,
  }));
  const servers = new Map([
    ...machines.flatMap(({ name, role, address }) => (role === "server" && address ? [[name, address] as const] : [])),
    ...found.flatMap(({ name, isServer, address }) => (isServer ? [[name, address] as const] : [])),
  ]);
  const detours = found.filter(({ greeted, address }) => !isSameAddress(greeted.server, address));
  const endpoints = withGiven(
    profile.known,
    detours.map(({ key, greeted }) => ({ ...greeted.server, key })),
  );
  await profile.update({ machines, servers: [...servers.values()], endpoints });
  const request = { servers: [...servers].map(([name, address]) => `${name}=${formatAddress(address)}`) };
  const tellAll = () => Promise.all(found.map(({ greeted }) => greeted.connection.call("relocate", request)));
  await tellAll();
  const { machines: recorded } = await client.cluster();
  const late = found.filter(({ key, address }) =>
    recorded.some((one) => one.key === key && !isSameAddress(one.address, address)),
  );
  if (late.length > 0) return `${late.map(({ name }) => name).join(", ")}: the address is not recorded yet`;
  // A worker may have read the old addresses from etcd meanwhile.
  await tellAll();
  return undefined;
}

/** Returns the remedy if a machine neither has the address that it announces, nor answers there through a translation. */
async function findStale(
  io: Io,
  { profile }: AdminClient,
  { name, key, greeted, address, isForeign }: Found,
): Promise<string | undefined> {
  // An operator who needs a tunnel may be unable to reach an address that works for the other machines.
  const isTunnel = greeted.server.port !== address.port || /^(?:127\.|::1$|localhost$)/.test(greeted.server.host);
  if (!isForeign || isTunnel) return undefined;
  const answer = await greet(profile, address, io.signal).catch(ignoreUnreachable);
  if (answer?.key === key) return undefined;
  return explainStaleAddress(name, address.host);
}

async function identify(io: Io, { profile }: AdminClient, greeted: Greeted): Promise<Found | undefined> {
  const { machines, caBundle, revoked } = profile.known;
  const { key, chain, connection, server } = greeted;
  const who =
    machines.find((one) => one.key === key) ?? (isSignedBy(chain, caBundle) ? identityOf(chain[0].x509) : undefined);
  if (who === undefined || revoked.includes(key)) return undefined;
  try {
    const { address, isForeign = false } = await connection.call("relocate", { servers: [] });
    return address.host === ""
      ? undefined
      : { name: who.name, key, isServer: who.role === "server", greeted, address, isForeign };
  } catch (error) {
    if (isTransient(error) || isUnknownCall(error)) return undefined;
    if (!(error instanceof AdminError)) throw error;
    io.err(`osctl: ${formatAddress(server)}: ${printable(error.message)}\n`);
    return undefined;
  }
}
