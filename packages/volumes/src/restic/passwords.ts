import { createHmac } from "node:crypto";

/** Returns the password of a repository. It reveals neither the backup key nor the password of any other repository. */
export function derivePassword(backupKey: string, repository: string): string {
  return createHmac("sha256", backupKey).update(repository).digest("hex");
}

/** Returns the name of the repository for the cluster's own state. It depends on the key, so several clusters can share a location. */
export function nameStateRepository(backupKey: string): string {
  // The name is public. No repository has spaces in its name, so it is not the start of a password.
  return `cluster-${derivePassword(backupKey, "name of the cluster").slice(0, 8)}`;
}
