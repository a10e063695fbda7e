import { readFileSync } from "node:fs";
import { TlsClient } from "@keelson/tls";
import { UpdateConfigError } from "@keelson/update";

/** Files with certificates and key for the etcd cluster with the reboot lock. The client reads them again when they are renewed. */
export interface LockTls {
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
}

/** Checks the files for TLS with etcd. Empty paths are not set. @throws UpdateConfigError when they cannot be used */
export function tlsOf(caFile: string, certFile: string, keyFile: string): LockTls | undefined {
  if ((certFile === "") !== (keyFile === "")) {
    throw new UpdateConfigError("lock.etcd_certfile and lock.etcd_keyfile go together");
  }
  if (caFile === "" && certFile === "") return undefined;
  for (const [name, path] of Object.entries({ cafile: caFile, certfile: certFile, keyfile: keyFile })) {
    if (path !== "") checkReadable(path, `lock.etcd_${name}`);
  }
  const tls = { ...(caFile === "" ? {} : { caFile }), ...(certFile === "" ? {} : { certFile, keyFile }) };
  try {
    new TlsClient(tls);
  } catch (cause) {
    throw new UpdateConfigError("the files of lock.etcd_cafile, _certfile and _keyfile cannot be used", {}, { cause });
  }
  return tls;
}

function checkReadable(path: string, name: string): void {
  try {
    readFileSync(path);
  } catch (cause) {
    throw new UpdateConfigError(`${name}: cannot read ${path}`, { path }, { cause });
  }
}
