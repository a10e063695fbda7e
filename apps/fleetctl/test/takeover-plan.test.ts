// The plan of a takeover, on real directories. Docker's containers are made up.
import { mkdir, realpath, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { readProject } from "@keelson/deploy";
import { tempDir } from "@keelson/testkit";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { Computer } from "../src/takeover/computer.ts";
import type { Process } from "../src/takeover/inspected.ts";
import type { DockerContainer } from "../src/takeover/inventory.ts";
import { listOriginPaths } from "../src/takeover/origin.ts";
import { planTakeover, requireContainers } from "../src/takeover/plan.ts";
import type { ReplicaMount } from "../src/takeover/replicas.ts";
import { listChanges } from "../src/takeover/settings.ts";
import type { Site } from "../src/takeover/site.ts";
import type { Situation } from "../src/takeover/situation.ts";
import { containerOf, mountOf } from "../src/takeover/testing.ts";

describe.skipIf(process.platform !== "linux")("the plan of a takeover", () => {
  let root: string;
  /** What `docker diff` prints. */
  let changes: string;

  beforeEach(async () => {
    const directory = await tempDir("plan");
    root = await realpath(directory.path);
    changes = "";
    await write("compose.yaml", "name: shop\nservices:\n  web: {image: web, environment: {PASSWORD: $GIVEN}}\n");
    for (const path of ["uploads/photo", "site.conf", "docker/db/rows"]) await write(path, "data");
    return () => directory[Symbol.asyncDispose]();
  });

  async function write(path: string, text: string): Promise<void> {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  }

  function openProject() {
    const { signal } = new AbortController();
    const host = { readFile: async () => undefined, quadletFiles: async () => [], warn: () => {}, signal };
    return readProject(host, { GIVEN: "secret" }, { paths: [root] });
  }

  function plan(container: Partial<DockerContainer>, mounts: readonly ReplicaMount[], more: Partial<Situation> = {}) {
    const docker = new Computer("the server");
    const run = docker.run.bind(docker);
    vi.spyOn(docker, "run").mockImplementation(async (script, ...rest) =>
      / diff /.test(script) ? changes : await run(script, ...rest),
    );
    return planTakeover({
      site: { project: "shop", docker } as Site,
      project: openProject(),
      docker: { containers: [containerOf("web", container)], others: [], volumes: new Map() },
      replicas: [{ service: "web", index: 1, mounts, ports: [], ipv6Ports: [], proxiedPorts: [] }],
      volumes: [],
      forgetData: [],
      ...more,
    });
  }

  const dataAt = (target: string, path: string): ReplicaMount => ({ target, kind: "data", path: join(root, path) });

  it("copies a volume, uses the host's files in place, and backs up those that are writable", async () => {
    const mounts = [
      mountOf("shop_db", "/db", { source: `${root}/docker/db` }),
      mountOf(`${root}/uploads`, "/uploads"),
      mountOf(`${root}/site.conf`, "/site.conf", { isWritable: false }),
    ];
    const ours = [dataAt("/db", "keelson/db"), dataAt("/uploads", "uploads"), dataAt("/site.conf", "site.conf")];
    const { copies, backups, steps } = await plan({ mounts }, ours);
    expect(copies.map(({ to }) => to)).toEqual([`${root}/keelson/db`]);
    expect(backups.map(({ from }) => from)).toEqual([`${root}/uploads`]);
    expect(steps).toEqual([`use ${root}/site.conf where it is`, `use ${root}/uploads where it is`]);
    expect((await plan({ mounts }, ours, { skipsBackup: true })).backups).toEqual([]);
  });

  it("refuses data that would stay behind, until the user names it", async () => {
    const mounts = [
      mountOf("plugin", "/a", { source: undefined }),
      mountOf("removed", "/b", { source: `${root}/docker/db` }),
      mountOf("scratch", "/c", { source: `${root}/docker/db` }),
    ];
    const ours = [dataAt("/a", "keelson/a"), { target: "/c", kind: "temporary" } as const];
    changes = "C /etc\nA /etc/odd\u001b[2J\nC /usr\nD /usr/gone\nA /tmp/x\nA /app/__pycache__/x.pyc\n";
    const message = await plan({ mounts }, ours).then(
      () => "accepted",
      (error: Error) => error.message,
    );
    const forgetData = message.match(/(?<=--forget-data )\S+/g) ?? [];
    expect(forgetData).toEqual(["plugin", "removed", "scratch", "shop-web-1"]);
    expect(message).toContain("would stay behind: /etc/odd?[2J. ");
    expect((await plan({ mounts }, ours, { forgetData })).steps).toHaveLength(4);
  });

  it("accepts directories, and files of the image whose owner has changed", async () => {
    await utimes(join(root, "site.conf"), 1, 1);
    await utimes(join(root, "uploads/photo"), 1, 1);
    // Seen from there, the test's files are not in /tmp.
    const base = `/usr/..${root}`;
    changes = `C ${base}/site.conf\nA ${base}/uploads/photo\nA ${base}/docker\nC ${base}/compose.yaml\n`;
    const container = { pid: process.pid, createdAt: "2020-01-01T00:00:00.5Z" };
    await expect(plan(container, [])).rejects.toThrow(`behind: ${base}/compose.yaml, ${base}/uploads/photo. `);
  });

  it("refuses a file that differs from the containers", async () => {
    await expect(plan({}, [dataAt("/db", "keelson/db")])).rejects.toThrow("but shop-web-1 does not");
    const docker = { containers: [containerOf("other")], others: [], volumes: new Map() };
    expect(() => requireContainers({} as Site, openProject(), docker)).toThrow("no container of the service web");
    await write("prod.yaml", "services: {}");
    const files = ["compose.yaml", "prod.yaml", "deleted.yaml"].map((name) => join(root, name));
    await expect(plan({ directory: root, files }, [])).rejects.toThrow(/^Docker has started \S+ with prod.yaml, .*$/);
  });

  it.for<[Process, string[]]>([
    [{}, []],
    [{ Env: ["PATH=/bin", "PASSWORD=secret", "HTTP_PROXY=http://proxy.example"] }, []],
    [{ Env: ["PATH=/bin", "PASSWORD=other"] }, ["the variable PASSWORD"]],
    [{ Env: ["PATH=/bin", "LOGIN=on"] }, ["the variable PASSWORD", "the variable LOGIN"]],
    [{ Cmd: ["serve", "--password=secret"], User: "app" }, ["its command", "its user"]],
  ])("finds in a container with %j the changes %j", ([present, changes]) => {
    const image = { Env: ["PATH=/bin"], Cmd: ["serve"] };
    const same = { ...image, Env: ["PATH=/bin", "PASSWORD=secret"] };
    const services = [...openProject().services.values()];
    expect(services.flatMap((service) => listChanges(service, { ...same, ...present }, image))).toEqual(changes);
  });

  it("refuses a container that would go on reading a copied volume", async () => {
    const volume = mountOf("shop_db", "/db", { source: `${root}/docker/db` });
    const all = mountOf(`${root}/docker`, "/source", { isWritable: false });
    const ours = [dataAt("/db", "keelson/db"), { target: "/source", kind: "machine", path: all.name } as const];
    await expect(plan({ mounts: [volume, all] }, ours)).rejects.toThrow("shop-web-1 reads data that is copied");
    const others = [containerOf("backup", { mounts: [all] })];
    const docker = { containers: [containerOf("web", { mounts: [volume] })], others, volumes: new Map() };
    await expect(plan({}, ours, { docker })).rejects.toThrow("--forget-data shop-backup-1");
    await expect(plan({}, ours, { docker, forgetData: ["shop-backup-1"] })).resolves.toMatchObject({ steps: [] });
  });

  it("never replaces the files of an earlier takeover", async () => {
    await write("keelson/db/rows", "newer");
    const mounts = [mountOf("shop_db", "/db", { source: `${root}/docker/db` })];
    const ours = [dataAt("/db", "keelson/db")];
    await expect(plan({ mounts }, ours)).rejects.toThrow("may be newer");
    await expect(plan({ mounts }, ours, { forgetData: ["shop_db"] })).resolves.toMatchObject({ copies: [] });
  });

  it("refuses to use one of Docker's volumes in place", async () => {
    await write("volumes/shop_db/_data/rows", "data");
    const path = `${root}/volumes/shop_db/_data`;
    const containers = [containerOf("web", { mounts: [mountOf(path, "/upload")] })];
    const docker = { containers, others: [], volumes: new Map([["shop_db", path]]) };
    const ours = [dataAt("/upload", "volumes/shop_db/_data")];
    await expect(plan({}, ours, { docker })).rejects.toThrow("Mount the volume by its name");
  });

  it("refuses a directory that was moved away under a running container", async () => {
    const mounts = [mountOf(`${root}/gone`, "/a")];
    await expect(plan({ mounts }, [dataAt("/a", "gone")])).rejects.toThrow("was moved or deleted");
    await expect(plan({ mounts, isRunning: false }, [dataAt("/a", "gone")])).resolves.toMatchObject({ copies: [] });
  });

  it("finds the files where Docker has them, even if the command runs in another clone", () => {
    const mounts = [
      mountOf("/srv/shop/site/uploads", "/a"),
      ...["site", "a.conf"].map((name) => mountOf(`/srv/shop/${name}`, `/${name}`, { isWritable: false })),
    ];
    const list = (isElsewhere: boolean) =>
      listOriginPaths(openProject(), [containerOf("web", { directory: "/srv/shop", mounts })], isElsewhere).paths;
    expect(list(false)).toContainEqual({ source: "./a.conf", path: "/srv/shop/a.conf" });
    expect(list(true)).toEqual([
      { source: "./site/uploads", path: "/var/lib/rkt/projects/shop/site/uploads" },
      { source: "./site", path: "/var/lib/rkt/projects/shop/site" },
    ]);
  });
});
