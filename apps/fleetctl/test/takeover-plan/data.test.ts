import { mkdtempDisposable, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeEach, describe, expect, it } from "vitest";
import { listOriginPaths } from "../../src/takeover/origin.ts";
import { planTakeover } from "../../src/takeover/plan.ts";
import { containerOf, mountOf } from "../../src/takeover/testing.ts";
import {
  createProject,
  dataAt,
  describeSituation,
  isLinux,
  openProject,
  plan,
  root,
  server,
  write,
} from "./fixture.ts";

describe.skipIf(!isLinux)("the plan for data that is copied or used in place", () => {
  beforeEach(createProject);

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

  it("refuses to move a directory of the host, as when ~ means another user's home", async () => {
    const mounts = [mountOf(`${root}/uploads`, "/uploads")];
    await expect(plan({ mounts }, [dataAt("/uploads", "root/uploads")])).rejects.toThrow(`write ${root}/uploads in`);
  });

  it("refuses to copy a directory of the host behind an external volume", async () => {
    const device = `${root}/uploads`;
    const mounts = [mountOf("scans", "/scans", { source: device, driverOptions: { device, o: "bind" } })];
    await expect(plan({ mounts }, [dataAt("/scans", "keelson/scans")])).rejects.toThrow(`scans stands for ${device}`);
  });

  it("refuses data that would stay behind, until the user names it", async () => {
    const mounts = [
      mountOf("plugin", "/a", { source: undefined }),
      mountOf("removed", "/b", { source: `${root}/docker/db` }),
      mountOf("scratch", "/c", { source: `${root}/docker/db` }),
    ];
    const ours = [dataAt("/a", "keelson/a"), { target: "/c", kind: "temporary" } as const];
    server.changes = "C /etc\nA /etc/odd\u001b[2J\nC /usr\nD /usr/gone\nA /tmp/x\nA /app/__pycache__/x.pyc\n";
    const message = await plan({ mounts }, ours).then(
      () => "accepted",
      (error: Error) => error.message,
    );
    const forgetData = message.match(/(?<=--forget-data )\S+/g) ?? [];
    expect(forgetData).toEqual(["plugin", "removed", "scratch", "shop-web-1"]);
    expect(message).toContain("would be lost: /etc/odd?[2J, /usr/gone (deleted). ");
    expect((await plan({ mounts }, ours, { forgetData })).steps).toHaveLength(4);
  });

  it("refuses a directory or a file that is no longer the one that the container has", async () => {
    // This process stands for the container, since its /proc is a mount point.
    const mountAtProc = (source: string) => plan({ pid: process.pid, mounts: [mountOf(source, "/proc")] }, []);
    await expect(mountAtProc(`${root}/uploads`)).rejects.toThrow("was replaced after shop-web-1 had mounted it");
    await expect(mountAtProc(`${root}/site.conf`)).rejects.toThrow("was replaced after shop-web-1 had mounted it");
    const bound = mountOf("bound", "/proc", { source: `${root}/uploads` });
    await expect(plan({ pid: process.pid, mounts: [bound] }, [])).rejects.toThrow("/uploads was replaced");
    const mountAtLink = (source: string) => plan({ pid: process.pid, mounts: [mountOf(source, "/tmp/link")] }, []);
    await expect(mountAtLink(`${root}/uploads`)).rejects.toThrow("/uploads was replaced");
    await expect(mountAtLink("/proc")).resolves.toMatchObject({ copies: [] });
    await expect(mountAtProc("/proc")).resolves.toMatchObject({ copies: [] });
  });

  it("refuses a path that the cluster cannot back up, before Docker's containers stop", async () => {
    const mounts = [mountOf(`${root}/a$b`, "/data")];
    await expect(plan({ mounts }, [dataAt("/data", "a$$b")])).rejects.toThrow("has $ in its path");
  });

  it("refuses a directory in memory that nothing creates at the next boot", async () => {
    await using directory = await mkdtempDisposable("/dev/shm/takeover-");
    const { path } = directory;
    const ours = [{ target: "/cache", kind: "machine", path } as const];
    const mounts = [mountOf(path, "/cache")];
    await expect(plan({ mounts }, ours)).rejects.toThrow(`${path} is gone after a reboot`);
    await expect(plan({ mounts }, ours, { forgetData: [path] })).resolves.toMatchObject({ copies: [] });
    await symlink(path, `${root}/lock`);
    const readOnly = [mountOf(`${root}/lock`, "/cache", { isWritable: false })];
    await expect(plan({ mounts: readOnly }, ours)).rejects.toThrow("lock is gone after a reboot");
    await writeFile(join(path, "state"), "from the machine");
    await expect(plan({ mounts: readOnly }, ours)).resolves.toMatchObject({ copies: [] });
  });

  it("refuses a container that would go on reading a copied volume", async () => {
    const volume = mountOf("shop_db", "/db", { source: `${root}/docker/db` });
    const all = mountOf(`${root}/docker`, "/source", { isWritable: false });
    const ours = [dataAt("/db", "keelson/db"), { target: "/source", kind: "machine", path: all.name } as const];
    await expect(plan({ mounts: [volume, all] }, ours)).rejects.toThrow("shop-web-1 reads data that is copied");
    // Docker starts such a container again at the next boot.
    const others = [containerOf("backup", { mounts: [all], isRunning: false, restart: "always" })];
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

  it("refuses to use a directory in place that is deleted with Docker", async () => {
    const containers = [containerOf("web", { mounts: [mountOf(`${root}/docker/db`, "/db")] })];
    const docker = { containers, others: [], volumes: new Map(), dataRoot: `${root}/docker` };
    await expect(plan({}, [dataAt("/db", "docker/db")], { docker })).rejects.toThrow("which disappears with Docker");
  });

  it("refuses a link into one of Docker's volumes", async () => {
    await write("docker/volumes/db/_data/rows", "data");
    await symlink(`${root}/docker/volumes/db/_data`, `${root}/link`);
    const containers = [containerOf("web", { mounts: [mountOf(`${root}/link`, "/db")] })];
    const docker = { containers, others: [], volumes: new Map([["db", `${root}/docker/volumes/db/_data`]]) };
    await expect(plan({}, [dataAt("/db", "link")], { docker })).rejects.toThrow("disappear with Docker");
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
      { source: "./a.conf", path: `${root}/a.conf` },
    ]);
  });

  it("refuses a container that mounts only a part of a volume", async () => {
    const mounts = [mountOf("shop_data", "/db", { source: `${root}/docker`, subpath: "db" })];
    await expect(plan({ mounts }, [dataAt("/db", "keelson/db")])).rejects.toThrow("only the subpath db of shop_data");
  });

  it("refuses a mount that would no longer show the files of another one", async () => {
    const source = `${root}/docker/db`;
    const mounts = [mountOf("shop_db", "/db", { source }), mountOf("shop_db", "/lent", { source, isWritable: false })];
    const first = dataAt("/db", "keelson/db");
    await plan({ mounts }, [first, dataAt("/lent", "keelson/db")]);
    await expect(plan({ mounts }, [first])).rejects.toThrow("would no longer share it");
    await expect(plan({ mounts }, [first, dataAt("/lent", "keelson/other")])).rejects.toThrow("would be separate");
  });

  it("finds the containers that reach a copied volume through a link", async () => {
    const source = `${root}/docker/db`;
    const linked = mountOf(`${root}/link`, "/link", { realSource: source });
    const situation = describeSituation({ mounts: [mountOf("shop_db", "/db", { source })] }, [
      dataAt("/db", "keelson/db"),
    ]);
    const others = [containerOf("uploader", { project: "other", mounts: [linked] })];
    const shared = planTakeover({ ...situation, docker: { ...situation.docker, others } });
    await expect(shared).rejects.toThrow(/can write to the same data.*would keep seeing Docker's old copy/s);
  });
});
