// The tasks for backups, with the restic of Debian 12 and 13, rclone's S3 server and OpenSSH.
import { readFile, stat, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import {
  freePort,
  S3_CREDENTIALS,
  type StorageServer,
  scaled,
  startS3Server,
  startSftpServer,
  startUpstreamEtcd,
  upstreamPackage,
  whyNoStorageServers,
} from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import type { FileRequest, Location, Snapshot, SnapshotSource } from "../../src/core/index.ts";
import { findIncoming } from "../../src/files/layout.ts";
import { readNewestState } from "../../src/restic/read-state.ts";
import { findNewestLocation } from "../../src/restic/successors.ts";
import { browse } from "./browse.ts";
import { startPolicyGateway } from "./gateway.ts";
import { ResticLab } from "./lab.ts";

const packages = {
  "0.14": await upstreamPackage("restic", "bookworm"),
  "0.18": await upstreamPackage("restic", "trixie"),
};
const reason = (await whyNoStorageServers()) ?? Object.values(packages).find((one) => !one.ok)?.reason;
if (reason !== undefined) process.stdout.write(`skipped: the tasks for backups: ${reason}\n`);

const DAMAGED = "the repository is damaged";
const SERVER = { serverId: "server" };
const FILL = `mkdir -p db/empty db/sub; cd db; head -c 3M /dev/urandom >big; echo one >row; ln row sub/link; ln -s /etc out; mkfifo pipe
  echo x >$'caf\\xe9\\n'; : >-n; chown -R 999:998 .; chmod 4755 big; chmod 750 .`;
const findLargestPack = (repository: string) => `$(ls -S ${repository}/data/*/* | head -1)`;
const overwrite = (file: string) => `printf 'bit rot' | dd of=${file} bs=1 seek=40 conv=notrunc status=none`;

// Each test goes on with the repositories of the previous one.
describe.skipIf(reason !== undefined).each(["0.14", "0.18"] as const)(
  "restic %s",
  { timeout: scaled(600_000) },
  (version) => {
    const parts = new AsyncDisposableStack();
    let lab: ResticLab;
    let s3: StorageServer;
    let first: Snapshot;
    let newest: Snapshot;

    const describeTree = (path: string) =>
      lab.sh(
        `cd ${path}; find . -printf '%p %y %m %U:%G %n %l\\n' -type f -printf '%p %T@\\n' -exec sha256sum {} + | sort`,
      );
    const listOf = (...backups: Snapshot[]) => ({
      repository: "db",
      snapshots: backups.map(({ snapshot }) => snapshot),
    });
    const upload = (location: string, backups = [newest], damaged: string[] = []) =>
      lab.run("server", { type: "upload", location, lists: [listOf(...backups)], damaged });

    async function backUp(
      id = "db",
      damaged: string[] = [],
      machine: "worker" | "server" = "worker",
    ): Promise<Snapshot> {
      await lab.run("server", { type: "open-repositories", repositories: [id], damaged });
      const { snapshots } = await lab.run(machine, {
        type: "backup",
        volumes: [{ id, path: lab.dir.join(id) }],
        users: [],
        ...SERVER,
      });
      return snapshots?.[id] as Snapshot;
    }

    /** Restores into another volume, and returns the path of the data. */
    async function restore(backup: Snapshot, source: SnapshotSource = SERVER, repository = "db"): Promise<string> {
      const volume = { id: "other", path: lab.dir.join("other"), repository, source, ...backup };
      await lab.run("location" in source ? "server" : "worker", { type: "restore", volumes: [volume] });
      return findIncoming(volume, { assignment: { operation: "op" }, operationDirectory: "" });
    }

    async function expectCurrent(source?: SnapshotSource): Promise<void> {
      expect(await describeTree(await restore(newest, source))).toBe(await describeTree("db"));
    }

    function checkChanged(base: string, changes: Partial<Location>) {
      const location = JSON.stringify([base, changes]);
      lab.locations[location] = { ...(lab.locations[base] as Location), ...changes };
      return lab.run("server", { type: "check-location", location, mayCreate: true });
    }

    beforeAll(async () => {
      const restic = packages[version];
      if (restic.ok) vi.stubEnv("PATH", `${dirname(restic.binary("restic"))}:${process.env["PATH"]}`);
      parts.defer(() => void vi.unstubAllEnvs());
      lab = parts.use(await ResticLab.start());
      s3 = parts.use(await startS3Server(lab.dir.join("s3"), lab.certificate));
      const { port, knownHosts } = parts.use(await startSftpServer(lab.dir.join("sftp")));
      const sshKey = await lab.sh(
        "ssh-keygen -qt ed25519 -N '' -f ssh; cp ssh.pub sftp/authorized_keys; sed 's/$/\\r/' ssh",
      );
      Object.assign(lab.locations, {
        s3: {
          url: `s3:https://127.0.0.1:${s3.port}/backups/prod`,
          variables: S3_CREDENTIALS,
          caCertificate: await readFile(lab.caFile, "utf8"),
        },
        sftp: { url: `sftp://keelson@127.0.0.1:${port}/prod`, variables: {}, sshKey, knownHosts },
        directory: { url: lab.dir.join("nas/my backups/"), variables: {} },
      });
      await lab.sh(FILL);
    });
    afterAll(async () => await parts.disposeAsync());

    it("restores owners, modes, links and odd names into another volume", async () => {
      first = newest = await backUp();
      expect(first).toMatchObject({ files: 5, sizeBytes: 3 * 2 ** 20 + 10 });
      await expectCurrent();
      await expect(restore({ ...first, files: 6 })).rejects.toThrow("should contain 6 files");
    });

    it("stores a change that keeps the size and the mtime, despite a stale lock", async () => {
      await lab.sh(
        `touch -r db/row time; echo two >db/row; touch -r time db/row; echo x >backups/db/locks/${"0".repeat(64)}`,
      );
      newest = await backUp("db", [], "server");
      expect(newest.oldestFileMs).toBe(Math.floor((await stat(lab.dir.join("db/big"))).birthtimeMs));
      await expectCurrent();
    });

    it("lists and sends single files, also from S3 with a private CA", async () => {
      await lab.sh(
        "mkdir -p 'files/[a]*/sub'; cd files; head -c 20M /dev/urandom >big; echo hello >'[a]*/-ü'; ln -s /etc/passwd out",
      );
      const { snapshot } = await backUp("files");
      const stored = { repository: "files", snapshot, source: SERVER };
      const far = lab.locations["s3"] as Location;
      lab.locations["other"] = { ...far, url: `${far.url}-files` };
      await lab.run("server", { type: "check-location", location: "other", mayCreate: true });
      await lab.run("server", { type: "upload", location: "other", lists: [{ ...stored, snapshots: [snapshot] }] });
      const ask = async (wants: FileRequest["wants"], path: string, source: SnapshotSource = SERVER) => {
        const messages = await Array.fromAsync(browse(lab, { ...stored, source }, { wants, path }));
        const join = (key: "stdout" | "stderr") =>
          Buffer.concat(messages.map((one) => Buffer.from(one[key] ?? "", "base64")));
        await writeFile(lab.dir.join("output"), join("stdout"));
        const names = messages.flatMap(({ entry }) => entry?.name ?? []);
        return [messages.at(-1)?.exitCode, join("stderr").toString(), ...names].filter((part) => part !== "");
      };
      expect(await ask("list", "/")).toEqual([0, "[a]*", "big", "out"]);
      expect(await ask("file", "big", { location: "other" })).toEqual([0]);
      await lab.sh("cmp output files/big");
      expect(await ask("file-or-archive", "../[a]*/")).toEqual([0]);
      expect(await lab.sh("tar -xOf output 'files/[a]*/-ü'")).toBe("hello\n");
      expect(await ask("file", "[a]*")).toEqual([1, expect.stringContaining("is a directory")]);
      expect(await ask("file", "out")).toEqual([1, expect.stringContaining("is a symbolic link")]);
      expect(await ask("list", "bi")).toEqual([1, expect.stringContaining("bi is not in this backup")]);
      // A client that leaves early ends the task without an error.
      for await (const { stdout } of browse(lab, stored, { wants: "file", path: "big" }))
        if (stdout !== undefined) break;
    });

    it("opens with the password that the key file describes, and shows the volume's own path", async () => {
      const password = `$(printf %s db | openssl dgst -sha256 -hmac ${lab.backupKey} | cut -d' ' -f2)`;
      const listing = await lab.sh(`RESTIC_PASSWORD=${password} restic --no-cache -r backups/db ls latest`);
      expect(listing).toContain(`[${lab.dir.join("db")}]`);
      expect(listing).toContain("\n/db/sub/link\n");
    });

    it("backs up an empty volume and a single file, and deletes a repository with nothing to keep", async () => {
      await lab.sh("mkdir -m 700 small");
      expect(await lab.sh(`stat -c %a ${await restore(await backUp("small"), SERVER, "small")}`)).toBe("700\n");
      await lab.sh("rmdir small; echo text >small");
      expect(await lab.sh(`cat ${await restore(await backUp("small"), SERVER, "small")}`)).toBe("text\n");
      await lab.run("server", { type: "prune", keep: [{ repository: "small", snapshots: [] }] });
      expect(await lab.sh("ls -A backups")).not.toContain("small");
    });

    it.each(["s3", "sftp", "directory"])(
      "creates nothing unasked, and then uploads and restores: %s",
      async (location) => {
        await expect(upload(location)).rejects.toThrow(/cluster-\w{8} does not exist/);
        await lab.sh("test ! -e nas");
        await lab.run("server", { type: "check-location", location, mayCreate: true });
        const deleted = { ...first, snapshot: "0123abcd" };
        expect(await upload(location, [deleted, first, newest])).toEqual({ skipped: [deleted.snapshot] });
        await expect(upload(location, [deleted])).rejects.toThrow("no longer contains");
        await expectCurrent({ location });
      },
    );

    it("backs up straight off-site, and checks that without restoring it", async () => {
      const [id, location] = ["films", "s3"];
      const [source, stored] = [{ location }, `s3/backups/prod/${id}`];
      await lab.sh(`cp -a db ${id}; head -c 12M /dev/urandom >${id}/film; chown 3000000000 ${id}/film`);
      await lab.run("server", { type: "open-off-site", repositories: [id], location });
      const volumes = [{ id, path: lab.dir.join(id) }];
      const { snapshots } = await lab.run("server", { type: "backup", volumes, users: [], location, ...SERVER });
      const direct = snapshots?.[id] as Snapshot;
      const verify = (changes = {}) =>
        lab.run("server", { type: "verify", snapshots: [{ ...direct, repository: id, source, ...changes }] });
      await lab.sh(`test ! -e backups/${id}`);
      await verify();
      await expect(verify({ files: 1 })).rejects.toThrow("should contain 1 files");
      expect(await describeTree(await restore(direct, source, id))).toBe(await describeTree(id));

      // A later copy from the server shares its data with the direct backup.
      await lab.run("server", { type: "open-repositories", repositories: [id], location });
      await lab.run("server", {
        type: "upload",
        location,
        lists: [{ repository: id, snapshots: [(await backUp(id)).snapshot] }],
      });
      expect(Number(await lab.sh(`du -sm ${stored}/data | cut -f1; rm -r backups/${id}`))).toBeLessThan(19);
      await lab.sh(overwrite(findLargestPack(stored)));
      await expect(verify()).rejects.toThrow(DAMAGED);
    });

    it("fetches an off-site copy for a worker, without writing there", async () => {
      await lab.sh("touch before");
      await lab.run("server", { type: "fetch", lists: [{ ...listOf(newest), location: "sftp" }] });
      await expectCurrent({ ...SERVER, isFetched: true });
      expect(await lab.sh("find sftp -newer before")).toBe("");
    });

    it("prunes by the recorded ids, but never the only backups of a place", async () => {
      const count = () => lab.sh("ls backups/db/snapshots | wc -l; ls s3/backups/prod/db/snapshots | wc -l");
      await lab.run("server", { type: "prune", keep: [listOf({ ...first, snapshot: "0123abcd" })] });
      expect(await count()).toBe("2\n2\n");
      for (const location of [undefined, "s3"])
        await lab.run("server", {
          type: "prune",
          keep: [listOf(newest), { repository: "none", snapshots: [] }],
          location,
        });
      expect(await count()).toBe("1\n1\n");
      await expect(restore(first, { location: "s3" })).rejects.toThrow("does not contain the snapshot");
    });

    it.each([
      ["a changed pack", overwrite(findLargestPack("backups/db"))],
      ["a truncated pack", `truncate -s 1000 ${findLargestPack("backups/db")}`],
      ["missing packs", "rm backups/db/data/*/*"],
      ["a changed index", overwrite("$(ls backups/db/index/* | head -1)")],
    ])("fails a restore after %s, and makes good backups again", async (_, script) => {
      await lab.sh(script);
      await expect(restore(newest)).rejects.toThrow(DAMAGED);
      newest = await backUp("db", ["db"]);
      await expectCurrent();
    });

    it("repairs a damaged off-site copy, or says how", async () => {
      await upload("s3");
      await lab.sh(overwrite(findLargestPack("s3/backups/prod/db")));
      await expect(restore(newest, { location: "s3" })).rejects.toThrow(DAMAGED);
      await expect(
        lab
          .sh("rm -r operation/fetched")
          .then(() => lab.run("server", { type: "fetch", lists: [{ ...listOf(newest), location: "s3" }] })),
      ).rejects.toThrow(DAMAGED);
      newest = await backUp();
      if (version === "0.14") {
        const pack = (await lab.sh(`cd s3/backups/prod/db; echo ${findLargestPack(".")}`)).slice(2, -1);
        // oxlint-disable-next-line vitest/no-conditional-expect -- only this version needs the operator
        await expect(upload("s3", [newest], ["db"])).rejects.toThrow(`Move ${pack} out of it`);
        await lab.sh(`rm s3/backups/prod/db/${pack}`);
      }
      await upload("s3", [newest], ["db"]);
      await expectCurrent({ location: "s3" });
    });

    it("saves the cluster's state, and reads the newest intact one with the right key only", async () => {
      await using etcd = await startUpstreamEtcd({ version: "3.5", members: 1 });
      const save = (location: string) =>
        lab.run("server", { type: "save-state", location }, { etcd: { endpoints: etcd.endpoints } });
      const context = {
        operationDirectory: lab.dir.path,
        runtimeDirectory: lab.dir.path,
        signal: new AbortController().signal,
        report() {},
      };
      const warn = vi.fn<(message: string) => void>();
      const read = (key = lab.backupKey) => readNewestState(lab.locations["sftp"] as Location, key, context, warn);
      const { sizeBytes } = await save("sftp");
      const state = await read();
      expect(state).toMatchObject({ machineId: "server", clusterKeys: "the cluster's keys" });
      expect((await readFile(state.snapshot)).length).toBe(sizeBytes);
      await expect(read("0".repeat(64))).rejects.toThrow("no backups that belong to this key");

      await lab.sh("touch before; touch -d '2 days ago' backups/cluster-*/.maintained-off-site");
      expect((await save("sftp")).offSiteError).toBeUndefined();
      expect(await lab.sh("find backups -name '.maintained*' -mtime +0")).toBe("");
      await lab.sh("find sftp/prod/cluster-*/data -type f -newer before -delete; rm -r nas");
      expect((await read()).createdMs).toBe(state.createdMs);
      expect(warn).toHaveBeenCalledWith(expect.stringContaining(DAMAGED));
      expect((await save("directory")).offSiteError).toContain("must be mounted");
      await lab.sh("test ! -e nas");
    });

    it("leads from an earlier location to the newest one, and asks if both have got backups", async () => {
      await using etcd = await startUpstreamEtcd({ version: "3.5", members: 1 });
      const { path } = lab.dir;
      const context = {
        operationDirectory: path,
        runtimeDirectory: path,
        signal: new AbortController().signal,
        report() {},
      };
      const save = (location: string, ...predecessors: string[]) =>
        lab.run("server", { type: "save-state", location, predecessors }, { etcd: { endpoints: etcd.endpoints } });
      const first = lab.locations["s3"] as Location;
      const find = async () => (await findNewestLocation(first, lab.backupKey, context)).url;
      for (const location of ["s3", "sftp"])
        await lab.run("server", { type: "check-location", location, mayCreate: true });
      await save("s3");
      expect(await find()).toBe(first.url);

      const url = `${first.url}/resumed, 1`;
      Object.assign(lab.locations, {
        resumed: { ...first, url },
        unmounted: { url: `${path}/unmounted`, variables: {} },
      });
      await lab.run("server", { type: "check-location", location: "resumed", mayCreate: true });
      expect((await save("resumed", "unmounted", "s3")).noted).toEqual(["s3"]);
      await lab.sh("test ! -e unmounted");
      expect(await find()).toBe(url);
      await save("s3");
      await expect(find()).rejects.toThrow(/unclear which.*resumed, 1.*--location/);
      await save("sftp", "s3");
      await expect(find()).rejects.toThrow(/newer backups at sftp:.*Use a newer key file/);
    });

    it("keeps the reserve of a full disk, and the earlier backup", async () => {
      await lab.sh("mount -t tmpfs -o size=40m none backups");
      onTestFinished(async () => {
        await lab.sh("umount backups");
      });
      newest = await backUp();
      await lab.sh("head -c 60M /dev/urandom >db/huge");
      await expect(backUp()).rejects.toThrow("the disk is too full");
      expect(Number(await lab.sh("df -m --output=avail backups | tail -1"))).toBeGreaterThanOrEqual(4);
      await lab.sh("rm db/huge");
      await expectCurrent();
      // This fits only if the remains of the failed backup are freed.
      await lab.sh("head -c 25M /dev/urandom >db/large");
      expect((await backUp()).files).toBe(6);
    });

    it("explains wrong credentials and servers that it does not trust", async () => {
      const stranger = await lab.sh("ssh-keygen -qt ed25519 -N '' -f stranger; cat stranger");
      const knownHosts = `* ${await lab.sh("cat stranger.pub")}`;
      await Promise.all([
        ...Object.keys(S3_CREDENTIALS).map((name) =>
          expect(checkChanged("s3", { variables: { ...S3_CREDENTIALS, [name]: "wrong" } })).rejects.toThrow(
            "access was denied",
          ),
        ),
        expect(checkChanged("s3", { caCertificate: undefined })).rejects.toThrow("certificate is not trusted"),
        expect(checkChanged("sftp", { sshKey: stranger })).rejects.toThrow("access was denied"),
        expect(checkChanged("sftp", { knownHosts })).rejects.toThrow("host key is not among"),
      ]);
    });

    /** Defines the location `name` behind a policy that denies the requests that match `policy.denied`. */
    async function restrict(name: string, variables = {}) {
      const policy = { denied: /^$/ };
      const gateway = parts.use(
        await startPolicyGateway({ port: s3.port, caFile: lab.caFile }, (line) => policy.denied.test(line)),
      );
      lab.locations[name] = {
        url: `s3:http://127.0.0.1:${gateway.port}/backups/${name}`,
        variables: { ...S3_CREDENTIALS, ...variables },
      };
      return policy;
    }

    it("refuses a key that cannot write, read or delete, and accepts it once it can", async () => {
      const policy = await restrict("rights");
      for (const [denied, message] of [
        [/^PUT/, "access was denied"],
        [/^DELETE/, "deleting a file was denied"],
        [/^DELETE .*snapshots/, "deleting a file was denied"],
        [/^DELETE .*data/, "deleting a file was denied"],
        [/^GET .*\/data\//, "access was denied"],
      ] as const) {
        policy.denied = denied;
        await expect(checkChanged("rights", {})).rejects.toThrow(message);
      }
      policy.denied = /^$/;
      await checkChanged("rights", {});
      // Only the older restic insists on asking whether the bucket exists.
      policy.denied = /^HEAD \/backups\/?$/;
      const outcome = await lab
        .run("server", { type: "check-location", location: "rights", mayCreate: false })
        .catch(String);
      expect(JSON.stringify(outcome)).toContain(version === "0.14" ? "s3:ListBucket" : "{}");
    });

    it("keeps the data of a snapshot that it cannot delete, on storage without ListObjectsV2", async () => {
      const policy = await restrict("old", { S3_LIST_OBJECTS_V1: "true" });
      policy.denied = /list-type=2/;
      await checkChanged("old", {});
      await lab.sh("mkdir log; echo one >log/row");
      const one = await backUp("log");
      await lab.sh("echo two >log/row");
      const snapshots = [one.snapshot, (await backUp("log")).snapshot];
      await lab.run("server", { type: "upload", location: "old", lists: [{ repository: "log", snapshots }] });
      policy.denied = /list-type=2|^DELETE .*snapshots/;
      const keep = [{ repository: "log", snapshots: snapshots.slice(1) }];
      await expect(lab.run("server", { type: "prune", location: "old", keep })).rejects.toThrow(
        "deleting a file was denied",
      );
      expect(await lab.sh(`cat ${await restore(one, { location: "old" }, "log")}/row`)).toBe("one\n");
    });

    it("gives up on servers that are down or hang, and stops when it is cancelled", async () => {
      const port = await freePort();
      s3.process.kill("SIGSTOP");
      onTestFinished(() => s3.process.kill("SIGCONT"));
      const check = { type: "check-location", location: "s3", mayCreate: false } as const;
      await Promise.all([
        expect(lab.run("server", check)).rejects.toThrow(/no answer|timeout/),
        expect(lab.run("server", check, { signal: AbortSignal.timeout(1_000) })).rejects.toThrow("aborted"),
        expect(checkChanged("s3", { url: `s3:https://127.0.0.1:${port}/backups` })).rejects.toThrow(
          /connection refused|no answer/,
        ),
        expect(checkChanged("sftp", { url: `sftp://keelson@127.0.0.1:${port}/prod` })).rejects.toThrow(
          "Connection refused",
        ),
      ]);
      expect(await lab.sh("find operation -name 'restic-*'")).toBe("");
    });
  },
);
