import { X509Certificate } from "node:crypto";
import {
  type Address,
  type Answer,
  CertificateSigner,
  formatAddress,
  HttpsAsker,
  identityOf,
  isSignedBy,
  type KeyPair,
  keyIdOf,
  nameOf,
  newPrivateKey,
  type Question,
  type Token,
} from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import { DeskError } from "./errors.ts";
import { greet } from "./greet.ts";
import { isPassing } from "./line.ts";
import type { Environment } from "./places.ts";
import { Profile } from "./profile.ts";
import { serverAddresses, withGiven } from "./routes.ts";

const CONNECT_MS = 5_000;

type Granted = Extract<Answer, { kind: "certificate" }>;

/** Gets a new certificate for the profile's key, which is the proof: the old certificate may have expired. @throws DeskError */
export async function renew(
  profile: Profile,
  signal: AbortSignal,
  servers: readonly Address[] = serverAddresses(profile.known),
): Promise<void> {
  const { authorities: trusted, revoked, machines } = profile.known;
  const voters = machines.filter(({ role }) => role === "voter").map(({ key }) => key);
  const memory = { name: "", key: profile.key, revoked, own: { certificate: profile.certificate } };
  const answer = await ask(servers, { trusted, token: undefined, memory }, signal, voters);
  await profile.update({ authorities: answer.authorities.trusted }, answer.issued.certificate);
}

/** Makes a key, has it admitted by a token, and writes the profile. @throws DeskError */
export async function logInByToken(env: Environment, token: Token, signal: AbortSignal): Promise<Profile> {
  const key = newPrivateKey();
  const answer = await ask(token.servers, { trusted: [], token, memory: { name: "", key, revoked: [] } }, signal);
  const { authorities, revoked, servers, issued } = answer;
  const name = nameOf(authorities.trusted[0]?.certificate ?? "");
  const endpoints = withGiven({}, token.servers);
  const known = { name, authorities: authorities.trusted, revoked, machines: [], servers, endpoints };
  const profile = new Profile(
    await freeDirectory(env, name, keyIdOf(key), token.authority),
    { key, certificate: issued.certificate },
    known,
  );
  await profile.create();
  return profile;
}

/**
 * Makes a key, signs for it with the authority of the recovery file, and writes the profile. That works without a majority, too; the cluster admits the key
 * when it has one. Without addresses, those of an earlier profile count. @throws DeskError
 */
export async function logInByRecovery(
  env: Environment,
  authority: KeyPair,
  options: { readonly user: string; readonly servers: readonly Address[] },
  signal: AbortSignal,
): Promise<Profile> {
  const [key, name, id] = [newPrivateKey(), nameOf(authority.certificate), keyIdOf(authority.key)];
  const own = { key, certificate: signAdmin(authority, key, options.user) };
  const earlier = (await Profile.open({ ...env, KEELSON_PROFILE: name }).catch(() => undefined))?.known;
  const servers = options.servers.length > 0 ? options.servers : earlier === undefined ? [] : serverAddresses(earlier);
  if (servers.length === 0) throw new DeskError("name the address of a voter with --server");
  const authorities = [{ id, certificate: authority.certificate }];
  const answers = await Promise.all(servers.map((server) => greet(own, server, signal).catch(() => undefined)));
  const machines = answers.flatMap((one) => {
    if (one === undefined || !isSignedBy(one.chain, authorities)) return [];
    const who = identityOf(one.chain[0].x509);
    return who?.role === "voter" ? [{ ...who, address: one.server }] : [];
  });
  if (machines.length === 0) {
    throw new DeskError(
      `no voter with the authority of this file answers at ${servers.map(formatAddress).join(", ")}; if it was replaced, use the newer file`,
    );
  }
  const known = {
    name,
    authorities,
    revoked: [],
    machines,
    servers,
    endpoints: withGiven(
      {},
      machines.map(({ key, address }) => ({ ...address, key })),
    ),
    ...(earlier?.site === undefined ? {} : { site: earlier.site }),
  };
  const profile = new Profile(await freeDirectory(env, name, keyIdOf(key), id), own, known);
  // The earlier profile stays if the cluster has another authority by now.
  const answer = await ask(
    servers,
    { trusted: authorities, token: undefined, memory: { name: "", key, revoked: [], own } },
    signal,
  ).catch((cause: unknown) => {
    if (isPassing(cause)) return undefined;
    if (!(cause instanceof DeskError && cause.message.includes("is unknown to the cluster"))) throw cause;
    const remedy = "use the newer file; an admin writes it with osctl trust recovery";
    throw new DeskError(`the CA of this file was rotated: ${remedy}`, cause.status);
  });
  await profile.create();
  if (answer !== undefined)
    await profile.update({ authorities: answer.authorities.trusted }, answer.issued.certificate);
  return profile;
}

/** Returns the directory for a new profile. Another cluster of the same name keeps its own. */
async function freeDirectory(env: Environment, name: string, key: string, authority: string): Promise<string> {
  const other = await Profile.open({ ...env, KEELSON_PROFILE: name }).catch(() => undefined);
  const isOther = other !== undefined && !other.known.authorities.some(({ id }) => id === authority);
  return Profile.directoryOf(env, isOther ? `${name}-${key.replace(/[\W_]/g, "").slice(0, 4)}` : name);
}

/** Returns the certificate of an admin, signed with the authority's key. The cluster admits its key when it is renewed. */
export function signAdmin(authority: KeyPair, key: string, name: string): string {
  const id = keyIdOf(new X509Certificate(authority.certificate).publicKey);
  return new CertificateSigner().issue({ id, ...authority }, key, { name, role: "admin", hosts: [], nowMs: Date.now() })
    .certificate;
}

async function ask(
  servers: readonly Address[],
  question: Omit<Question, "server">,
  signal: AbortSignal,
  voters: readonly string[] = [],
): Promise<Granted> {
  const asker = new HttpsAsker({ isUser: true, voters, connectMs: CONNECT_MS });
  const problems = new Set<string>();
  for (const server of servers) {
    const answer = await asker
      .ask({ ...question, server }, signal)
      .catch((error: unknown) => ({ kind: "silent" as const, message: formatErrorChain(error) }));
    if (answer.kind === "certificate") return answer;
    if (answer.kind === "refused") throw new DeskError(answer.message, 403);
    problems.add(answer.message);
  }
  throw new DeskError(`no certificate: ${[...problems].join("; ") || "no address of a voter is known"}`, 503);
}
