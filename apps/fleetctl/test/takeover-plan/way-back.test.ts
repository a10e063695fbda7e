import { chmod, copyFile, mkdir, readdir, symlink } from "node:fs/promises";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { checkReturningGuards } from "../../src/takeover/access.ts";
import { THIS_MACHINE } from "../../src/takeover/computer.ts";
import { checkProjectFiles } from "../../src/takeover/deployed-settings.ts";
import { Findings } from "../../src/takeover/findings.ts";
import type { DockerContainer } from "../../src/takeover/inventory.ts";
import { checkOwnFiles, checkPathsOfCluster, isOfProject, planCopy } from "../../src/takeover/return-plan.ts";
import { checkSentFiles } from "../../src/takeover/sent-files.ts";
import { checkInternalNetworks, checkVolumeNames } from "../../src/takeover/stale-containers.ts";
import { containerOf, mountOf, NETWORK } from "../../src/takeover/testing.ts";
import { createProject, describeSituation, isLinux, root, server, write } from "./fixture.ts";

describe.skipIf(!isLinux)("the plan on the way back", () => {
  beforeEach(createProject);

  it.for<[string, string[], number]>([
    ["/var/lib/rkt/volumes/shop_data", [], 1],
    ["/var/lib/rkt/volumes", [], 1],
    ["/disk/keelson-volumes/shop_data/photos", [], 1],
    ["/var/lib/rkt/volumes/shop_data", ["shop-web-1:paths"], 0],
    ["/srv/media", [], 0],
  ])("for a container that mounts %s, and the consent %j, finds %i problems", ([source, forgetData, count]) => {
    const link = "/var/lib/rkt/volumes/shop_data";
    const copies = [
      { name: "shop_data", from: "/disk/keelson-volumes/shop_data", to: "/docker/shop_data", isFile: false, link },
      { name: "/srv/media", from: "/srv/media", to: "/srv/media", isFile: false },
    ];
    const findings = new Findings();
    checkPathsOfCluster(
      describeSituation({ mounts: [mountOf(source, "/source")] }, [], { forgetData }),
      copies,
      findings,
    );
    expect(findings.problems).toHaveLength(count);
  });

  it("refuses the way back if Docker would read another Compose file, or a copy would change its input", async () => {
    await write("compose.yaml", "name: shop\ninclude: [db.yaml]\nservices: {web: {image: web}}");
    await write("db.yaml", "services: {db: {image: db}}");
    for (const name of ["compose.yaml", ".env", "db.yaml"]) await write(`old/${name}`, "new");
    for (const name of ["compose.yaml", ".env", "db.yaml", "compose.override.yaml"]) await write(`copy/${name}`, "old");
    const situation = describeSituation({ directory: `${root}/old`, files: [`${root}/old/compose.yaml`] }, []);
    const findings = new Findings();
    await checkProjectFiles(
      situation,
      [{ name: ".", from: `${root}/copy`, to: `${root}/old`, isFile: false }],
      findings,
    );
    expect(findings.problems.map((text) => /from (\S+)/.exec(text)?.[1])).toEqual([
      `${root}/compose.yaml`,
      `${root}/copy/.env`,
      `${root}/copy/compose.override.yaml`,
      `${root}/copy/db.yaml`,
    ]);
  });

  it("refuses the way back if only Docker still has an .env, which may turn a profile on", async () => {
    await copyFile(`${root}/compose.yaml`, `${root}/docker/compose.yaml`);
    await write("docker/.env", "COMPOSE_PROFILES=admin");
    const situation = describeSituation({ directory: `${root}/docker`, files: [`${root}/docker/compose.yaml`] }, []);
    const findings = new Findings();
    await checkProjectFiles(situation, [], findings);
    expect(findings.problems).toEqual([expect.stringContaining("docker/.env on the server differs")]);
  });

  it.for([
    ["{}", "shop_data", true],
    ["{}", "shop_store", false],
    ["{name: renamed}", "shop_data", false],
    ["{external: true}", "data", true],
  ] as const)("tells whether the volume %s is the container's %s: %s", async ([definition, name, isSame]) => {
    const services = 'services: {web: {image: web, volumes: ["data:/data/"]}}';
    await write("compose.yaml", `name: shop\n${services}\nvolumes: {data: ${definition}}`);
    const findings = new Findings();
    checkVolumeNames(describeSituation({ mounts: [mountOf(name, "/data")] }, []), findings);
    expect(findings.problems).toHaveLength(isSame ? 0 : 1);
  });

  it.for(["link", "empty", "missing"])("refuses to go back from the %s path of an unmounted disk", async (name) => {
    await symlink(`${root}/disk/db`, `${root}/link`);
    await mkdir(`${root}/empty`);
    const pair = { name: "shop_db", ofDocker: `${root}/docker/db`, ofKeelson: `${root}/${name}` };
    server.address = "old.example.com";
    const findings = new Findings();
    await planCopy(describeSituation({}, [], { forgetData: [pair.ofKeelson] }), pair, findings);
    expect(findings.problems).toEqual([]);
    await planCopy(describeSituation({}, []), pair, findings);
    expect(findings.problems).toEqual([expect.stringContaining("is missing or empty")]);
  });

  it.for([
    ["{default: {internal: true}}", false, 1],
    ["{default: {internal: true}}", true, 0],
    ["{}", true, 1],
    ["{other: {name: shop_default, internal: true}, default: {name: unused}}", false, 1],
    ["{default: {name: shop_default, external: true}}", true, 0],
  ] as const)("compares the networks %s with Docker's (internal: %s)", async ([networks, isInternal, count]) => {
    await write("compose.yaml", `name: shop\nservices: {web: {image: web}}\nnetworks: ${networks}`);
    const findings = new Findings();
    checkInternalNetworks(describeSituation({ attachments: [{ ...NETWORK, isInternal }] }, []), findings);
    expect(findings.problems).toHaveLength(count);
  });

  it("refuses the way back if Docker's container could not read a file that deploys have sent", async () => {
    const check = async (user: string) => {
      const mounts = [mountOf(`${root}/uploads`, "/conf", { isWritable: false })];
      const situation = describeSituation({ mounts, process: { User: user } }, [{ target: "/conf", kind: "sent" }]);
      const findings = new Findings();
      await checkSentFiles(situation, findings);
      return findings.problems;
    };
    await chmod(`${root}/uploads`, 0o755);
    await chmod(`${root}/uploads/photo`, 0o644);
    await symlink("photo", `${root}/uploads/inner`);
    expect(await check("54321")).toEqual([]);
    await chmod(`${root}/uploads/photo`, 0o600);
    expect(await check("root")).toEqual([]);
    expect(await check("54321")).toEqual([expect.stringContaining(`may not be able to read ${root}/uploads/photo`)]);
    await symlink("../site.conf", `${root}/uploads/outer`);
    expect(await check("")).toEqual([expect.stringContaining("could not follow the link ./outer")]);
  });

  it("copies nothing back to a directory that both servers mount", async () => {
    server.address = "old.example.com";
    await write("other/photo", "data");
    const planFrom = (name: string) => {
      const pair = { name: `${root}/uploads`, ofDocker: `${root}/uploads`, ofKeelson: `${root}/${name}` };
      return planCopy(describeSituation({}, []), pair, new Findings());
    };
    expect(await planFrom("uploads")).toBeUndefined();
    expect(await planFrom("other")).toMatchObject({ from: `${root}/other` });
    expect(await readdir(`${root}/uploads`)).toEqual(["photo"]);
  });

  it("refuses a volume that is a mount point, before the services are destroyed", async () => {
    vi.spyOn(THIS_MACHINE, "run").mockResolvedValueOnce("/var/lib/rkt/volumes/shop_db\0directory\u00001\0");
    const pair = { name: "shop_db", ofDocker: `${root}/docker/db`, ofKeelson: "/var/lib/rkt/volumes/shop_db" };
    const findings = new Findings();
    await planCopy(describeSituation({}, []), pair, findings);
    expect(findings.problems).toEqual([expect.stringContaining("shop_db is a mount point")]);
  });

  it("refuses to replace a directory that has not come from Docker, unless it has the same files", async () => {
    const pair = { name: `${root}/uploads`, ofDocker: `${root}/uploads`, ofKeelson: `${root}/copy` };
    const listProblems = async (copied: readonly string[], changed: readonly string[] = []) => {
      const findings = new Findings();
      await checkOwnFiles({ ...describeSituation({}, []), copied, changed }, pair, findings);
      return findings.problems;
    };
    await write("copy/photo", "data");
    expect(await listProblems([])).toEqual([]);
    await write("uploads/dump", "written by a job");
    expect(await listProblems([])).toEqual([expect.stringContaining("has other files that may be newer")]);
    expect(await listProblems([pair.ofKeelson])).toEqual([]);
    expect(await listProblems([pair.ofKeelson], [pair.ofDocker])).toHaveLength(1);
  });

  it("asks before it replaces a volume that is external, or that another project uses", async () => {
    const pair = { name: "media", ofDocker: `${root}/docker/db`, ofKeelson: `${root}/uploads` };
    const countProblems = async (definition: string, others: DockerContainer[]) => {
      await write("compose.yaml", `name: shop\nservices: {web: {image: web}}\nvolumes: {media: ${definition}}`);
      const situation = describeSituation({}, [], { docker: { containers: [], others, volumes: new Map() } });
      const findings = new Findings();
      await checkOwnFiles({ ...situation, copied: [], changed: [] }, pair, findings);
      return findings.problems.length;
    };
    const library = containerOf("library", { mounts: [mountOf("media", "/media", { source: pair.ofDocker })] });
    expect(await countProblems("{name: media}", [])).toBe(0);
    expect(await countProblems("{name: media}", [library])).toBe(1);
    expect(await countProblems("{external: true}", [])).toBe(1);
  });

  it("counts a path of this machine among the data that another server needs", async () => {
    await write("compose.yaml", "name: shop\nservices: {dump: {image: web, volumes: [/srv/dumps:/dumps]}}");
    const isNeeded = (path: string) => isOfProject({ ...describeSituation({}, []), takenOver: [] }, path);
    expect(isNeeded("/srv/dumps")).toBe(false);
    server.address = "root@old.example";
    expect(["/srv/dumps", "/srv/other"].map(isNeeded)).toEqual([true, false]);
  });

  it("refuses the way back if only x-fleet serves or protects a service, until the user consents", async () => {
    await write(
      "compose.yaml",
      "name: shop\nservices: {web: {image: web, x-fleet: {Host: a.example, AllowIP: 192.0.2.0/24}}, dump: {image: web, x-fleet: {Schedule: daily}}}",
    );
    const findings = new Findings();
    checkReturningGuards(describeSituation({}, [], { forgetData: ["shop:access"] }), findings);
    expect(findings.problems).toEqual([]);
    checkReturningGuards(describeSituation({}, []), findings);
    expect(findings.problems).toEqual([
      expect.stringContaining("Host and AllowIP would no longer apply to web"),
      expect.stringContaining("Schedule would no longer apply to dump"),
    ]);
  });
});
