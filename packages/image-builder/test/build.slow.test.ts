import { spawnSync } from "node:child_process";
import { mkdir, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { SystemdContainer, systemdContainerProblem } from "@keelson/linux";
import { walkCommit } from "@keelson/ostree";
import { scaled, tempDir } from "@keelson/testkit";
import { beforeAll, describe, expect, it } from "vitest";
import {
  buildImage,
  defaultCacheDir,
  findProgram,
  type ImageManifest,
  openBuildRepo,
  pinImage,
  whyNotBuild,
} from "../src/index.ts";

const REPOSITORY = resolve(import.meta.dirname, "../../..");
const problem = whyNotBuild();
if (problem !== undefined) process.stdout.write(`image builds are not tested: ${problem}\n`);
const noContainer = systemdContainerProblem();
if (noContainer !== undefined) process.stdout.write(`the image's system users are not tested: ${noContainer}\n`);

describe.skipIf(problem !== undefined)("a built image", () => {
  // The image of the other tests. `npm test` has just built it, so a run of all tiers needs no second one.
  const output = join(REPOSITORY, "out/cluster-image");
  let manifest: ImageManifest;
  const steps: string[] = [];
  const progress = { step: (text: string) => void steps.push(text), detail() {}, warn() {} };
  const build = () => buildImage({ repository: REPOSITORY, output, progress });

  beforeAll(async () => {
    manifest = await build();
    const mb = (bytes: number) => `${Math.round(bytes / 1e6)} MB`;
    process.stdout.write(
      `image: root ${mb(manifest.sizes.rootfsBytes)}, disk ${mb(manifest.sizes.diskUsedBytes)}, ` +
        `initramfs ${mb(manifest.sizes.initramfsBytes)}, ${manifest.setuidFiles} setuid files, ${manifest.buildMs} ms\n`,
    );
  }, scaled(600_000));

  it("shares no file with the cache, which a chmod of the output would change", async () => {
    expect(await stat(join(output, "rootfs/etc/sudoers"))).toMatchObject({ nlink: 1, mode: 0o100440 });
  });

  it("has sudo as its only setuid file, no package manager and no build leftovers", async () => {
    const rootfs = join(output, "rootfs");
    expect(manifest.setuidFiles).toBe(1);
    expect((await stat(join(rootfs, "usr/bin/sudo"))).mode & 0o7000).toBe(0o4000);
    for (const gone of ["usr/bin/dpkg", "usr/bin/apt", "usr/bin/perl", "usr/share/man/man1", "var/lib/dpkg/info"]) {
      await expect(stat(join(rootfs, gone))).rejects.toThrow(/ENOENT/);
    }
    expect(await readdir(join(rootfs, "dev"))).toEqual([]);
    expect(await readFile(join(rootfs, "etc/machine-id"), "utf8")).toBe("");
    // With it, no group could be added to a machine with an /etc/group of its own.
    await expect(stat(join(rootfs, "etc/gshadow"))).rejects.toThrow(/ENOENT/);
  });

  it("has the programs and users that its units need", async () => {
    expect(manifest.programs.map((p) => p.name)).toEqual(expect.arrayContaining(["etcd", "fleetd", "fleetctl"]));
    const rootfs = join(output, "rootfs");
    expect(await readFile(join(rootfs, "etc/passwd"), "utf8")).toMatch(/^etcd:[*x]:230:230:/m);
    const wants = await readdir(join(rootfs, "etc/systemd/system/multi-user.target.wants"));
    expect(wants).toEqual(expect.arrayContaining(["etcd.service", "fleetd.service", "systemd-networkd.service"]));
  });

  it("has the signed modules of networks and storage, and their programs", () => {
    const inside = (...argv: string[]) =>
      spawnSync("chroot", [join(output, "rootfs"), ...argv], { encoding: "utf8" }).stdout;
    const modules = "8021q bonding cls_bpf geneve ip_set ip_vs ipip iscsi_tcp nfsv4 rbd wireguard xfs xt_TPROXY";
    const signers = inside("modinfo", "-k", manifest.kernel, "-F", "sig_id", ...modules.split(" "));
    expect(signers).toBe("PKCS#7\n".repeat(modules.split(" ").length));
    for (const program of ["ip", "ss", "tc", "bridge", "sysctl", "mkfs.xfs", "mount.nfs", "iscsiadm"])
      expect(`${program}: ${inside(`/usr/bin/${program}`, "-V")}`).toMatch(/\d\.\d+\.\d/);
  });

  it("has no time zone, so that a configuration can set one", async () => {
    expect(await readdir(join(output, "rootfs/etc"))).not.toContain("localtime");
  });

  it("has a valid root file system in the root partition", () => {
    // 1 MiB each for the GPT, GRUB and the bootlog, and the ESP.
    const offset = (1 + 1 + 128 + 1) * 1024 * 1024;
    const fsck = spawnSync(findProgram("e2fsck") ?? "e2fsck", [
      "-f",
      "-n",
      `${join(output, "disk.img")}?offset=${offset}`,
    ]);
    expect(String(fsck.stdout) + String(fsck.stderr)).not.toMatch(/UNEXPECTED|Fix\?/);
    expect(fsck.status).toBe(0);
  });

  it("has its commit deployed on the disk, and a boot entry for it", async () => {
    await using repo = await openBuildRepo(defaultCacheDir());
    const missing: string[] = [];
    for await (const { type, checksum } of walkCommit(repo, manifest.commit, new Set())) {
      if (!(await repo.has(type, checksum))) missing.push(`${checksum}.${type}`);
    }
    expect(missing).toEqual([]);
    expect(manifest.deployment).toBe(`${manifest.commit}.0`);
    expect(manifest.options).toContain(`ostree=/ostree/deploy/keelson/deploy/${manifest.deployment}`);
    expect(manifest.esp.map((file) => file.path)).toEqual(
      expect.arrayContaining(["/EFI/BOOT/BOOTX64.EFI", "/grub/grub.cfg", "/loader/entries/keelson-1.conf"]),
    );
  });

  it.skipIf(noContainer !== undefined)(
    "adds its system users to the /etc/passwd that a machine keeps over updates",
    async () => {
      await using own = await tempDir("own-etc");
      await mkdir(own.join("etc"));
      const isNew = (line: string) => line.startsWith("systemd-resolve:");
      for (const file of ["passwd", "group"]) {
        const lines = (await readFile(join(output, "rootfs/etc", file), "utf8"))
          .split("\n")
          .filter((line) => !isNew(line));
        const core = file === "passwd" ? "core:x:500:500::/home/core:/bin/sh" : "core:x:500:";
        await writeFile(own.join("etc", file), lines.toSpliced(-1, 1, core, "").join("\n"));
      }
      await using machine = await SystemdContainer.start({
        lowerdirs: [own.path, join(output, "rootfs")],
        hostname: "m1",
      });
      await machine.waitBoot();
      const script = "systemctl is-active systemd-resolved; systemctl --failed --no-legend; cat /etc/passwd";
      const { stdout } = await machine.exec(["sh", "-c", script]);
      const recorded = /^systemd-resolve:\*:(\d+):/m.exec(
        await readFile(join(REPOSITORY, "image/passwd"), "utf8"),
      )?.[1];
      expect(stdout).toMatch(/^active\nroot:/);
      expect(stdout).toContain("\ncore:x:500:500:");
      expect(stdout).toContain(`\nsystemd-resolve:x:${recorded}:`);
    },
  );

  it("does not contain the name of the mirror", async () => {
    expect(await readFile(join(REPOSITORY, "image/packages.lock.json"), "utf8")).not.toMatch(/https?:/);
    expect(await readFile(join(output, "manifest.json"), "utf8")).not.toMatch(/https?:/);
  });

  it("does not contain the path of the clone", () => {
    const programs = join(output, "rootfs/usr/lib/keelson");
    const found = spawnSync("grep", [
      "-rlF",
      "--include=*.mjs",
      "--include=*.chunks",
      `${REPOSITORY}/node_modules/`,
      programs,
    ]);
    expect([found.status, String(found.stdout)]).toEqual([1, ""]);
  });

  it("is reused for the same inputs, and stays unchanged while in use", async () => {
    await using pin = await pinImage(output);
    steps.length = 0;
    const again = await build();
    expect(steps.at(-1)).toBe("the image is up to date");
    expect(again.inputs.key).toBe(manifest.inputs.key);
    expect((await stat(join(pin.directory, "disk.img"))).ino).toBe((await stat(join(output, "disk.img"))).ino);
  });
});
