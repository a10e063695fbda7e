import { InstallError } from "../core/errors.ts";

/** The installer supports neither a mirror nor encryption in a configuration yet. */
export function readBootDevice(_ignition: string): { mirror: readonly string[] | undefined; isEncrypted: boolean } {
  return { mirror: undefined, isEncrypted: false };
}

export function ensureRecoveryKey(path: string): Promise<string> {
  return Promise.reject(new InstallError(`the installer cannot use ${path} yet`));
}
