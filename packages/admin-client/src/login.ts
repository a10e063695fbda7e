import { X509Certificate } from "node:crypto";
import { isMissing } from "@keelson/host/optional";
import {
  type Address,
  type Answer,
  CertificateSigner,
  formatAddress,
  HttpsCertificateClient,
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
import { ignoreUnreachable, isTransient } from "./connection.ts";
import { AdminError } from "./errors.ts";
import { greet } from "./greet.ts";
import type { Environment } from "./places.ts";
import { Profile } from "./profile.ts";
import { serverAddresses, withGiven } from "./routes.ts";

const CONNECT_MS = 5_000;

type Granted = Extract<Answer, { kind: "certificate" }>;

/** Gets a new certificate for the profile's key, which is the proof: the old certificate may have expired. @throws AdminError */
export async function renew(
  profile: Profile,
  signal: AbortSignal,
  servers: readonly Address[] = serverAddresses(profile.known),
): Promise<void> {
  const { caBundle: trusted, revoked, machines } = profile.known;
  const serverKeys = machines.filter(({ role }) => role === "server").map(({ key }) => key);
  const state = { name: "", key: profile.key, revoked, own: { certificate: profile.certificate } };
  const answer = await ask(servers, { trusted, token: undefined, state }, signal, serverKeys);
  await profile.update({ caBundle: answer.caBundle.trusted }, answer.issued.certificate);
}

/** Makes a key, has it admitted by a token, and writes the profile. @throws AdminError */
export async function logInByToken(env: Environment, token: Token, signal: AbortSignal): Promise<Profile> {
  const profile = await redeemToken(env, token, signal);
  await profile.create();
  return profile;
}

/** Makes a key, and has it admitted by a token. The profile is not written. @throws AdminError */
export async function redeemToken(env: Environment, token: Token, signal: AbortSignal): Promise<Profile> {
  const key = newPrivateKey();
  const answer = await ask(token.servers, { trusted: [], token, state: { name: "", key, revoked: [] } }, signal);
  const { caBundle, revoked, servers, issued } = answer;
  const name = nameOf(caBundle.trusted[0]?.certificate ?? "");
  const endpoints = withGiven({}, token.servers);
  const known = { name, caBundle: caBundle.trusted, revoked, machines: [], servers, endpoints };
  const directory = await freeDirectory(env, name, keyIdOf(key), token.ca);
  return new Profile(directory, { key, certificate: issued.certificate }, known);
}

/**
 * Makes a key, signs for it with the CA of the recovery file, and writes the profile. That works without a quorum, too; the cluster admits the key
 * when it has one. Without addresses, those of an earlier profile count. @throws AdminError
 */
export async function logInByRecovery(
  env: Environment,
  ca: KeyPair,
  options: { readonly user: string; readonly servers: readonly Address[] },
  signal: AbortSignal,
): Promise<Profile> {
  const [key, name, id] = [newPrivateKey(), nameOf(ca.certificate), keyIdOf(ca.key)];
  const own = { key, certificate: signAdmin(ca, key, options.user) };
  const earlier = (await Profile.open({ ...env, KEELSON_PROFILE: name, KEELSON_CREDENTIAL: "" }).catch(ignoreUnusable))
    ?.known;
  const servers = options.servers.length > 0 ? options.servers : earlier === undefined ? [] : serverAddresses(earlier);
  if (servers.length === 0) throw new AdminError("name the address of a server with --server");
  const caBundle = [{ id, certificate: ca.certificate }];
  const answers = await Promise.all(servers.map((server) => greet(own, server, signal).catch(ignoreUnreachable)));
  const machines = answers.flatMap((one) => {
    if (one === undefined || !isSignedBy(one.chain, caBundle)) return [];
    const who = identityOf(one.chain[0].x509);
    return who?.role === "server" ? [{ ...who, address: one.server }] : [];
  });
  if (machines.length === 0) {
    throw new AdminError(
      `no server with the CA of this file answers at ${servers.map(formatAddress).join(", ")}; if it was rotated, use the newer file`,
    );
  }
  const known = {
    name,
    caBundle,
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
  // The earlier profile stays if the cluster has another CA by now.
  const answer = await ask(
    servers,
    { trusted: caBundle, token: undefined, state: { name: "", key, revoked: [], own } },
    signal,
  ).catch((cause: unknown) => {
    if (isTransient(cause)) return undefined;
    if (!(cause instanceof AdminError && cause.message.includes("is unknown to the cluster"))) throw cause;
    const remedy = "use the newer file; an admin writes it with osctl trust recovery";
    throw new AdminError(`the CA of this file was rotated: ${remedy}`, cause.status);
  });
  await profile.create();
  if (answer !== undefined) await profile.update({ caBundle: answer.caBundle.trusted }, answer.issued.certificate);
  return profile;
}

/** A profile that is missing or damaged is what a login repairs. */
function ignoreUnusable(error: unknown): undefined {
  if (!(error instanceof AdminError) && !isMissing(error)) throw error;
}

/** Returns the directory for a new profile. Another cluster of the same name keeps its own. */
async function freeDirectory(env: Environment, name: string, key: string, ca: string): Promise<string> {
  const other = await Profile.open({ ...env, KEELSON_PROFILE: name, KEELSON_CREDENTIAL: "" }).catch(ignoreUnusable);
  const isOther = other !== undefined && !other.known.caBundle.some(({ id }) => id === ca);
  return Profile.directoryOf(env, isOther ? `${name}-${key.replace(/[\W_]/g, "").slice(0, 4)}` : name);
}

/** Returns the certificate of an admin, signed with the CA's key. The cluster admits its key when it is renewed. */
export function signAdmin(ca: KeyPair, key: string, name: string): string {
  const id = keyIdOf(new X509Certificate(ca.certificate).publicKey);
  return new CertificateSigner().issue({ id, ...ca }, key, { name, role: "admin", hosts: [], nowMs: Date.now() })
    .certificate;
}

async function ask(
  servers: readonly Address[],
  question: Omit<Question, "server">,
  signal: AbortSignal,
  serverKeys: readonly string[] = [],
): Promise<Granted> {
  const certificateClient = new HttpsCertificateClient({ isUser: true, serverKeys, connectMs: CONNECT_MS });
  const problems = new Set<string>();
  for (const server of servers) {
    const answer = await certificateClient
      .ask({ ...question, server }, signal)
      .catch((error: unknown) => ({ kind: "silent" as const, message: formatErrorChain(error) }));
    if (answer.kind === "certificate") return answer;
    if (answer.kind === "refused") throw new AdminError(answer.message, 403);
    problems.add(answer.message);
  }
  throw new AdminError(`no certificate: ${[...problems].join("; ") || "no address of a server is known"}`, 503);
}
