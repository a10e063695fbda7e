import { chmod, mkdir, mkdtempDisposable, readdir, realpath, symlink, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { readProject } from "@keelson/deploy";
import { tempDir } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { checkHostNetwork, checkReturningGuards } from "../../src/takeover/access.ts";
import { Computer, THIS_MACHINE } from "../../src/takeover/computer.ts";
import { listTargets } from "../../src/takeover/deployed-layers.ts";
import { checkProjectFiles } from "../../src/takeover/deployed-settings.ts";
import { listClosedPorts, listRetargetedPorts } from "../../src/takeover/file-ports.ts";
import { Findings } from "../../src/takeover/findings.ts";
import { checkOwnHostNames } from "../../src/takeover/identity.ts";
import type { Process } from "../../src/takeover/inspected.ts";
import type { DockerContainer } from "../../src/takeover/inventory.ts";
import { listLayerFiles } from "../../src/takeover/loose-files.ts";
import { listOriginPaths } from "../../src/takeover/origin.ts";
import { checkOtherProjects } from "../../src/takeover/other-projects.ts";
import { checkLooseFiles, planTakeover, requireContainers } from "../../src/takeover/plan.ts";
import type { ReplicaMount } from "../../src/takeover/replicas.ts";
import { checkOwnFiles, planCopy } from "../../src/takeover/return-plan.ts";
import { checkCopiedInputs } from "../../src/takeover/same-files.ts";
import { checkSentFiles } from "../../src/takeover/sent-files.ts";
import { listChanges } from "../../src/takeover/settings.ts";
import type { Site } from "../../src/takeover/site.ts";
import type { Situation } from "../../src/takeover/situation.ts";
import { checkFileServers, checkInternalNetworks, checkVolumeNames } from "../../src/takeover/stale-containers.ts";
import { containerOf, mountOf, NETWORK } from "../../src/takeover/testing.ts";
import { createProject, dataAt, describeSituation, openProject, plan, root, server, write } from "./fixture.ts";

describe.skipIf(process.platform !== "linux")("the plan for files outside of volumes", () => {
  beforeEach(createProject);

  it("accepts directories, and files of the image whose owner has changed", async () => {
    // Seen from there, the test's files are not in /tmp.
    const base = `/usr/..${root}`;
    for (const path of ["site.conf", "compose.yaml", "uploads/photo"]) await utimes(join(root, path), 1, 1);
    await mkdir(`${root}/image/usr`, { recursive: true });
    for (const [name, seconds] of Object.entries({ "site.conf": 1, "compose.yaml": 2 })) {
      await write(`image${root}/${name}`, "data");
      await utimes(`${root}/image${root}/${name}`, seconds, seconds);
    }
    server.rootMount = `1 0 0:1 / / rw - overlay overlay rw,lowerdir=${root}/empty:${root}/image,upperdir=/upper`;
    server.changes = `C ${base}/site.conf\nA ${base}/uploads/photo\nA ${base}/docker\nC ${base}/compose.yaml\n`;
    await expect(plan({ pid: process.pid }, [])).rejects.toThrow(`lost: ${base}/compose.yaml, ${base}/uploads/photo. `);
  });

  it("lists all files outside of volumes, and finds those that appear after the plan", async () => {
    server.changes = "abcdefg"
      .split("")
      .map((name) => `A /${name}\n`)
      .join("");
    await expect(plan({}, [])).rejects.toThrow("/a, /b, /c, /d, /e, /f, /g. ");
    const judged = await checkLooseFiles(describeSituation({}, []), new Findings());
    server.changes += "A /dump.rdb\n";
    const findings = new Findings();
    await checkLooseFiles(describeSituation({ isRunning: false }, []), findings, judged);
    expect(findings.problems).toEqual([expect.stringContaining("lost: /dump.rdb. ")]);
  });

  it("finds a file that had only got a new owner, and that the container has written when it stopped", async () => {
    for (const path of ["upper/saved", "upper/owned"]) await write(path, "data");
    server.rootMount = `1 0 0:1 / / rw - overlay overlay rw,lowerdir=${root}/image,upperdir=${root}/upper`;
    server.changes = "C /saved\nC /owned\n";
    const judged = await checkLooseFiles(describeSituation({ pid: process.pid }, []), new Findings());
    await utimes(`${root}/upper/saved`, 1, 1);
    const findings = new Findings();
    await checkLooseFiles(describeSituation({ isRunning: false }, []), findings, judged);
    expect(findings.problems).toEqual([expect.stringContaining("lost: /saved. ")]);
  });

  it("does not take a directory that is named like a secret for a mount", async () => {
    const secrets = "secrets: {config: {file: ./site.conf}}";
    await write(
      "compose.yaml",
      `name: shop\nservices: {web: {image: web, secrets: [config], volumes: [/a]}}\n${secrets}`,
    );
    expect(listTargets(describeSituation({}, []), "shop-web")).toEqual(["/a", "/run/secrets/config"]);
  });

  it("finds the files of a service without replicas, including empty and old ones", async () => {
    for (const path of ["www/photo", "www/install.lock", "etc/hosts", "etc/site.conf", "tmp/x"]) {
      await write(`kept/shop-web@2/1-a/upper/${path}`, path === "www/photo" ? "data" : "");
      await utimes(join(root, "kept/shop-web@2/1-a/upper", path), 4e9, 4e9);
    }
    for (const path of ["www/of-image", "www/unpacked", "www/overwritten"]) {
      await write(`kept/shop-web@2/1-a/upper/${path}`, "data");
      await utimes(join(root, "kept/shop-web@2/1-a/upper", path), 1, 1);
    }
    const originals = new Map(Object.entries({ "/www/of-image": 1, "/www/overwritten": 2 }));
    const list = (service: string) =>
      listLayerFiles(service, ["/etc/site.conf"], async () => originals, `${root}/kept`);
    expect(await list("shop-web")).toEqual(["/www/install.lock", "/www/overwritten", "/www/photo", "/www/unpacked"]);
    expect(await list("shop")).toBeUndefined();
  });
});
