// The promises of the manual that the judge checks.

const PROMISES = {
  "host-access": "only a deploy lets a refused visitor through a host and path",
  "returning-access": "a service that gets a path back admits nobody whom it has refused there",
  "port-access": "only a deploy opens a port",
  "exact-access": "after a deploy, exactly the visitors that its file admits get through",
  "kept-is-named": "a rollback names the restrictions that it keeps",
  "host-answered": "a host or path stays with its service if the one that was to take it fails",
  "port-stays": "a rollback or a revert closes no port that both versions have",
  "one-owner": "each host name, path and port has one owner",
  "rollback-target": "a rollback returns to the last successful state that differs",
  "rollback-hosts": "a rollback or a restore keeps today's host names",
  "replica-count": "a service keeps the number of replicas that the user has asked for",
  "stays-stopped": "a service is stopped from a stop until the next start, restart or deploy",
  fallback: "a service whose new code fails returns to the last code that has run",
  "code-fits-data": "code starts only on data that it fits, unless the user confirms it",
  "start-order": "a command replaces a service only after those that it needs",
  "job-once": "only a deploy, a start or a new secret runs a job again that has succeeded",
  "abandoned-job": "the job of a release that was rolled back does not run again",
  "command-once": "a one-off command runs at most once",
  "secret-delivered": "all replicas get a new secret, or secret ls names their service",
  "backup-protected": "the backup from before the first failed deploy stays until new code has run",
  "backup-stored": "each backup is where its list says",
  "storage-bounded": "the storage for backups levels off",
  recoverable: "a recovery reaches the time that the status has shown",
  "two-minutes": "with a log, that time is at most two minutes old, unless a condition says otherwise",
  "secret-fits-data": "data comes back with the secret of its own moment, or the plan names that secret",
  "any-second": "with a log, a restore returns to the wanted moment",
  "data-kept": "acknowledged data is kept",
  "one-writer": "a volume has one writer",
  effect: "a command that reports success has had its effect",
  accepted: "a plain command for a settled project is accepted",
  succeeds: "a sound command succeeds in a healthy cluster",
  "refusal-harmless": "a refused command changes nothing",
  ends: "every command ends",
  "no-error": "no part of the cluster throws an unexpected error",
} as const;
export type PromiseName = keyof typeof PROMISES;

export class BrokenPromise extends Error {
  readonly promise: PromiseName;

  constructor(promise: PromiseName, evidence: string, options?: ErrorOptions) {
    super(`${promise} (${PROMISES[promise]}): ${evidence}`, options);
    this.promise = promise;
  }
}

/** @throws BrokenPromise unless the condition holds */
export function demand(condition: boolean, promise: PromiseName, evidence: string): asserts condition {
  if (!condition) throw new BrokenPromise(promise, evidence);
}
