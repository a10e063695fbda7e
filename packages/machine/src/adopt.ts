import type { Adoption } from "@keelson/desk/calls";
import { ETCD_PORT } from "@keelson/desk/places";
import { EtcdClient } from "@keelson/etcd-client";
import { ApiError } from "@keelson/fleet";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import {
  CertificateSigner,
  checkName,
  FIRST_TOKEN,
  formatToken,
  hashOf,
  isKeyId,
  newMemory,
  newSecret,
  parseToken,
  TrustDirectory,
} from "@keelson/trust";
import { isJsonObject } from "@keelson/types";
import type { Member } from "./core/member.ts";
import { Layout, PEER_PORT } from "./layout.ts";
import { Services, textOf } from "./services.ts";

/** The machine that is adopted. */
export interface Adoptee {
  readonly trustDirectory: string;
  readonly name: string;
  /** Its address. */
  readonly host: string;
  /** Its client of the cluster's etcd. */
  readonly etcd: EtcdClient;
}

/**
 * Prepares a machine of an open cluster to join the closed one, when fleetd has started again. The request comes without TLS, so it has no secret: the machine makes its own
 * token, and answers with its hash. Repeated, it answers the same. @throws ApiError
 */
export async function adopt(machine: Adoptee, request: unknown): Promise<Adoption & { readonly isChanged: boolean }> {
  const { authority, isFirst } = isJsonObject(request) ? request : {};
  if (!isKeyId(authority)) throw new ApiError(400, "the request needs the id of an authority");
  const layout = new Layout(machine.trustDirectory);
  const directory = new TrustDirectory(layout.trust);
  const saved = await directory.load();
  const before = await textOf(layout.ownToken).then((text) => (text === undefined ? undefined : parseToken(text)));
  if (saved !== undefined && (before === undefined || (saved.role !== undefined && before.authority !== authority))) {
    throw new ApiError(409, `${saved.name} belongs to another closed cluster`);
  }
  const members = await machine.etcd.cluster.memberList();
  const member =
    saved?.role === undefined
      ? await ownMember(machine.host, members)
      : saved.role === "voter"
        ? saved.name
        : undefined;
  const door = { version: 1, phase: "adopting" } as const;
  const memory = saved ?? { ...newMemory(new CertificateSigner().newKey(), checkName(member ?? machine.name)), door };
  const mustBeFirst = isFirst === true && member !== undefined;
  const isSame =
    before?.authority === authority && (saved?.role !== undefined || (before.id === FIRST_TOKEN) === mustBeFirst);
  const token = isSame
    ? before
    : { ...newSecret(), ...(mustBeFirst ? { id: FIRST_TOKEN } : {}), authority, servers: [] };
  const isChanged = !isSame || saved === undefined;
  if (isChanged) {
    await makeDirectories(layout.trust, 0o700);
    await replaceFile(layout.ownToken, `${formatToken(token)}\n`, { mode: 0o600 });
    const services = await Services.open(layout, memory.id);
    if (member !== undefined) await services.setStart({ kind: "adopted", initialCluster: "", hasVote: true });
    // Last: with this file the machine is one of a closed cluster.
    await directory.save(memory);
  }
  const made = { id: token.id, hash: hashOf(token.secret) };
  return {
    name: memory.name,
    key: memory.id,
    hasMember: member !== undefined,
    members: members.map(({ name }) => name),
    token: made,
    isChanged,
  };
}

/** Returns the name of the cluster's member on this machine, if there is one. @throws ApiError */
async function ownMember(host: string, members: readonly Member[]): Promise<string | undefined> {
  const endpoints = ["127.0.0.1", host].map((one) => `http://${one}:${ETCD_PORT}`);
  await using local = new EtcdClient({ endpoints });
  const { memberId } = await Promise.any(endpoints.map((url) => local.cluster.status(url))).catch(() => ({
    memberId: 0n,
  }));
  const own = members.find(({ id }) => id === memberId);
  if (own === undefined) return undefined;
  if (!own.peerUrls.every((url) => url.startsWith("http:") && url.endsWith(`:${PEER_PORT}`))) {
    throw new ApiError(
      409,
      `the etcd member ${own.name} has certificates of its own, or another port than ${PEER_PORT} for peers`,
    );
  }
  return own.name;
}
