export { publicPart, TrustAgent, type TrustDeps, type TrustStore } from "./agent.ts";
export { CERTIFICATE_PATH, HttpsAsker } from "./asker.ts";
export type { KeyPair } from "./certificates/issue.ts";
export { hashOf, keyIdOf, newPrivateKey, newSecret } from "./certificates/keys.ts";
export { decodeRecovery, encodeRecovery } from "./certificates/recovery.ts";
export { authorityCertificate, bareCertificate, nameOf } from "./certificates/statements.ts";
export { type Chain, foreign, isSignedBy, post } from "./connection.ts";
export type { Answer } from "./core/answer.ts";
export type { Authorities, Authority } from "./core/authority.ts";
export { advanceWithout, finishChange, waitsFor } from "./core/change.ts";
export {
  abortReplacement,
  addToken,
  noteRecoveryFile,
  type Order,
  replaceAuthority,
  whileNotRevoked,
} from "./core/commands.ts";
export { type DoorOrder, moveDoor, phaseOf, TRIAL_MS } from "./core/door.ts";
export { TrustError, type TrustErrorCode } from "./core/errors.ts";
export type { Identity } from "./core/etcd-rights.ts";
export { checkName, isKeyId, type KeyId, shortId } from "./core/ids.ts";
export { newMemory } from "./core/machine/memory.ts";
export type { Machine, Memory } from "./core/machine/model.ts";
export { liveKeys, machinesNamed, revokedKeys, usableTokens } from "./core/members.ts";
export type { Change, Door } from "./core/records.ts";
export { planRemoval, type Removal, type RemovalTarget } from "./core/removal.ts";
export { type Action, type Caller, isMachineRole, isRole, ROLES, type Role, whyForbidden } from "./core/roles.ts";
export {
  type Address,
  FIRST_TOKEN,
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
export { firstProof, found, proofOfFirst } from "./founding.ts";
export { type CertificateCall, handleCertificate, identityAtIssue, REQUEST_BYTES_MAX } from "./handler.ts";
export { identityOf } from "./identity.ts";
export { type PlainClient, PlainDoor } from "./plain-door.ts";
export type { Question } from "./ports.ts";
export { CertificateSigner } from "./signer.ts";
