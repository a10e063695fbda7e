import type { KeyObject } from "node:crypto";
import type { Certificate } from "./certificate.ts";
import { type DerElement, elementsOf, oidText, TAG } from "./der.ts";

const RSA_PSS = "1.2.840.113549.1.1.10";
const MGF1 = "1.2.840.113549.1.1.8";
/** Signature algorithms that Go accepts, with the type of their keys: those with SHA-2, and Ed25519. */
const ALGORITHMS: Readonly<Record<string, string>> = {
  "1.2.840.113549.1.1.11": "rsa",
  "1.2.840.113549.1.1.12": "rsa",
  "1.2.840.113549.1.1.13": "rsa",
  [RSA_PSS]: "rsa",
  "1.2.840.10045.4.3.2": "ec",
  "1.2.840.10045.4.3.3": "ec",
  "1.2.840.10045.4.3.4": "ec",
  "1.3.101.112": "ed25519",
};
/** Algorithms with a broken hash, by the name that Go gives them. */
const INSECURE: Readonly<Record<string, string>> = {
  "1.2.840.113549.1.1.2": "MD2-RSA",
  "1.2.840.113549.1.1.4": "MD5-RSA",
  "1.2.840.113549.1.1.5": "SHA1-RSA",
  "1.2.840.10045.4.1": "ECDSA-SHA1",
};
/** Hash functions of RSASSA-PSS, with their length, which is also that of the salt. */
const PSS_HASHES: Readonly<Record<string, number>> = {
  "2.16.840.1.101.3.4.2.1": 32,
  "2.16.840.1.101.3.4.2.2": 48,
  "2.16.840.1.101.3.4.2.3": 64,
};
const CURVES: ReadonlySet<string | undefined> = new Set(["secp224r1", "prime256v1", "secp384r1", "secp521r1"]);
const RSA_BITS_MIN = 1024;
/** Larger keys would let a stranger occupy the processor. */
const RSA_BITS_MAX = 8192;

/** Returns why a certificate's key cannot be used, or undefined (Go: crypto/tls and crypto/rsa). */
export function keyProblem({ x509 }: Certificate): string | undefined {
  const key = keyOf(x509);
  const type = key?.asymmetricKeyType;
  const { modulusLength = 0, namedCurve } = key?.asymmetricKeyDetails ?? {};
  if (type === "ed25519" || (type === "ec" && CURVES.has(namedCurve))) return undefined;
  if (type !== "rsa") return "x509: unsupported public key";
  if (modulusLength < RSA_BITS_MIN) return `crypto/rsa: ${modulusLength}-bit keys are insecure`;
  return modulusLength > RSA_BITS_MAX
    ? `tls: certificate contains RSA key larger than ${RSA_BITS_MAX} bits`
    : undefined;
}

/** Returns why `parent` has not signed `child`, or undefined if it has (Go: CheckSignatureFrom). */
export function signatureProblem(child: Certificate, parent: Certificate): string | undefined {
  const { basicConstraints, canSign } = parent.extensions;
  const isCa = basicConstraints === undefined ? parent.version !== 3 : basicConstraints.isCa;
  if (!isCa || canSign === false) {
    return "x509: invalid signature: parent certificate cannot sign this kind of certificate";
  }
  const [id, parameters] = child.signatureAlgorithm;
  const name = id?.tag === TAG.oid ? oidText(id.content) : "";
  if (INSECURE[name] !== undefined) return `x509: cannot verify signature: insecure algorithm ${INSECURE[name]}`;
  const keyType = ALGORITHMS[name];
  if (keyType === undefined || (name === RSA_PSS && !isCommonPss(parameters))) {
    return "x509: cannot verify signature: algorithm unimplemented";
  }
  const key = keyOf(parent.x509);
  if (key === undefined || keyProblem(parent) !== undefined || key.asymmetricKeyType !== keyType) {
    return "x509: cannot verify signature: the key of the CA does not fit";
  }
  return child.x509.verify(key) ? undefined : "x509: invalid signature";
}

/** Node throws for keys of unknown types. */
function keyOf(x509: Certificate["x509"]): KeyObject | undefined {
  try {
    return x509.publicKey;
  } catch {
    return undefined;
  }
}

/** Reports whether RSASSA-PSS has the same hash for message and mask, and a salt of its length, which is all that Go accepts. */
function isCommonPss(parameters: DerElement | undefined): boolean {
  if (parameters?.tag !== TAG.sequence) return false;
  const fields = new Map(elementsOf(parameters.content).map(({ tag, content }) => [tag, elementsOf(content)[0]]));
  const [hash, mask, salt, trailer] = [0xa0, 0xa1, 0xa2, 0xa3].map((tag) => fields.get(tag)?.content);
  if (hash === undefined || mask === undefined || salt === undefined || (trailer !== undefined && trailer[0] !== 1)) {
    return false;
  }
  const hashName = nameIn(hash);
  const maskHash = elementsOf(mask)[1]?.content;
  const isSameHash = nameIn(mask) === MGF1 && maskHash !== undefined && nameIn(maskHash) === hashName;
  return isSameHash && salt.length === 1 && salt[0] === PSS_HASHES[hashName];
}

function nameIn(algorithm: Uint8Array): string {
  return oidText(elementsOf(algorithm)[0]?.content ?? new Uint8Array());
}
