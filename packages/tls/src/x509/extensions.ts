import { type DerElement, DerError, elementsOf, oidText, TAG } from "./der.ts";
import { type AlternativeNames, readAlternativeNames } from "./general-name.ts";
import { type NameConstraints, readNameConstraints } from "./name-constraints.ts";

/** Extensions of a certificate that decide whether it is trusted (RFC 5280 section 4.2.1). */
export interface Extensions {
  /** Undefined without the extension. */
  readonly basicConstraints?: { readonly isCa: boolean; readonly maxPathLength: number | undefined };
  /** Whether the key may sign certificates. Undefined if the key usage is not limited. */
  readonly canSign?: boolean;
  /** Object identifiers of the purposes. Undefined if they are not limited. */
  readonly purposes?: readonly string[];
  readonly names?: AlternativeNames;
  readonly constraints?: NameConstraints;
  /** Critical extensions that this code does not understand. Such a certificate must not be used. */
  readonly unknownCritical: readonly string[];
}

/** Critical extensions without an effect here: key identifiers, policies, revocation, access to the CA. Go ignores them, too. */
const IGNORED: ReadonlySet<string> = new Set(["2.5.29.14", "2.5.29.31", "2.5.29.32", "2.5.29.35", "1.3.6.1.5.5.7.1.1"]);
/** The bit keyCertSign in the first byte of KeyUsage. */
const KEY_CERT_SIGN = 0x04;

type Fields = { -readonly [name in keyof Extensions]: Extensions[name] };

/** @throws DerError if an extension is malformed, or occurs twice */
export function readExtensions(list: readonly DerElement[]): Extensions {
  const unknownCritical: string[] = [];
  const found: Fields = { unknownCritical };
  const seen = new Set<string>();
  for (const item of list) {
    const fields = elementsOf(item.content);
    const [id, value] = [fields[0], fields.at(-1)];
    if (id?.tag !== TAG.oid || value?.tag !== TAG.octetString) throw new DerError("x509: malformed extension");
    const name = oidText(id.content);
    if (seen.has(name)) throw new DerError("x509: certificate contains duplicate extensions");
    seen.add(name);
    const isCritical = fields.length > 2 && fields[1]?.content[0] !== 0;
    const isKnown = readExtension(found, name, value.content) || IGNORED.has(name);
    if (isCritical && !isKnown) unknownCritical.push(name);
  }
  return found;
}

/** Returns false for an extension that is not understood completely. */
function readExtension(into: Fields, id: string, value: Uint8Array): boolean {
  const content = elementsOf(value)[0]?.content;
  if (content === undefined) throw new DerError(`x509: the extension ${id} is empty`);
  if (id === "2.5.29.19") {
    const fields = elementsOf(content);
    const length = fields.find(({ tag }) => tag === TAG.integer)?.content;
    into.basicConstraints = {
      isCa: fields[0]?.tag === TAG.boolean && fields[0].content[0] !== 0,
      maxPathLength: length === undefined ? undefined : Number(`0x${Buffer.from(length).toString("hex")}`),
    };
  } else if (id === "2.5.29.15") {
    // The first byte has the number of unused bits. Without any bit, the usage is not limited.
    const bits = content.subarray(1);
    if (bits.some((byte) => byte !== 0)) into.canSign = ((bits[0] as number) & KEY_CERT_SIGN) !== 0;
  } else if (id === "2.5.29.37") {
    into.purposes = elementsOf(content).map((purpose) => oidText(purpose.content));
  } else if (id === "2.5.29.17") {
    into.names = readAlternativeNames(content);
    return Object.values(into.names).some((names: readonly unknown[]) => names.length > 0);
  } else if (id === "2.5.29.30") {
    into.constraints = readNameConstraints(content);
    return into.constraints.isComplete;
  } else return false;
  return true;
}
