import type { Repo } from "@keelson/ostree";
import * as z from "zod";
import { FLAVOR_NAMES } from "./flavor.ts";
import { readTexts } from "./read-commit.ts";

/** Directory of the image with the files that say what it was built from, without the first slash. */
export const FACTS_DIRECTORY = "usr/share/keelson";
export const BUILD_INFO_FILE = "build.json";

const BuildInfo = z.object({
  flavor: z.enum(FLAVOR_NAMES).default("vm"),
  /** Version of Node, such as v26.1.0. */
  node: z.string(),
  /** Lines of `packages.txt` and `drop.txt`. */
  packages: z.array(z.string()).readonly(),
  drop: z.array(z.string()).readonly(),
  /** Value of `--kernel-arguments`. */
  kernelArguments: z.string().optional(),
  /** SHA-256 of the source archive. Absent for a build from a clone. */
  source: z
    .string()
    .regex(/^[0-9a-f]{64}$/)
    .optional(),
});
/** The inputs of a version that its other files do not tell. */
export type BuildInfo = z.output<typeof BuildInfo>;

/** Returns a file of a commit's {@link FACTS_DIRECTORY}. */
export async function readFact(repo: Repo, commit: string, file: string): Promise<string | undefined> {
  return (await readTexts(repo, commit, FACTS_DIRECTORY, (name) => name === file)).get(file);
}

/** Returns undefined for versions before 0.4.0. */
export async function buildInfoOf(repo: Repo, commit: string): Promise<BuildInfo | undefined> {
  const text = await readFact(repo, commit, BUILD_INFO_FILE);
  return text === undefined ? undefined : BuildInfo.parse(JSON.parse(text));
}
