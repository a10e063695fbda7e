import { readFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { run } from "@keelson/host/command";
import { condaProgram, scaled, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FACTS_DIRECTORY } from "../src/build-info.ts";
import { readDefinition } from "../src/definition.ts";
import { ensureImage } from "../src/ensure.ts";
import { whyNotBuild } from "../src/host.ts";
import { isKernel, parseLock } from "../src/lock.ts";
import { readManifest } from "../src/manifest.ts";
import { SBOM_FILE } from "../src/sbom.ts";

const REPOSITORY = resolve(import.meta.dirname, "../../..");
const [syft, trivy] = [await condaProgram("syft"), await condaProgram("trivy")];
const problem = whyNotBuild() ?? [syft, trivy].find((each) => !each.ok)?.reason;
if (problem !== undefined) process.stdout.write(`skipped: scanners of the SBOM: ${problem}\n`);

/** Packages, and the source packages by which Debian's advisories name them. */
const SOURCES = {
  libssl3t64: "openssl",
  libc6: "glibc",
  "busybox-static": "busybox",
  "grub-efi-amd64-signed": "grub2",
  "shim-signed": "shim",
};

describe.skipIf(problem !== undefined)("the SBOM of the image", { timeout: scaled(600_000) }, () => {
  const parts = new AsyncDisposableStack();
  let [sbom, kernel, node] = ["", "", ""];
  let packages: string[];

  /** Runs a scanner without a network. */
  async function scan<T>(found: typeof syft, name: string, ...args: string[]): Promise<T> {
    const env = {
      HOME: parts.use(await tempDir(name)).path,
      PATH: process.env["PATH"],
      SYFT_CHECK_FOR_APP_UPDATE: "false",
    };
    const { stdout } = await run(["unshare", "--net", join(found.ok ? found.bin : "", name), ...args], {
      env,
      timeoutMs: 300_000,
      maxOutputBytes: 64 << 20,
    });
    return JSON.parse(stdout) as T;
  }

  beforeAll(async () => {
    const { directory } = parts.use(await ensureImage({ repository: REPOSITORY }));
    sbom = join(directory, "rootfs", FACTS_DIRECTORY, SBOM_FILE);
    const lock = parseLock(await readFile(join(dirname(sbom), "packages.json"), "utf8"), "packages.json");
    const { drop } = await readDefinition(join(REPOSITORY, "image"));
    packages = Object.entries(lock.packages)
      .filter(([name]) => !drop.includes(name))
      .map(([name, { version }]) => `${name} ${version}`);
    kernel = Object.keys(lock.packages).find(isKernel) ?? "";
    node = (await readManifest(directory)).node.slice(1);
    process.stdout.write(`the image has files of ${packages.length} Debian packages\n`);
  }, scaled(900_000));
  afterAll(() => parts.disposeAsync());

  it("is read by syft", async () => {
    type Artifact = { name: string; version: string; type: string; purl: string; cpes: { cpe: string }[] };
    const { artifacts, distro } = await scan<{ artifacts: Artifact[]; distro: unknown }>(
      syft,
      "syft",
      "convert",
      sbom,
      "-o",
      "syft-json",
    );
    expect(distro).toMatchObject({ id: "debian", versionID: expect.stringMatching(/^\d+\.\d+$/) as string });
    expect(artifacts.filter(({ type }) => type === "deb").map(({ name, version }) => `${name} ${version}`)).toEqual(
      expect.arrayContaining(packages),
    );
    const sources = Object.fromEntries(
      artifacts.map(({ name, purl }) => [name, /^pkg:deb\/debian\/.*upstream=([^%]+)/.exec(purl)?.[1]]),
    );
    expect(sources).toMatchObject({ ...SOURCES, [kernel]: "linux" });
    expect(artifacts.flatMap(({ cpes }) => cpes.map(({ cpe }) => cpe))).toContain(
      `cpe:2.3:a:nodejs:node.js:${node}:*:*:*:*:*:*:*`,
    );
    expect(artifacts).toContainEqual(expect.objectContaining({ name: "classic-level", type: "npm" }));
  });

  it("is read by trivy", async () => {
    type Result = { Type?: string; Packages?: { Name: string; Version: string; SrcName?: string }[] };
    const { Results } = await scan<{ Results: Result[] }>(
      trivy,
      "trivy",
      "sbom",
      "--quiet",
      "--scanners=license",
      "--list-all-pkgs",
      "--format=json",
      sbom,
    );
    const of = (type: string) => Results.flatMap(({ Type, Packages = [] }) => (Type === type ? Packages : []));
    expect(of("debian").map(({ Name, Version }) => `${Name} ${Version}`)).toEqual(expect.arrayContaining(packages));
    expect(Object.fromEntries(of("debian").map(({ Name, SrcName }) => [Name, SrcName]))).toMatchObject({
      ...SOURCES,
      [kernel]: "linux",
    });
    expect(of("bitnami")).toMatchObject([{ Name: "node", Version: node }]);
    expect(of("node-pkg").map(({ Name }) => Name)).toContain("classic-level");
  });
});
