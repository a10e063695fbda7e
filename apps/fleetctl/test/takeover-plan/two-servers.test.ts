import { chmod, mkdtempDisposable, symlink, utimes } from "node:fs/promises";
import { join } from "node:path";
import { parseMountTable, readMountTable } from "@keelson/host/proc";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { checkHostNetwork } from "../../src/takeover/access.ts";
import { Findings } from "../../src/takeover/findings.ts";
import { checkHostPaths } from "../../src/takeover/host-paths.ts";
import { listOriginPaths } from "../../src/takeover/origin.ts";
import { checkOtherProjects } from "../../src/takeover/other-projects.ts";
import { planTakeover } from "../../src/takeover/plan.ts";
import { checkPrivateParents } from "../../src/takeover/private-parents.ts";
import { checkCopiedInputs } from "../../src/takeover/same-files.ts";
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

vi.mock("@keelson/host/proc", { spy: true });

describe.skipIf(!isLinux)("the plan between two servers", () => {
  beforeEach(createProject);

  it("refuses a directory that only the new server has on a RAM disk", async () => {
    server.address = "root@old.example";
    const situation = describeSituation({ mounts: [mountOf("/mnt/ram/cache", "/cache")] }, []);
    vi.mocked(readMountTable).mockReturnValueOnce(parseMountTable("1 0 0:1 / /mnt/ram rw - tmpfs tmpfs rw"));
    const findings = new Findings();
    await checkHostPaths(situation, findings);
    expect(findings.problems).toEqual([expect.stringContaining("is gone after a reboot")]);
  });

  it("refuses to give two paths to one directory a copy each on another server", async () => {
    server.address = "root@old.example";
    await symlink("uploads", join(root, "files"));
    const mounts = [mountOf(`${root}/uploads`, "/a"), mountOf(`${root}/files`, "/b")];
    const ours = [dataAt("/a", "keelson/uploads"), dataAt("/b", "keelson/files")];
    await expect(plan({ mounts }, ours)).rejects.toThrow("share their files on the server");
  });

  it("refuses to leave a writable directory such as /var/log/shop on the old server, even if both have it", async () => {
    const mounts = [mountOf(`${root}/uploads`, "/audit")];
    const ours = [{ target: "/audit", kind: "machine", path: `${root}/uploads` } as const];
    await plan({ mounts }, ours);
    server.address = "old.example.com";
    await expect(plan({ mounts }, ours)).rejects.toThrow("belongs to each server and is not copied");
    await plan({ mounts }, ours, { forgetData: [`${root}/uploads`] });
  });

  it.for([
    ["/var/lib/rkt/projects/shop/_parent/media", "/var/lib/rkt/volumes/tv_media", "would become a private copy"],
    ["/var/lib/rkt/projects/shop/_parent/media", "/srv/media", "whose takeover has moved /srv/media"],
    ["/srv/media", "/mnt/linked-media", "whose takeover has moved /srv/media"],
    ["/srv/media", "/var/lib/rkt/projects/tv/_parent/media", "whose takeover has moved /srv/media"],
    ["/srv/media", "/srv/media", /^$/],
  ] as const)("checks that %s and another project's %s stay one directory", ([ofKeelson, to, problem]) => {
    server.address = "old.example.com";
    const others = [containerOf("tv", { isRunning: false, mounts: [mountOf("/srv/media/films", "/films")] })];
    const situation = describeSituation({}, [], { docker: { containers: [], others, volumes: new Map() } });
    const copies = [{ name: "/srv/media", from: "/srv/media", to, isFile: false }];
    const record = {
      version: 1,
      phase: "done",
      address: server.address,
      containers: [],
      copies,
      paths: [],
      services: [],
    } as const;
    const findings = new Findings();
    checkOtherProjects(situation, [{ name: "/srv/media", ofDocker: "/srv/media", ofKeelson }], [record], findings);
    expect(findings.problems.join()).toMatch(problem);
  });

  it.for([
    [undefined, [], 0],
    ["old", [], 1],
    ["old", ["web:firewall"], 0],
  ] as const)(
    "for the host's network, the address %s and the consent %j, finds %i problems",
    ([other, forgetData, count]) => {
      server.address = other;
      const situation = describeSituation({ usesHostNetwork: true }, [], { forgetData });
      const findings = new Findings();
      checkHostNetwork(situation, situation.docker.containers, findings);
      expect(findings.problems).toHaveLength(count);
    },
  );

  it("refuses host-gateway if the project leaves its server", async () => {
    await write("compose.yaml", 'name: shop\nservices: {web: {image: web, extra_hosts: ["db:host-gateway"]}}');
    await plan({}, []);
    server.address = "old";
    await expect(plan({}, [])).rejects.toThrow("replace host-gateway");
  });

  it("refuses to copy a directory in which another mount is a link", async () => {
    server.address = "old";
    await symlink(`${root}/docker/db`, `${root}/uploads/db`);
    const mounts = [mountOf(`${root}/uploads`, "/app"), mountOf(`${root}/uploads/db`, "/db")];
    const ours = [dataAt("/app", "keelson/app"), dataAt("/db", "keelson/app/db")];
    await expect(plan({ mounts }, ours)).rejects.toThrow(`Mount ${root}/docker/db by its own path`);
  });

  it.for([
    ["data", false],
    ["machine", false],
    ["machine", true],
  ] as const)("uses a read-only path of the kind %s (volume: %s) only if it is the same", async ([kind, isVolume]) => {
    server.address = "old";
    const mounts = [mountOf(`${root}/site.conf`, "/site.conf", { isWritable: false, isVolume })];
    const ours = [{ target: "/site.conf", kind, path: `${root}/new/site.conf` }];
    await write("new/site.conf", "other");
    await expect(plan({ mounts }, ours)).rejects.toThrow("Copy the current one over the other");
    await write("new/site.conf", "data");
    await expect(plan({ mounts }, ours)).resolves.toMatchObject({ copies: [] });
  });

  it("copies an absolute path from another server for its writer and its reader alike", async () => {
    server.address = "old";
    await write("compose.yaml", `name: shop\nservices: {web: {image: web, volumes: ["${root}/new:/up"]}}`);
    const writer = containerOf("web", { directory: "/srv/shop", mounts: [mountOf("/srv/shop/new", "/up")] });
    expect(listOriginPaths(openProject(), [writer], true).paths).toEqual([{ source: "./new", path: `${root}/new` }]);
    const mounts = [mountOf(`${root}/uploads`, "/up"), mountOf(`${root}/uploads`, "/read", { isWritable: false })];
    const ours = [dataAt("/up", "new"), { target: "/read", kind: "machine", path: `${root}/new` } as const];
    await expect(plan({ mounts }, ours)).resolves.toMatchObject({ copies: [{ to: `${root}/new` }] });
  });

  it.for<[string, (directory: string) => Promise<void>]>([
    ["the time of a large file", (directory) => utimes(`${directory}/users.db`, 2, 2)],
    ["a link that only works in the container", (directory) => symlink("/conf/auth", `${directory}/enabled`)],
    ["who may read a file", (directory) => chmod(`${directory}/users.db`, 0o600)],
  ])("refuses a read-only directory on another server that differs in %s", async ([, change]) => {
    server.address = "old";
    for (const side of ["old", "new"]) {
      await write(`${side}/users.db`, "x".repeat(400_000));
      await chmod(`${root}/${side}/users.db`, 0o644);
      await utimes(`${root}/${side}/users.db`, 1, 1);
    }
    const mounts = [mountOf(`${root}/old`, "/conf", { isWritable: false })];
    const ours = [{ target: "/conf", kind: "machine", path: `${root}/new` } as const];
    await plan({ mounts }, ours);
    await change(`${root}/old`);
    await expect(plan({ mounts }, ours)).rejects.toThrow("Copy the current one over the other");
  });

  it("refuses to split a file of variables that is inside a directory from another server", async () => {
    server.address = "old";
    await write("compose.yaml", "name: shop\nservices: {web: {image: web, env_file: conf/app.env}}\n");
    await write("conf/app.env", "PASSWORD=old");
    const check = (name: string) => {
      const findings = new Findings();
      const pair = { name, ofDocker: `/opt/shop/${name}`, ofKeelson: `/var/lib/rkt/projects/shop/${name}` };
      checkCopiedInputs(describeSituation({ directory: "/opt/shop" }, []), [pair], findings);
      return findings.problems;
    };
    expect(check("uploads")).toEqual([]);
    expect(check("conf")).toEqual([expect.stringContaining("conf/app.env would exist twice")]);
  });

  it("refuses a copy that would lose the protection of a directory above it", async () => {
    // The project's own directory is closed to other accounts, so the copy needs a place outside of it.
    await using open = await mkdtempDisposable("/tmp/open-");
    await chmod(open.path, 0o755);
    server.address = "root@old.example";
    const copy = { name: "/opt/files", from: `${root}/docker/db`, to: `${open.path}/files`, isFile: false };
    const check = async () => {
      const findings = new Findings();
      await checkPrivateParents(describeSituation({}, []), copy, findings);
      return findings.problems;
    };
    await chmod(copy.from, 0o755);
    await chmod(join(root, "docker"), 0o700);
    expect(await check()).toEqual([expect.stringContaining(`${root}/docker keeps the accounts`)]);
    await chmod(open.path, 0o750);
    expect(await check()).toEqual([]);
  });

  it("refuses to leave the writer of a directory that the project reads on the old server", async () => {
    const path = `${root}/uploads`;
    const mounts = [mountOf(path, "/media", { isWritable: false })];
    const others = [containerOf("downloader", { project: "other", mounts: [mountOf(path, "/out")] })];
    const planWithWriter = () => {
      const situation = describeSituation({ mounts }, [{ target: "/media", kind: "machine", path }]);
      return planTakeover({ ...situation, docker: { ...situation.docker, others } });
    };
    await planWithWriter();
    server.address = "root@old.example";
    await expect(planWithWriter()).rejects.toThrow("can write to the same data");
  });
});
