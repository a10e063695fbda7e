// The plan of a takeover, on real directories. Docker's containers are made up.
import { chmod, mkdir, mkdtempDisposable, readdir, realpath, symlink, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { readProject } from "@keelson/deploy";
import { tempDir } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { checkHostNetwork, checkReturningGuards } from "../src/takeover/access.ts";
import { Computer, THIS_MACHINE } from "../src/takeover/computer.ts";
import { listTargets } from "../src/takeover/deployed-layers.ts";
import { checkProjectFiles } from "../src/takeover/deployed-settings.ts";
import { listClosedPorts, listRetargetedPorts } from "../src/takeover/file-ports.ts";
import { Findings } from "../src/takeover/findings.ts";
import { checkOwnHostNames } from "../src/takeover/identity.ts";
import type { Process } from "../src/takeover/inspected.ts";
import type { DockerContainer } from "../src/takeover/inventory.ts";
import { listLayerFiles } from "../src/takeover/loose-files.ts";
import { listOriginPaths } from "../src/takeover/origin.ts";
import { checkOtherProjects } from "../src/takeover/other-projects.ts";
import { checkLooseFiles, planTakeover, requireContainers } from "../src/takeover/plan.ts";
import type { ReplicaMount } from "../src/takeover/replicas.ts";
import { checkOwnFiles, planCopy } from "../src/takeover/return-plan.ts";
import { checkCopiedInputs } from "../src/takeover/same-files.ts";
import { checkSentFiles } from "../src/takeover/sent-files.ts";
import { listChanges } from "../src/takeover/settings.ts";
import type { Site } from "../src/takeover/site.ts";
import type { Situation } from "../src/takeover/situation.ts";
import { checkFileServers, checkInternalNetworks, checkVolumeNames } from "../src/takeover/stale-containers.ts";
import { containerOf, mountOf, NETWORK } from "../src/takeover/testing.ts";

describe.skipIf(process.platform !== "linux")("the plan of a takeover", () => {
  let root: string;
  /** What `docker diff` prints. */
  let changes: string;
  /** The contents of the daemon's settings. */
  let daemonJson: string;
  /** The line of the container's root in its table of mounts. */
  let rootMount: string;
  let address: string | undefined;

  beforeEach(async () => {
    const directory = await tempDir("plan");
    root = await realpath(directory.path);
    changes = "";
    daemonJson = "";
    rootMount = "";
    address = undefined;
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

  function describeSituation(
    container: Partial<DockerContainer>,
    mounts: readonly ReplicaMount[],
    more: Partial<Situation> = {},
  ): Situation {
    const docker = new Computer("the server");
    const run = docker.run.bind(docker);
    vi.spyOn(docker, "run").mockImplementation(async (script, ...rest) => {
      if (script.includes("HasBeenManuallyStopped")) return rest[0]?.[0] === "told-to-stop" ? "yes" : "";
      if (script.includes("docker.service")) return "";
      if (script.includes("daemon.json")) return daemonJson;
      if (script.includes('$5 == "/"')) return rootMount;
      return / diff /.test(script) ? changes : await run(script, ...rest);
    });
    return {
      site: { project: "shop", docker, address } as Site,
      project: openProject(),
      docker: { containers: [containerOf("web", container)], others: [], volumes: new Map() },
      replicas: [{ service: "web", index: 1, mounts, ports: [], ipv6Ports: [], proxiedPorts: [], networks: [] }],
      volumes: [],
      forgetData: [],
      ...more,
    };
  }

  const plan = (...parts: Parameters<typeof describeSituation>) => planTakeover(describeSituation(...parts));

  const dataAt = (target: string, path: string): ReplicaMount => ({ target, kind: "data", path: join(root, path) });

  describe("for data that is copied or used in place", () => {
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
      changes = "C /etc\nA /etc/odd\u001b[2J\nC /usr\nD /usr/gone\nA /tmp/x\nA /app/__pycache__/x.pyc\n";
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
      await expect(mountAtProc(`${root}/uploads`)).rejects.toThrow("was replaced after Docker had mounted it");
      await expect(mountAtProc(`${root}/site.conf`)).rejects.toThrow("was replaced after Docker had mounted it");
      await expect(mountAtProc("/proc")).resolves.toMatchObject({ copies: [] });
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
  });

  describe("for files outside of volumes", () => {
    it("accepts directories, and files of the image whose owner has changed", async () => {
      // Seen from there, the test's files are not in /tmp.
      const base = `/usr/..${root}`;
      for (const path of ["site.conf", "compose.yaml", "uploads/photo"]) await utimes(join(root, path), 1, 1);
      await mkdir(`${root}/image/usr`, { recursive: true });
      for (const [name, seconds] of Object.entries({ "site.conf": 1, "compose.yaml": 2 })) {
        await write(`image${root}/${name}`, "data");
        await utimes(`${root}/image${root}/${name}`, seconds, seconds);
      }
      rootMount = `1 0 0:1 / / rw - overlay overlay rw,lowerdir=${root}/empty:${root}/image,upperdir=/upper`;
      changes = `C ${base}/site.conf\nA ${base}/uploads/photo\nA ${base}/docker\nC ${base}/compose.yaml\n`;
      await expect(plan({ pid: process.pid }, [])).rejects.toThrow(
        `lost: ${base}/compose.yaml, ${base}/uploads/photo. `,
      );
    });

    it("lists all files outside of volumes, and finds those that appear after the plan", async () => {
      changes = "abcdefg"
        .split("")
        .map((name) => `A /${name}\n`)
        .join("");
      await expect(plan({}, [])).rejects.toThrow("/a, /b, /c, /d, /e, /f, /g. ");
      const judged = await checkLooseFiles(describeSituation({}, []), new Findings());
      changes += "A /dump.rdb\n";
      const findings = new Findings();
      await checkLooseFiles(describeSituation({ isRunning: false }, []), findings, judged);
      expect(findings.problems).toEqual([expect.stringContaining("lost: /dump.rdb. ")]);
    });

    it("finds a file that had only got a new owner, and that the container has written when it stopped", async () => {
      for (const path of ["upper/saved", "upper/owned"]) await write(path, "data");
      rootMount = `1 0 0:1 / / rw - overlay overlay rw,lowerdir=${root}/image,upperdir=${root}/upper`;
      changes = "C /saved\nC /owned\n";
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

  describe("for services that are stopped, inactive or without replicas", () => {
    it("needs a container to find the data of a service without replicas, and does not start it", async () => {
      const wiki = "wiki: {image: web, scale: 0, volumes: [/srv/wiki:/pages]}";
      await write("compose.yaml", `name: shop\nservices: {web: {image: web}, ${wiki}}\n`);
      const situation = describeSituation({}, []);
      const { site, project, docker, replicas } = situation;
      expect(() => requireContainers(site, project, docker)).toThrow("docker compose create --scale wiki=1 wiki");
      const created = containerOf("wiki", { isRunning: false, startedAt: "0001-01-01T00:00:00Z" });
      const planned = planTakeover({
        ...situation,
        docker: { ...docker, containers: [...docker.containers, created] },
        replicas: replicas.flatMap((replica) => [replica, { ...replica, service: "wiki" }]),
      });
      await expect(planned).resolves.toMatchObject({ copies: [] });
    });

    it("refuses to leave the anonymous volume of a stopped container that no service replaces", async () => {
      const mounts = [mountOf("a".repeat(64), "/pages", { source: `${root}/docker/db` })];
      const containers = [containerOf("web"), containerOf("wiki", { mounts, isRunning: false })];
      const docker = { containers, others: [], volumes: new Map() };
      await expect(plan({}, [], { docker })).rejects.toThrow("shop-wiki-1:/pages would stay with Docker");
      await expect(plan({}, [], { docker, forgetData: ["shop-wiki-1:/pages"] })).resolves.toMatchObject({ copies: [] });
    });

    it.for<[Partial<DockerContainer>, boolean]>([
      [{}, false],
      [{ restart: "on-failure:3" }, false],
      [{ restart: "unless-stopped" }, true],
      [{ exitCode: 143 }, true],
      [{ id: "told-to-stop" }, true],
      [{ startedAt: "0001-01-01T00:00:00Z" }, true],
    ])("tells whether a stopped container with %j is held back: %s", async ([state, isRefused]) => {
      const containers = [containerOf("web"), containerOf("web", { ...state, number: 2, isRunning: false })];
      const planned = plan({}, [], { docker: { containers, others: [], volumes: new Map() } });
      const message = await planned.then(() => "", String);
      expect(message.includes("is stopped, but its service would start")).toBe(isRefused);
    });

    it("uses the data of an inactive profile in place, or refuses to leave it behind", async () => {
      const tool = '{image: tool, profiles: [tools], volumes: ["ca:/ca", "./uploads:/keys", "./site.conf:/conf:ro"]}';
      await write("compose.yaml", `name: shop\nservices: {web: {image: web}, tool: ${tool}}\nvolumes: {ca: {}}`);
      const docker = {
        containers: [containerOf("web")],
        others: [],
        volumes: new Map([["shop_ca", `${root}/docker/db`]]),
      };
      await expect(plan({}, [], { docker })).rejects.toThrow(/^shop_ca would stay with Docker.*$/);
      const forgetData = ["shop_ca"];
      expect((await plan({}, [], { docker, forgetData })).steps).toEqual(["leave shop_ca of tool with Docker"]);
      const { paths } = listOriginPaths(openProject(), docker.containers, false);
      expect(paths).toEqual([{ source: "./uploads", path: `${root}/uploads` }]);
      address = "old.example.com";
      await expect(plan({}, [], { docker, forgetData })).rejects.toThrow(/^\S+\/uploads would stay with Docker.*$/);
    });

    it("leaves it to Docker Compose to stop a container with a pre_stop hook", async () => {
      await write("compose.yaml", "name: shop\nservices: {web: {image: web, pre_stop: [{command: save}]}}");
      await expect(plan({}, [])).rejects.toThrow("Run docker compose stop first");
      await expect(plan({ isRunning: false }, [])).resolves.toMatchObject({ copies: [] });
    });
  });

  describe("for containers that differ from the files", () => {
    it("refuses to freeze a secret that a container can change", async () => {
      const secret = mountOf(`${root}/uploads/photo`, "/run/secrets/users", { isWritable: false });
      const mounts = [mountOf(`${root}/uploads`, "/uploads"), secret];
      const ours = [dataAt("/uploads", "uploads"), { target: secret.target, kind: "sent" } as const];
      await expect(plan({ mounts }, ours)).rejects.toThrow(`a container can write to ${secret.name}`);
      await expect(plan({ mounts }, ours, { forgetData: [secret.name] })).resolves.toMatchObject({ copies: [] });
    });

    it("refuses a service that relies on a setting of the daemon, or on a restart policy that its file lacks", async () => {
      daemonJson = '{"dns": ["192.0.2.53"], "no-new-privileges": false, "log-driver": "local"}';
      const refusal = /Add restart: always.*the setting "dns": .*write dns: for them/s;
      await expect(plan({ restart: "always" }, [])).rejects.toThrow(refusal);
      await write("compose.yaml", "name: shop\nservices:\n  web: {image: web, restart: always, dns: 192.0.2.53}\n");
      await expect(plan({ restart: "always" }, [])).resolves.toMatchObject({ copies: [] });
    });

    it("refuses data that is named after a generated host name, in both directions", async () => {
      const container = { hostName: "0123456789ab", mounts: [mountOf(`${root}/uploads`, "/data")] };
      const ours = [dataAt("/data", "uploads")];
      await write("uploads/0123456789ab.pid", "1");
      await plan(container, ours);
      for (const host of ["0123456789ab", "shop-web-1"]) await write(`uploads/mnesia/rabbit@${host}/queue`, "data");
      await expect(plan(container, ours)).rejects.toThrow('hostname: "0123456789ab"');
      const findings = new Findings();
      await checkOwnHostNames(describeSituation(container, ours), findings);
      expect(findings.problems).toEqual([expect.stringContaining('hostname: "shop-web-1"')]);
      await write("compose.yaml", 'name: shop\nservices: {web: {image: web, hostname: "0123456789ab"}}');
      await plan(container, ours);
    });

    it.for([
      [{ type: "nfs", device: ":/new", o: "addr=nas" }, []],
      [{ type: "nfs", device: ":/old", o: "addr=nas" }, ["(device)"]],
      [undefined, ["(type, device, o)"]],
    ] as const)("compares a volume on a file server with Docker's, which has %j", async ([driverOptions, expected]) => {
      const volumes = "volumes: {db: {driver_opts: {type: nfs, device: ':/new', o: addr=nas}}}";
      await write("compose.yaml", `name: shop\nservices: {web: {image: web, volumes: ["db:/db"]}}\n${volumes}\n`);
      const findings = new Findings();
      checkFileServers(describeSituation({ mounts: [mountOf("shop_db", "/db", { driverOptions })] }, []), findings);
      expect(findings.problems).toEqual(expected.map((text) => expect.stringContaining(text)));
    });

    it("finds the ports that the file leads to another target, or has closed", async () => {
      await write(
        "compose.yaml",
        'services: {web: {image: web, ports: ["80:81", "53:53/udp", "90-91:70-71", "127.0.0.1:22:22", "10.0.0.1:25:25"]}}',
      );
      const service = openProject().services.get("web");
      assert(service !== undefined, "the file has that service");
      const portOf = (port: number, target: number) => ({ address: "0.0.0.0", port, target, protocol: "tcp" });
      const ports = [portOf(80, 80), portOf(53, 54), portOf(90, 71), portOf(91, 71), portOf(22, 22), portOf(25, 25)];
      expect(listRetargetedPorts(service, ports)).toEqual([80, 90]);
      expect(listClosedPorts(service, ports)).toEqual([53, 22, 25]);
    });

    it("compares the host name, the working directory and the labels of Traefik", async () => {
      const keys = "hostname: mq, working_dir: /data/, labels: [traefik.enable=true, note=one]";
      await write("compose.yaml", `services: {web: {image: web, ${keys}}}`);
      const service = openProject().services.get("web");
      assert(service !== undefined, "the file has that service");
      const same = { Hostname: "mq", WorkingDir: "/data", Labels: { "traefik.enable": "true" } };
      expect(listChanges(service, same, {})).toEqual([]);
      const other = { Hostname: "prod", Labels: { ...same.Labels, "traefik.http.routers.web.middlewares": "auth" } };
      expect(listChanges(service, other, {})).toEqual([
        "its working directory",
        "its host name",
        "the label traefik.http.routers.web.middlewares",
      ]);
    });

    it.for([
      ["hostname: mq, domainname: example.com", { Hostname: "mq", Domainname: "example.com" }, "mq.example.com"],
      ["network_mode: host", { Hostname: "old-server" }, "old-server"],
    ] as const)("refuses data that is named after the host name of %s", async ([keys, process, name]) => {
      const container = { hostName: process.Hostname, process, mounts: [mountOf(`${root}/uploads`, "/data")] };
      const ours = [dataAt("/data", "uploads")];
      await write("compose.yaml", `name: shop\nservices: {web: {image: web, ${keys}}}`);
      const before = { ...container, usesHostNetwork: keys === "network_mode: host" };
      await plan(before, ours);
      await write(`uploads/rabbit@${name}/queue`, "data");
      await expect(plan(before, ours)).rejects.toThrow(`hostname: "${name}"`);
      await write("compose.yaml", `name: shop\nservices: {web: {image: web, hostname: ${name}}}`);
      await plan(container, ours);
    });

    it("refuses a read-only mount that Docker lacks, or for which it has another file", async () => {
      await write("compose.yaml", "name: shop\nservices: {web: {image: web, volumes: [./open.conf:/site.conf:ro]}}\n");
      await write("open.conf", "no password");
      const ours = [{ target: "/site.conf", kind: "sent" } as const];
      await expect(plan({}, ours)).rejects.toThrow("open.conf at /site.conf, but shop-web-1 does not");
      const mounts = [mountOf(`${root}/site.conf`, "/site.conf", { isWritable: false })];
      await expect(plan({ mounts }, ours)).rejects.toThrow(`differs from ${root}/open.conf here`);
    });

    it("refuses a file that differs from the containers", async () => {
      await expect(plan({ usesHostNetwork: true }, [])).rejects.toThrow("in its network mode");
      await expect(plan({}, [dataAt("/db", "keelson/db")])).rejects.toThrow("but shop-web-1 does not");
      const docker = { containers: [containerOf("other")], others: [], volumes: new Map() };
      expect(() => requireContainers({} as Site, openProject(), docker)).toThrow("no container of the service web");
      await write("prod.yaml", "services: {}");
      const files = ["compose.yaml", "prod.yaml", "deleted.yaml"].map((name) => join(root, name));
      await expect(plan({ directory: root, files }, [])).rejects.toThrow(/^Docker has started \S+ with prod.yaml, .*$/);
    });

    it.for<[Process, string[]]>([
      [{}, []],
      [{ Env: ["PATH=/bin", "PASSWORD=secret", "HTTP_PROXY=http://proxy.example"] }, ["the variable HTTP_PROXY"]],
      [{ Env: ["PATH=/bin", "PASSWORD=other"] }, ["the variable PASSWORD"]],
      [{ Env: ["PATH=/bin", "LOGIN=on"] }, ["the variable PASSWORD", "the variable LOGIN"]],
      [{ Cmd: ["serve", "--password=secret"], User: "app" }, ["its command", "its user"]],
    ])("finds in a container with %j the changes %j", ([present, changes]) => {
      const image = { Env: ["PATH=/bin"], Cmd: ["serve"] };
      const same = { ...image, Env: ["PATH=/bin", "PASSWORD=secret"] };
      const services = [...openProject().services.values()];
      expect(services.flatMap((service) => listChanges(service, { ...same, ...present }, image))).toEqual(changes);
    });
  });

  describe("between two servers", () => {
    it("refuses to give two paths to one directory a copy each on another server", async () => {
      address = "root@old.example";
      await symlink("uploads", join(root, "files"));
      const mounts = [mountOf(`${root}/uploads`, "/a"), mountOf(`${root}/files`, "/b")];
      const ours = [dataAt("/a", "keelson/uploads"), dataAt("/b", "keelson/files")];
      await expect(plan({ mounts }, ours)).rejects.toThrow("share their files on the server");
    });

    it("refuses to leave a writable directory such as /var/log/shop on the old server, even if both have it", async () => {
      const mounts = [mountOf(`${root}/uploads`, "/audit")];
      const ours = [{ target: "/audit", kind: "machine", path: `${root}/uploads` } as const];
      await plan({ mounts }, ours);
      address = "old.example.com";
      await expect(plan({ mounts }, ours)).rejects.toThrow("belongs to each server and is not copied");
      await plan({ mounts }, ours, { forgetData: [`${root}/uploads`] });
    });

    it.for([
      ["/var/lib/rkt/projects/shop/_parent/media", "/srv/media", "would become a private copy"],
      ["/srv/media", "/var/lib/rkt/projects/tv/_parent/media", "whose takeover has moved /srv/media"],
      ["/srv/media", "/srv/media", /^$/],
    ] as const)("checks that %s and another project's %s stay one directory", ([ofKeelson, to, problem]) => {
      address = "old.example.com";
      const others = [containerOf("tv", { isRunning: false, mounts: [mountOf("/srv/media/films", "/films")] })];
      const situation = describeSituation({}, [], { docker: { containers: [], others, volumes: new Map() } });
      const copies = [{ name: "/srv/media", from: "/srv/media", to, isFile: false }];
      const record = { version: 1, phase: "done", address, containers: [], copies, paths: [], services: [] } as const;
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
        address = other;
        const situation = describeSituation({ usesHostNetwork: true }, [], { forgetData });
        const findings = new Findings();
        checkHostNetwork(situation, situation.docker.containers, findings);
        expect(findings.problems).toHaveLength(count);
      },
    );

    it("refuses host-gateway if the project leaves its server", async () => {
      await write("compose.yaml", 'name: shop\nservices: {web: {image: web, extra_hosts: ["db:host-gateway"]}}');
      await plan({}, []);
      address = "old";
      await expect(plan({}, [])).rejects.toThrow("replace host-gateway");
    });

    it("refuses to copy a directory in which another mount is a link", async () => {
      address = "old";
      await symlink(`${root}/docker/db`, `${root}/uploads/db`);
      const mounts = [mountOf(`${root}/uploads`, "/app"), mountOf(`${root}/uploads/db`, "/db")];
      const ours = [dataAt("/app", "keelson/app"), dataAt("/db", "keelson/app/db")];
      await expect(plan({ mounts }, ours)).rejects.toThrow(`Mount ${root}/docker/db by its own path`);
    });

    it.for([
      ["data", false],
      ["machine", false],
      ["machine", true],
    ] as const)(
      "uses a read-only path of the kind %s (volume: %s) only if it is the same",
      async ([kind, isVolume]) => {
        address = "old";
        const mounts = [mountOf(`${root}/site.conf`, "/site.conf", { isWritable: false, isVolume })];
        const ours = [{ target: "/site.conf", kind, path: `${root}/new/site.conf` }];
        await write("new/site.conf", "other");
        await expect(plan({ mounts }, ours)).rejects.toThrow("Copy the current one over the other");
        await write("new/site.conf", "data");
        await expect(plan({ mounts }, ours)).resolves.toMatchObject({ copies: [] });
      },
    );

    it("copies an absolute path from another server for its writer and its reader alike", async () => {
      address = "old";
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
      address = "old";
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
      address = "old";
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
  });

  describe("on the way back", () => {
    it("refuses the way back if Docker would read another Compose file, or a copy would change its input", async () => {
      await write("compose.yaml", "name: shop\ninclude: [db.yaml]\nservices: {web: {image: web}}");
      await write("db.yaml", "services: {db: {image: db}}");
      for (const name of ["compose.yaml", ".env", "db.yaml"]) await write(`old/${name}`, "new");
      for (const name of ["compose.yaml", ".env", "db.yaml", "compose.override.yaml"])
        await write(`copy/${name}`, "old");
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
      address = "old.example.com";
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
      address = "old.example.com";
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
      const listProblems = async (copied: readonly string[]) => {
        const findings = new Findings();
        await checkOwnFiles({ ...describeSituation({}, []), copied }, pair, findings);
        return findings.problems;
      };
      await write("copy/photo", "data");
      expect(await listProblems([])).toEqual([]);
      await write("uploads/dump", "written by a job");
      expect(await listProblems([])).toEqual([expect.stringContaining("has other files that may be newer")]);
      expect(await listProblems([pair.ofKeelson])).toEqual([]);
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
});
