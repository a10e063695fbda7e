import type { Parts } from "@keelson/service-records";
import { NoKeyError } from "@keelson/service-records/schemas";
import { parseCertificate } from "../traffic/certificates/certificate.ts";
import { certificateContents } from "../traffic/core/certificates.ts";
import type { ProxySyncOptions } from "./proxy-sync.ts";

/** Returns the function that decrypts the keys of this machine's proxy. Until a new key is granted, the previous one stays in use. */
export function proxyKeyReader({ view, contents }: Pick<Parts, "view" | "contents">): ProxySyncOptions["keys"] {
  /** By host; the key of the proxies has the empty name. */
  const known = new Map<string, { readonly content: string; readonly pem: string }>();
  let epoch = 0;
  const refresh = async (name: string, content: string) => {
    if (known.get(name)?.content === content) return;
    try {
      known.set(name, { content, pem: parseCertificate((await contents.read(content)).toString()).pem });
    } catch (error) {
      if (!(error instanceof NoKeyError) && !known.has(name)) throw error;
    }
  };
  return async (isIngress) => {
    const record = view.single("proxy-keys");
    const wanted = isIngress ? certificateContents(view) : new Map<string, string>();
    if (record !== undefined) await refresh("", record.active);
    for (const [host, content] of wanted) await refresh(host, content);
    for (const name of known.keys()) if (name !== "" && !wanted.has(name)) known.delete(name);
    const own = known.get("");
    if (record === undefined || own === undefined)
      throw new NoKeyError("no server has granted the key of the proxies (see: fleetctl secret list)");
    if (own.content === record.active) epoch = record.epoch;
    const certificates = [...wanted.keys()].flatMap((host) => (known.has(host) ? [[host, known.get(host)?.pem]] : []));
    return {
      epoch,
      own: own.pem,
      trusted: record.keys.map(({ certificate }) => certificate).join(""),
      certificates: Object.fromEntries(certificates),
    };
  };
}
