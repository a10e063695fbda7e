import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { startOurs } from "@keelson/etcd-client/testing/ours";
import { checkRollingRestart } from "@keelson/etcd-client/testing/rolling-restart";
import { type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { writeEmptyImage } from "../harness/empty-image.ts";
import {
  ALL,
  buildExample,
  EACH_ONCE,
  hasRegistry,
  install,
  installTools,
  OURS,
  runExample,
} from "../harness/package-matrix.ts";
import {
  compile,
  link,
  packLibraries,
  readExample,
  succeed,
  unpack,
  writeExample,
} from "../harness/package-project.ts";
import { ROOT } from "../harness/tools.ts";

/** Whether all combinations run, with older versions of Node and TypeScript. Otherwise each package manager and source occurs once. */
const IS_FULL = process.env["KEELSON_E2E"] === "full";

describe("packed libraries", () => {
  let dir: TempDir;
  let packed: ReadonlyMap<string, string>;
  beforeAll(async () => {
    dir = await tempDir("packages");
    packed = await packLibraries();
  });
  afterAll(async () => await dir[Symbol.asyncDispose]());

  it("programs that only wait for etcd continue through a restart of every member", async () => {
    const project = dir.join("waiting");
    await unpack("etcd-client", packed.get("etcd-client") ?? "", project);
    const source = await readFile(join(ROOT, "packages/etcd-client/test/waiting-program.ts"), "utf8");
    await writeFile(join(project, "program.ts"), source.replace("../src/index.ts", "@keelson/etcd-client"));
    await using cluster = await startOurs(3);
    await checkRollingRestart(cluster, join(project, "program.ts"));
  });

  it("fake timers of a test do not stop the server and the client", async () => {
    const project = dir.join("timers");
    await unpack("etcd", packed.get("etcd") ?? "", project);
    const program = `
      const { Etcd } = require("@keelson/etcd");
      const { EtcdClient } = require("@keelson/etcd/client");
      const never = () => ({ unref() {} });
      Object.assign(globalThis, { setTimeout: never, setInterval: never, setImmediate: never, queueMicrotask: never });
      async function main() {
        await using etcd = await Etcd.start({ inMemory: true });
        await using client = new EtcdClient({ endpoints: etcd.clientUrls });
        await client.put("k", "v");
        console.log((await client.get("k")).text);
      }
      main();`;
    await writeFile(join(project, "program.cjs"), program);
    for (const modules of ["--experimental-require-module", "--no-experimental-require-module"]) {
      expect(await succeed([process.execPath, modules, "program.cjs"], project)).toBe("v\n");
    }
  });

  it("the first example of each README runs", async () => {
    const project = dir.join("examples");
    const files = ["repository.mts"];
    await mkdir(project);
    await writeFile(join(project, "repository.mts"), await readExample("."));
    for (const [library, file] of packed) {
      await unpack(library, file, project);
      await writeFile(join(project, `${library}.mts`), await readExample(`packages/${library}`));
      files.push(`${library}.mts`);
    }
    // Some need an etcd or an image, which the environment names.
    await writeEmptyImage(join(project, "image"));
    const program = `
      import { Etcd } from "@keelson/etcd";
      await using etcd = await Etcd.start({ inMemory: true });
      process.env["ENDPOINT"] = etcd.clientUrls[0];
      process.env["IMAGE"] = "image";
      for (const file of ${JSON.stringify(files)}) await import("./" + file);`;
    await writeFile(join(project, "all.mjs"), program);
    expect(await succeed([process.execPath, "all.mjs"], project)).toContain("passed: my service\n");
    await compile(["tsc"], project, files);
  });

  it("an older Node says which version to install", async () => {
    const project = dir.join("old");
    await unpack("unit", packed.get("unit") ?? "", project);
    const versions = 'Object.defineProperty(process, "versions", { value: { ...process.versions, node: "22.9.0" } });';
    const load = 'try { require("@keelson/unit"); } catch (error) { console.log(error.message); }';
    const output = await succeed([process.execPath, "-e", versions + load], project);
    expect(output).toBe("this is Node 22.9.0: install Node 22.12 or newer\n");
  });

  it("two agree on the classes of errors", async () => {
    const project = dir.join("errors");
    for (const library of ["etcd", "etcd-client"]) await unpack(library, packed.get(library) ?? "", project);
    const program = `
      import { EtcdClient } from "@keelson/etcd-client";
      import { CompactedError, EtcdError } from "@keelson/etcd/client";
      const client = new EtcdClient({ endpoints: ["http://127.0.0.1:2379"] });
      client.close(); // Without having connected.
      const error = await client.get("key").catch((error) => error);
      console.log(error.name, error instanceof EtcdError, error instanceof CompactedError);`;
    await writeFile(join(project, "errors.mjs"), program);
    expect(await succeed([process.execPath, "errors.mjs"], project)).toBe("EtcdError true false\n");
  });

  it("a server keeps its data on disk, unless its package was bundled again", async () => {
    const project = dir.join("disk");
    await unpack("etcd", packed.get("etcd") ?? "", project);
    const program = `
      import { Etcd } from "@keelson/etcd";
      import { EtcdClient } from "@keelson/etcd/client";
      async function main() {
        await using etcd = await Etcd.start({ dataDir: "data" });
        await using client = new EtcdClient({ endpoints: etcd.clientUrls });
        const { version = 0 } = (await client.get("starts")) ?? {};
        await client.put("starts", "");
        console.log("start", Number(version) + 1);
      }
      main().catch((error) => console.log(error.message));`;
    await writeFile(join(project, "disk.mts"), program);
    const build = ["esbuild", "disk.mts", "--platform=node", "--target=node22", "--log-level=warning"];
    const outputs: string[] = [];
    for (const format of ["esm", "cjs"]) {
      const file = `disk.${format === "esm" ? "mjs" : "cjs"}`;
      for (const options of [["--bundle", "--external:@keelson/etcd"], ["--bundle"]]) {
        await succeed([...build, `--format=${format}`, `--outfile=${file}`, ...options], project);
        outputs.push(await succeed([process.execPath, file], project));
      }
    }
    const advice = expect.stringContaining("tell your bundler that @keelson/etcd is external");
    expect(outputs).toEqual(["start 1\n", advice, "start 2\n", advice]);
  });

  describe("installed by a package manager", () => {
    let isOffline = false;
    let tools = OURS;
    beforeAll(async () => {
      isOffline = !(await hasRegistry());
      if (!isOffline && IS_FULL) tools = await installTools(dir.join("tools"));
    });

    it.for(IS_FULL ? ALL : EACH_ONCE)("the README's first example runs: %s, %s", async (way, { skip }) => {
      skip(isOffline, "no npm registry is reachable");
      const project = dir.join(way.join(" "));
      await mkdir(project);
      await writeFile(join(project, "package.json"), '{ "name": "project", "private": true, "type": "module" }');
      const files = ["etcd", "etcd-client"].map((library) => packed.get(library) ?? "");
      await install(way, files, project, dir.join("repositories"));
      await writeExample(project);
      await link(".", project, "vitest");
      // All sources install the same files.
      const isFirst = way[1] === "tarball";
      await runExample(project, isFirst ? tools : OURS);
      if (isFirst) await buildExample(project, tools);
    });
  });
});
