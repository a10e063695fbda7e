import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll } from "vitest";
import { keepEvidenceOfFailures } from "./evidence.ts";
import { ServiceSite } from "./service-site.ts";

/** The servers of a shared cluster. */
export const NAMES = ["m1", "m2", "m3"];

/**
 * Boots three servers before the tests of the current suite, for the stories in e2e/stories to run on in turn. Each
 * story must leave the cluster healthy and without services, unless it is the last one.
 *
 * @param diskSize gives each machine a disk of its own, which a story can fill
 * @returns a function that returns the cluster while the suite runs
 */
export function shareSite(scenario: string, diskSize?: string): () => ServiceSite {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    if (diskSize !== undefined) cluster.containers.diskSize = diskSize;
    await cluster.start(NAMES);
  }, scaled(1_200_000));
  afterAll(() => parts.disposeAsync());
  keepEvidenceOfFailures(scenario, () => cluster.site);
  return () => cluster;
}
