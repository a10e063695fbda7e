import { existsSync, globSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { relative, resolve } from "node:path";
import { ROOT } from "./lib.ts";

/** The name of a test file chooses its tier: `x.test.ts`, `x.slow.test.ts` or `x.long.test.ts`. */
export type Tier = "quick" | "slow" | "long";

/** One run of vitest. */
export interface Suite {
  readonly title: string;
  /** Paths relative to the repository. */
  readonly files: readonly string[];
  /** Options of vitest. */
  readonly options: readonly string[];
}

/** The arguments name nothing that can be tested. */
export class UsageError extends Error {}

const CORES = Math.min(Math.max(availableParallelism(), 2), 8);

/** With these options of vitest, Node loads the sources itself, as it does for the programs. That takes a quarter less CPU time. */
export const NATIVE = ["--experimental.viteModuleRunner=false", "--experimental.nodeLoader=false"];

/** Options of vitest for unit tests alone. */
export const UNIT_OPTIONS = ["--project=unit", `--maxWorkers=${CORES}`, ...NATIVE];

/** Files that need the whole host: they boot emulated VMs, or must lose no request with the timeouts that users get. */
const ALONE = /[/-]vms\.|\/(?:named-cluster|services-promises|web-demo)\./;

export const isUnitTest = (file: string): boolean => /^(?:[^/]+\/[^/]+\/src|scripts)\//.test(file);

export const tierOf = (file: string): Tier => (/\.(slow|long)\.test\.ts$/.exec(file)?.[1] as Tier) ?? "quick";

/** The test of `npm run test:vms`. */
export const VMS_FILE = "e2e/scenarios/vms.slow.test.ts";

const readTest = (file: string): string => readFileSync(resolve(ROOT, file), "utf8");

/** Reports whether the slow tier runs a file. It also repeats the simulations that have only a few seeds in the quick tier. */
export function isInSlowTier(file: string): boolean {
  if (tierOf(file) === "quick") return readTest(file).includes("fewerIfQuick(");
  return tierOf(file) === "slow";
}

/** Returns all test files of the repository. */
export function testFiles(): string[] {
  return globSync(["{packages,apps}/*/{src,test}/**/*.test.ts", "{e2e/scenarios,scripts}/**/*.test.ts"], {
    cwd: ROOT,
  }).toSorted();
}

/** Returns the test files at a path. Those of a folder are the quick and slow ones, unless it has only long ones. */
export function filesAt(path: string): string[] {
  const inside = relative(ROOT, resolve(ROOT, path));
  // A file may be named without its tier.
  const withoutTier = (file: string) => file.replace(/\.(?:slow|long)(?=\.test\.ts$)/, "");
  const isNamed = existsSync(resolve(ROOT, path))
    ? (file: string) => file === inside || file.startsWith(`${inside}/`)
    : (file: string) => withoutTier(file) === inside;
  const files = testFiles().filter(isNamed);
  if (files.length === 0) throw new UsageError(`no tests at ${path}`);
  const short = files.filter((file) => tierOf(file) !== "long");
  return short.length > 0 ? short : files;
}

/** Reports whether a file runs with the {@link NATIVE} options. Only Vite's loader can replace modules. */
const isNative = (file: string): boolean =>
  tierOf(file) === "quick" && !/\bvi\.(?:mock|doMock|resetModules)\(/.test(readTest(file));

/** Returns the runs for some files. Those that need the whole host come last. */
export function suitesOf(files: readonly string[], options: readonly string[] = []): Suite[] {
  const {
    native = [],
    vite = [],
    alone = [],
  } = Object.groupBy(new Set(files), (file) => {
    if (isUnitTest(file)) return "native";
    if (tierOf(file) === "long" || ALONE.test(file)) return "alone";
    return isNative(file) ? "native" : "vite";
  });
  // More workers than cores, because many tests of programs wait for leases and elections. vitest starts the unit tests last, so they fill the gaps at the end.
  const workers = `--maxWorkers=${CORES + 1}`;
  return [
    { title: "quick tests", files: native, options: [workers, ...NATIVE] },
    { title: "tests of programs", files: vite, options: [workers, "--isolate"] },
    { title: "tests that need the whole host", files: alone, options: ["--maxWorkers=1"] },
  ]
    .filter((suite) => suite.files.length > 0)
    .map((suite) => ({ ...suite, options: [...suite.options, ...options] }));
}
