import { readdir } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { convertQuadletFiles, isQuadletFile, readQuadletFiles } from "@keelson/quadlet";
import { runProcess, scaled, upstreamPackage } from "@keelson/testkit";
import { describe, expect, it } from "vitest";

/** A folder with a folder of Quadlet files for each machine or repository. */
const FOLDER = process.env["KEELSON_QUADLET_FILES"];
const podman = await upstreamPackage("podman", "trixie", { hasLibraries: true });
if (!podman.ok) process.stdout.write(`not compared with Debian's Quadlet: ${podman.reason}\n`);

/** Services by the path of their file, and the reasons for the files that were refused. */
interface Outcome {
  readonly services: ReadonlyMap<string, string>;
  readonly reasons: ReadonlyMap<string, string>;
}

async function askQuadlet(directories: readonly string[]): Promise<Outcome> {
  if (!podman.ok) throw new Error(podman.reason);
  const { stdout, stderr } = await runProcess(join(podman.dir, "usr/libexec/podman/quadlet"), ["-dryrun"], {
    env: { ...podman.env, QUADLET_UNIT_DIRS: directories.join(":") },
  });
  const services = stdout.split(/^---/m).flatMap((text): [string, string][] => {
    const [name, path] = [/^(.*)---\n/.exec(text)?.[1], /^SourcePath=(.*)$/m.exec(text)?.[1]];
    return name === undefined || path === undefined ? [] : [[path, basename(name)]];
  });
  const refusals = stderr.matchAll(/(?:converting|error loading) "([^"]+)"[:,] (.*)/g);
  return {
    services: new Map(services),
    reasons: new Map([...refusals].map(([, file = "", text = ""]) => [file, text])),
  };
}

async function askUs(directories: readonly string[]): Promise<Outcome> {
  const files = await readQuadletFiles(directories, { isRecursive: true, onError: () => {} });
  const { services, errors } = convertQuadletFiles(files);
  return {
    services: new Map(services.map(({ source, name }) => [source, name])),
    reasons: new Map(errors.map(({ path, message }) => [path, message])),
  };
}

interface Comparison {
  readonly path: string;
  readonly theirs: string | undefined;
  readonly ours: string | undefined;
  readonly reason: string;
}

/** Compares the results for all files of a folder. A file that another one of its name hides is compared in a search that begins in its directory. */
async function compare(root: string): Promise<Comparison[]> {
  const everything = await readQuadletFiles([root], { isRecursive: true, onError: () => {} });
  const left = new Set(everything.map(({ path }) => path).filter((path) => isQuadletFile(basename(path))));
  const results: Comparison[] = [];
  for (const directory of [root, ...new Set([...left].map(dirname))]) {
    if (directory !== root && ![...left].some((path) => dirname(path) === directory)) continue;
    const directories = [...new Set([directory, root])];
    const [theirs, ours] = [await askQuadlet(directories), await askUs(directories)];
    for (const path of left) {
      if (!ours.services.has(path) && !ours.reasons.has(path)) continue;
      left.delete(path);
      const reason = ours.reasons.get(path) ?? theirs.reasons.get(basename(path)) ?? "";
      results.push({ path, theirs: theirs.services.get(path), ours: ours.services.get(path), reason });
    }
  }
  return results;
}

function report(results: readonly Comparison[]): string {
  const types = Map.groupBy(results, ({ path }) => path.slice(path.lastIndexOf(".")));
  const counts = [...types].map(([type, mine]) => {
    const theirs = mine.filter((each) => each.theirs !== undefined);
    const both = theirs.filter(({ ours }) => ours !== undefined);
    return `${type}: ${mine.length} files, Quadlet accepts ${theirs.length}, rkt ${both.length} of these`;
  });
  const differences = results
    .filter(({ theirs, ours }) => theirs !== ours)
    .map(
      ({ path, theirs, ours, reason }) =>
        `${path}: Quadlet ${theirs ?? "refuses"}, rkt ${ours ?? "refuses"}: ${reason}`,
    );
  return [...counts, ...differences, ""].join("\n");
}

describe.skipIf(!podman.ok)("Quadlet files, compared with Debian's Quadlet", () => {
  it("accepts and refuses the same files, except .build and .kube", async () => {
    const results = await compare(join(import.meta.dirname, "files"));
    const differences = results.filter(({ theirs, ours }) => theirs !== ours).map(({ path }) => basename(path));
    process.stdout.write(report(results));
    expect(differences.toSorted()).toEqual(["built.container", "own.build", "play.kube"]);
    expect(results.filter(({ ours }) => ours === undefined).length).toBeGreaterThan(differences.length);
  });

  it.skipIf(FOLDER === undefined)(
    "accepts at least 95 % of the .container files in KEELSON_QUADLET_FILES",
    async () => {
      const root = resolve(FOLDER ?? "");
      const results: Comparison[] = [];
      for (const entry of await readdir(root, { withFileTypes: true }))
        if (entry.isDirectory()) results.push(...(await compare(join(root, entry.name))));
      process.stdout.write(report(results));
      const accepted = results.filter(({ path, theirs }) => path.endsWith(".container") && theirs !== undefined);
      expect(accepted.length).toBeGreaterThan(0);
      expect(accepted.filter(({ ours }) => ours !== undefined).length / accepted.length).toBeGreaterThanOrEqual(0.95);
    },
    scaled(600_000),
  );
});
