import { hash, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { ifMissing } from "@keelson/host/optional";
import { BootStateError } from "./core/errors.ts";

const VARIABLES = "sys/firmware/efi/efivars";
const SECURITY_DATABASE = "d719b2cb-3d3a-4596-a3bc-dad00e67656f";
/** A DigestInfo with SHA-256, in hex. In an Authenticode signature it holds the hash of the program. */
const DIGEST = /060960864801650304020105000420(.{64})/g;

/** Checks boot loaders, by file name, against the firmware's lists of trusted and revoked signers. @throws BootStateError if it would refuse one */
export async function checkSecureBoot(loaders: ReadonlyMap<string, Buffer>, root: string): Promise<void> {
  // A variable begins with four bytes of attributes.
  const read = async (name: string) =>
    (await readFile(join(root, VARIABLES, name)).catch(ifMissing(Buffer.alloc(0)))).subarray(4);
  if ((await read("SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c"))[0] !== 1) return;
  const [db, dbx] = [await read(`db-${SECURITY_DATABASE}`), await read(`dbx-${SECURITY_DATABASE}`)];
  for (const [name, program] of loaders) {
    const signatures = findSignatures(program);
    // Older firmware lacks Microsoft's CA of 2023. GRUB's CA is built into shim.
    if (name.startsWith("BOOT") && !isIssuedBy(signatures, db))
      throw new BootStateError("the firmware does not trust the CA of the new shim: update its Secure Boot keys");
    if (isRevoked(signatures, dbx))
      throw new BootStateError(`the firmware's dbx revokes the new ${name}: publish a version with newer boot loaders`);
  }
}

/** The fifth data directory of a PE32+ file has the offset of its signatures. */
function findSignatures(program: Buffer): Buffer {
  const start = program.toString("latin1", 0, 2) === "MZ" ? program.readUInt32LE(program.readUInt32LE(0x3c) + 168) : 0;
  return start === 0 ? Buffer.alloc(0) : program.subarray(start);
}

function isIssuedBy(signatures: Buffer, list: Buffer): boolean {
  const cas = certificatesIn(list);
  return certificatesIn(signatures).some((signer) => cas.some((ca) => signer.checkIssued(ca)));
}

/** dbx lists hashes of programs, certificates, and hashes of the signed part of certificates. */
function isRevoked(signatures: Buffer, dbx: Buffer): boolean {
  const digests = [...signatures.toString("hex").matchAll(DIGEST)].map(([, digest = ""]) => Buffer.from(digest, "hex"));
  const signers = certificatesIn(signatures).flatMap(({ raw }) => [
    raw,
    hash("sha256", raw.subarray(4, 8 + raw.readUInt16BE(6)), "buffer"),
  ]);
  return isIssuedBy(signatures, dbx) || [...digests, ...signers].some((entry) => dbx.includes(entry));
}

/** Finds the certificates in signature lists or in PKCS #7, each of which begins with two sequences and its version. */
function certificatesIn(data: Buffer): X509Certificate[] {
  const starts = [...data.toString("hex").matchAll(/3082....3082....a003020102/g)]
    .map(({ index }) => index / 2)
    .filter(Number.isInteger);
  return starts.map((at) => new X509Certificate(data.subarray(at, at + 4 + data.readUInt16BE(at + 2))));
}
