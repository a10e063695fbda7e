import { chmod, mkdir, utimes } from "node:fs/promises";
import { join } from "node:path";
import { beforeEach, describe, expect, it } from "vitest";
import { listTargets } from "../../src/takeover/deployed-layers.ts";
import { Findings } from "../../src/takeover/findings.ts";
import { listLayerFiles, type Stamp } from "../../src/takeover/loose-files.ts";
import { checkLooseFiles } from "../../src/takeover/plan.ts";
import { createProject, describeSituation, isLinux, plan, root, server, write } from "./fixture.ts";

describe.skipIf(!isLinux)("the plan for files outside of volumes", () => {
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
    await chmod(`${root}/image${root}/site.conf`, 0o644);
    await chmod(`${root}/site.conf`, 0o600);
    await expect(plan({ pid: process.pid }, [])).rejects.toThrow(`${base}/site.conf`);
  });

  it("finds a closed directory above an unchanged file, and a replaced file with the old time", async () => {
    const base = `/usr/..${root}`;
    await mkdir(`${root}/image/usr`, { recursive: true });
    await write(`image${root}/uploads/photo`, "data");
    for (const path of [`${root}/uploads/photo`, `${root}/image${root}/uploads/photo`]) await utimes(path, 1, 1);
    for (const path of [`${root}/uploads`, `${root}/image${root}/uploads`]) await chmod(path, 0o755);
    server.rootMount = `1 0 0:1 / / rw - overlay overlay rw,lowerdir=${root}/image,upperdir=/upper`;
    server.changes = `C ${base}/uploads\nC ${base}/uploads/photo\n`;
    await plan({ pid: process.pid }, []);
    await chmod(`${root}/uploads`, 0o300);
    await expect(plan({ pid: process.pid }, [])).rejects.toThrow(`lost: ${base}/uploads. `);
    await chmod(`${root}/uploads`, 0o755);
    await write("uploads/photo", "other data");
    await utimes(`${root}/uploads/photo`, 1, 1);
    await expect(plan({ pid: process.pid }, [])).rejects.toThrow(`${base}/uploads/photo. `);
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
    const originals = new Map<string, Stamp>();
    originals.set("/www/of-image", { seconds: 1, mode: 0o400 });
    originals.set("/www/overwritten", { seconds: 2, mode: 0o400 });
    const list = (service: string) =>
      listLayerFiles(service, ["/etc/site.conf"], async () => originals, `${root}/kept`);
    expect(await list("shop-web")).toEqual(["/www/install.lock", "/www/overwritten", "/www/photo", "/www/unpacked"]);
    expect(await list("shop")).toBeUndefined();
    await chmod(`${root}/kept/shop-web@2/1-a/upper/www`, 0o700);
    originals.set("/www", { seconds: 1, mode: 0o755 });
    expect(await list("shop-web")).toContain("/www");
  });
});
