export type { KeyPair } from "@keelson/tls/internal";
export { publicPart, TrustAgent, type TrustDeps, type TrustStore } from "./agent.ts";
export { bootstrap, firstProof, proofOfFirst } from "./bootstrap.ts";
export { CERTIFICATE_PATH, HttpsCertificateClient } from "./certificate-client.ts";
export { hashOf, keyIdOf, newPrivateKey, newSecret } from "./certificates/keys.ts";
export { decodeRecovery, encodeRecovery } from "./certificates/recovery.ts";
export { bareCertificate, caCertificate, nameOf } from "./certificates/statements.ts";
export { type Chain, foreign, isSignedBy, post } from "./connection.ts";
export type { Answer } from "./core/answer.ts";
export type { Ca, CaBundle } from "./core/ca.ts";
export {
  abortRotation,
  addToken,
  noteRecoveryFile,
  type Order,
  rotateCa,
  whileNotRevoked,
} from "./core/commands.ts";
export { TrustError, type TrustErrorCode } from "./core/errors.ts";
export { type Identity, MIRROR_PREFIX } from "./core/etcd-rights.ts";
export { checkName, isKeyId, type KeyId, shortId } from "./core/ids.ts";
export type { Machine, State } from "./core/machine/model.ts";
export { bootstrapped, newState } from "./core/machine/state.ts";
export { liveKeys, machinesNamed, revokedKeys, usableTokens } from "./core/members.ts";
export type { Rotation, TlsMode } from "./core/records.ts";
export { formatReleased, fromReleased, parseReleased, toReleased } from "./core/released.ts";
export { planRemoval, type Removal, type RemovalTarget } from "./core/removal.ts";
export { type Action, type Caller, isMachineRole, isRole, ROLES, type Role, whyForbidden } from "./core/roles.ts";
export { advanceWithout, finishRotation, waitsFor } from "./core/rotation.ts";
export { changeTlsMode, phaseOf, type TlsModeRequest, TRIAL_MS } from "./core/tls-mode.ts";
export {
  type Address,
  FIRST_TOKEN,
  findToken,
  formatAddress,
  formatToken,
  parseAddresses,
  parseToken,
  type Token,
  TRUST_PORT,
} from "./core/token.ts";
export { TRUST_PREFIX, type TrustView, viewOf } from "./core/view.ts";
export { filesOf, publishFiles, TRUST_DIRECTORY, TrustDirectory } from "./directory.ts";
export { FILES } from "./files.ts";
export { type CertificateCall, handleCertificate, identityAtIssue, REQUEST_BYTES_MAX } from "./handler.ts";
export { identityOf } from "./identity.ts";
export { type PlainClient, PlaintextPolicy } from "./plaintext-policy.ts";
export type { Question } from "./ports.ts";
export { CertificateSigner } from "./signer.ts";
