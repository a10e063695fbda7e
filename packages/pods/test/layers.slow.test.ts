// Layers of images with the mount(8), the kernel and the device policy of the machine. Before Linux 6.12 or util-linux 2.41, and in a store on
// overlayfs, they are on loop devices.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { PodStatus } from "../src/index.ts";
import { PodMachine, problem } from "./harness/machine.ts";

describe.skipIf(problem !== undefined)("the layers of images", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot({
      old: { files: { "etc/release": "old\n" } },
      new: { files: { "etc/release": "new\n" } },
    });
    // Docker repeats a layer when two steps of a build change the same. The topmost is the last.
    const path = join(machine.directory, "rkt/test-images.json");
    const images = JSON.parse(await readFile(path, "utf8")) as Record<string, { layers: unknown[] }>;
    images["old"]?.layers.unshift(images["old"].layers[1]);
    await writeFile(path, JSON.stringify(images));
  });
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  /** Starts a container that prints the release of its image when it stops. */
  const start = async (image: string) => {
    const script = "trap 'cat /etc/release; exit' TERM; while :; do sleep 0.1; done";
    const { uuid } = await machine.ok<{ uuid: string }>("run", "--net=none", image, "--", "sh", "-c", script);
    await eventually(
      async () => (await machine.sh(`crun --root=/run/rkt/crun list | grep '${uuid}.* running '`)) !== "",
      { timeoutMs: 60_000, what: `the container of pod ${uuid}` },
    );
    return uuid;
  };
  /** Lists the loop devices of this store, since those of all machines of the host are visible: whether they are read-only, and the file. */
  const loops = async () =>
    await machine.sh(`for file in /var/lib/rkt/layers/* /var/lib/rkt/replaced; do
      losetup --list --noheadings --raw --output RO,BACK-FILE --associated $file; done 2>/dev/null | sort`);
  const noLoops = async () =>
    await eventually(async () => (await loops()) === "", {
      timeoutMs: 30_000,
      what: "the release of the loop devices",
    });

  it(
    "are shared by containers that start at the same time, and released when these are killed",
    async () => {
      await Promise.all(Array.from({ length: 10 }, async () => await start("old")));
      const used = (await loops()).split("\n").filter((line) => line !== "");
      // One for each layer, read-only.
      expect(used).toEqual([...new Set(used)]);
      for (const line of used) expect(line).toMatch(/^1 /);

      await machine.sh("systemctl kill --signal=KILL 'rkt-*.service'");
      await noLoops();
      expect(await machine.sh("findmnt --noheadings -t erofs")).toBe("");
    },
    scaled(180_000),
  );

  // It shows most with KEELSON_TEST_ROOTFS: the mount(8) of the image would pass at most 88 to the kernel.
  it("may be more than a hundred", async () => {
    const script = `cd /var/lib/rkt; mkdir many; for i in $(seq 101); do cp $(ls layers/* | tail -n 1) many/$i; done
      unshare --mount sh -euc '. /usr/lib/rkt/rt-lib; mount_layers memory $PWD/many/*; cat rootfs/etc/release'; rm -r many`;
    expect(await machine.shell(script)).toMatchObject({ stdout: "new\n", stderr: "" });
  });

  it(
    "can be replaced while a container uses them",
    async () => {
      const before = await start("old");
      await machine.sh("cd /var/lib/rkt/layers; set -- *2.erofs *3.erofs; mv $1 ../replaced; cp $2 $1");
      const after = await start("old");
      for (const uuid of [before, after]) await machine.ok("stop", uuid);
      for (const [uuid, release] of [
        [before, "old"],
        [after, "new"],
      ] as const) {
        const unit = `rkt-${uuid.replaceAll("-", "")}-*`;
        expect(await machine.sh(`journalctl --sync; journalctl -o cat -u '${unit}' _TRANSPORT=stdout`)).toBe(release);
        expect((await machine.ok<PodStatus>("status", uuid)).state).toBe("exited");
      }
      await noLoops();
    },
    scaled(60_000),
  );

  it("and changes to a container's root work in a store on overlayfs, until the container is removed", async () => {
    await machine.sh(`mkdir /run/overlay; mount -t tmpfs t /run/overlay; mkdir /run/overlay/upper /run/overlay/work
      mount -t overlay -o lowerdir=/var/lib/rkt,upperdir=/run/overlay/upper,workdir=/run/overlay/work o /var/lib/rkt`);
    const script = "[ -e /again ] && exec sleep 1000; touch /again; exit 1";
    const flags = ["--restart=on-failure", "--restart-delay=10ms"];
    const { uuid } = await machine.ok<{ uuid: string }>("run", "--net=none", "new", ...flags, "--", "sh", "-c", script);
    await eventually(async () => (await machine.ok<PodStatus>("status", uuid)).apps[0]?.restarts === 1);
    await machine.ok("stop", uuid, "--force");
    expect(await machine.sh("ls /run/rkt/rootfs/*/upper")).toContain("again");
    await machine.ok("rm", uuid);
    expect(await machine.sh("ls /run/rkt/rootfs; umount /var/lib/rkt")).toBe("");
  });
});
