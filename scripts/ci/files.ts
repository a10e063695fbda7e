// The slow tests that CI runs: one for each promise of the README, and those of the packages that have changed.

/** The slow files that guard a promise. docs/internals/testing.md lists the promises, and the quick files for the others. */
export const PROMISE_FILES: readonly string[] = [
  "apps/crid/test/kubelet.slow.test.ts",
  "apps/rkt/test/as-podman.slow.test.ts",
  "e2e/scenarios/console.slow.test.ts",
  "e2e/scenarios/docker-differences.slow.test.ts",
  "e2e/scenarios/documented-commands.slow.test.ts",
  "e2e/scenarios/one-server.slow.test.ts",
  "e2e/scenarios/pack.slow.test.ts",
  "e2e/scenarios/services-promises.slow.test.ts",
  "e2e/scenarios/web-demo.slow.test.ts",
  "packages/etcd/test/interop.slow.test.ts",
  "packages/update/test/fleet.slow.test.ts",
];

/** Returns the folder of the package or app that contains a file, such as `packages/raft`. */
const findPackage = (file: string): string | undefined => /^(?:packages|apps)\/[^/]+(?=\/)/.exec(file)?.[0];

/**
 * Chooses among the files of the slow tier. A changed test file affects only itself, and any other change in a package
 * affects all tests of that package.
 */
export function chooseFiles(slowFiles: readonly string[], changes: readonly string[]): string[] {
  const changedPackages = new Set(changes.filter((file) => !file.endsWith(".test.ts")).map(findPackage));
  const isAffected = (file: string) => {
    const folder = findPackage(file);
    if (folder === undefined) return false;
    return changedPackages.has(folder) || changes.includes(file);
  };
  return slowFiles.filter((file) => PROMISE_FILES.includes(file) || isAffected(file));
}
