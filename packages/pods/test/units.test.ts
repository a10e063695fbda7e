// What a unit keeps between its pods, and how it notices that its pod is out of date. On plain directories, without containers.
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { StoreLayout } from "@keelson/images/internal";
import { tempDir } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { formatPlan, type PodPlan } from "../src/core/plan.ts";
import { parseRunArguments } from "../src/core/run-arguments.ts";
import { digest, planOf, testImageConfig, UUID } from "../src/core/testing.ts";
import { adoptVolumes } from "../src/service/new-volumes.ts";
import { PodStore } from "../src/service/pod-store.ts";
import { imageInputs, readInputs, unitFiles } from "../src/service/unit-inputs.ts";
import { guardCoveredVolumes, listUnitVolumes } from "../src/service/unit-volumes.ts";

const IMAGE = { run: { volumes: ["/data", "/empty"] } };

describe("volumes of a unit's pod that rkt 0.1.0 prepared", () => {
  async function upgrade(root: string): Promise<{ pods: PodStore; plan: PodPlan; old: string }> {
    const pods = new PodStore(root);
    await pods.open();
    const before = planOf(["one"], IMAGE);
    const volumes = before.volumes.map((volume) => {
      const { isFromImage: _, ...rest } = volume as typeof volume & { isFromImage?: boolean };
      return rest;
    });
    const old = pods.path("run", UUID);
    for (const name of ["one-data", "one-empty"]) await mkdir(join(old, "volumes", name), { recursive: true });
    await writeFile(join(old, "volumes/one-data/table"), "rows");
    await writeFile(join(old, "plan.json"), formatPlan({ ...before, volumes }));
    await pods.moveName("db", UUID);
    return { pods, old, plan: planOf(["one"], { ...IMAGE, volumeDirectory: pods.unitVolumes("db") }) };
  }

  it("move to the unit, and the old pod can still use them", async () => {
    await using work = await tempDir("units");
    const { pods, plan, old } = await upgrade(work.path);
    await adoptVolumes(pods, "db", plan);
    await adoptVolumes(pods, "db", plan); // as after a crash
    expect(await readdir(pods.unitVolumes("db"))).toEqual(["%2Fdata"]);
    expect(await readFile(join(pods.unitVolumes("db"), "%2Fdata/table"), "utf8")).toBe("rows");
    expect(await readFile(join(old, "volumes/one-data/table"), "utf8")).toBe("rows");
  });

  it("outlive the unit's last pod, unless they are scratch space", async () => {
    await using work = await tempDir("units");
    const { pods, plan } = await upgrade(work.path);
    await adoptVolumes(pods, "db", plan);
    await mkdir(join(pods.unitVolumes("db"), "%2Fvar%2Fcache%2Fnginx"));
    await pods.releaseName("db", UUID.replace("0", "1"));
    expect(await readdir(pods.unitVolumes("db"))).toHaveLength(2);
    await pods.releaseName("db", UUID);
    expect(await readdir(pods.unitVolumes("db"))).toEqual(["%2Fdata"]);
  });

  it("count as existing, unlike the guard of a volume inside a named one", async () => {
    await using work = await tempDir("units");
    const { pods } = await upgrade(work.path);
    await guardCoveredVolumes(pods, "db", ["/srv/rows"]);
    expect(await listUnitVolumes(pods, "db")).toEqual(["%2Fdata", "%2Fempty"]);
    const create = () => mkdir(join(pods.unitVolumes("db"), "%2Fsrv%2Frows"), { recursive: true });
    await expect(create()).rejects.toThrow("EEXIST");
    await guardCoveredVolumes(pods, "db", []);
    await create();
    expect(await listUnitVolumes(pods, "db")).toContain("%2Fsrv%2Frows");
  });
});

describe("the files that a unit's pod is prepared from", () => {
  const check = async (path: string) => (await run(["b2sum", "--check", "--status", path], { check: false })).exitCode;

  it("match b2sum until one changes, whatever their names are", async () => {
    await using work = await tempDir("units");
    const [net, env] = [join(work.path, "net.d"), join(work.path, "a \\b\nc.env")];
    await mkdir(net);
    await writeFile(join(net, "10-default.conflist"), "{}");
    await writeFile(join(net, "README"), "");
    await writeFile(env, "A=1");
    const { request } = parseRunArguments([`--set-env-file=${env}`, "one"]);
    const inputs = await readInputs(request, [net, join(work.path, "none")]);
    expect(inputs.directories).toEqual([`1 ${net}`, `0 ${join(work.path, "none")}`]);
    const list = join(work.path, "inputs");
    await writeFile(list, unitFiles([], inputs, []).find(({ path }) => path === "inputs")?.content ?? "");
    expect(await check(list)).toBe(0);
    await writeFile(env, "A=2");
    expect(await check(list)).toBe(1);
  });

  it.each(["docker://registry.example/web:1", "web:1"])(
    "include the records of the names of %s, and never match when a name was moved meanwhile",
    async (requested) => {
      await using work = await tempDir("units");
      const layout = new StoreLayout(work.path);
      await layout.prepare();
      const names = ["localhost/web:1", "registry.example/web:1"];
      for (const name of names) await writeFile(layout.name(name), JSON.stringify({ id: digest(1) }));
      const { request } = parseRunArguments([requested]);
      const image = { id: digest(1), names, config: testImageConfig(), layers: [] };
      const list = join(work.path, "inputs");
      const write = async (id: string) =>
        await writeFile(list, `${(await imageInputs(work.path, request, [{ ...image, id }])).join("\n")}\n`);
      await write(digest(1));
      expect(await check(list)).toBe(0);
      await writeFile(layout.name("localhost/web:1"), JSON.stringify({ id: digest(2) }));
      expect(await check(list)).toBe(1);
      await write(digest(1));
      expect(await check(list)).toBe(1);
    },
  );
});
