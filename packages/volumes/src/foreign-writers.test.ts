import { mkdir, realpath, symlink, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { findForeignWriters } from "./foreign-writers.ts";

const [DOCKER, PODMAN, READER] = ["a", "b", "c"].map((digit) => digit.repeat(64));
const MACHINE = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n";

it("names each container of another engine that writes to a directory, even through a link", async () => {
  await using root = await tempDir("writers");
  const disk = await realpath(root.path);
  const container = (mode: string) =>
    `2 0 0:50 / / rw - overlay overlay rw\n3 2 8:1 ${disk}/db /data ${mode},relatime - ext4 /dev/sda1 rw\n`;
  const processes = [
    ["init.scope", MACHINE],
    // This process has exited, but the next one belongs to the same container.
    [`system.slice/docker-${DOCKER}.scope`, ""],
    [`system.slice/docker-${DOCKER}.scope`, container("rw")],
    [`machine.slice/libpod-conmon-${PODMAN}.scope`, MACHINE],
    [`machine.slice/libpod-${PODMAN}.scope/container`, container("rw")],
    [`docker/${READER}`, container("ro")],
    ["system.slice/db@1.service", container("rw")],
  ];
  const files = processes.flatMap(([cgroup, mounts], i) => [
    [`proc/${i + 1}/cgroup`, `0::/${cgroup}\n`],
    [`proc/${i + 1}/mountinfo`, mounts],
  ]);
  files.push([`var/lib/docker/containers/${DOCKER}/config.v2.json`, '{"Name":"/shop-db-1"}']);
  for (const [name = "", text = ""] of files) {
    await mkdir(dirname(root.join(name)), { recursive: true });
    await writeFile(root.join(name), text);
  }
  await symlink(disk, root.join("link"));
  for (const path of ["db", "link/db"])
    expect(await findForeignWriters(root.join(path), root.path)).toEqual(["shop-db-1", "bbbbbbbbbbbb"]);
  expect(await findForeignWriters(root.join("other"), root.path)).toEqual([]);
});
