// Layers of images with the mount(8), the kernel and the device policy of the machine. Before Linux 6.12 or util-linux 2.41, and in a store on
// overlayfs, they are on loop devices.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { EROFS_BLOCK, SEAL_BYTES, sealSuperblock } from "@keelson/oci";
import { buildLayer } from "@keelson/oci/testing";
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

  describe("and the sources of mounts", () => {
    const SITE = "/run/fleet/files/web.service/files/site";
    const VOLUME = "/var/lib/rkt/volumes/shop_data";
    const ODD_NAME = 'a "b" \\#&';
    const DIGEST = "a".repeat(64);

    beforeAll(async () => {
      const made = await machine.shell(`set -e; mkdir -p /srv/private /var/lib/rkt/content ${SITE}/link ${VOLUME}/real
        echo private >/srv/private/file; echo inside >${VOLUME}/real/file; touch ${SITE}/link/file ${SITE}/plain
        ln -s /srv/private ${VOLUME}/out; ln -s real ${VOLUME}/in; cp -a ${VOLUME}/real '${VOLUME}/${ODD_NAME}'
        cd /var/lib/rkt; echo sent >content/plain; ln -s /srv/private content/link; tar -cf archive.tar content`);
      expect(made).toMatchObject({ exitCode: 0 });
      const { bytes } = buildLayer(await readFile(join(machine.directory, "rkt/archive.tar")));
      sealSuperblock(bytes.subarray(0, EROFS_BLOCK), new Uint8Array(SEAL_BYTES));
      await writeFile(join(machine.directory, "rkt/archive.erofs"), bytes);
    });

    /** Starts a container as its unit would, with an archive at SITE. Returns what it has read, or the error. */
    async function read(sources: readonly string[], flags: readonly string[] = [], before = ""): Promise<string> {
      const mounts = sources.flatMap((source, i) => [
        `--volume=v${i},kind=host,source=${source},readOnly=true`,
        `--mount=volume=v${i},target=/m/${i}`,
      ]);
      const command = ["sh", "-c", "cat /m/* /m/*/file /m/*/plain 2>/dev/null; true"];
      await machine.ok("prepare", "--unit=web", "--net=none", "new", ...flags, ...mounts, "--", ...command);
      const { stdout, stderr } = await machine.shell(`pod=/var/lib/rkt/pods/named/web; ${before}
        mkdir -p $pod/files; cp /var/lib/rkt/archive.erofs $pod/files/${DIGEST}.erofs
        RKT_FILES=${SITE}=files@sha256:${DIGEST} unshare --mount /usr/lib/rkt/rt-exec $pod new`);
      return (stdout + stderr).trim();
    }

    it("mounts an archive, a file in it, and paths that stay in their volume", async () => {
      const sources = [SITE, `${SITE}/plain`, `${VOLUME}/in`, `${VOLUME}/in/file`, `${VOLUME}/${ODD_NAME}`];
      expect((await read(sources)).split("\n").sort()).toEqual(["inside", "inside", "inside", "sent", "sent"]);
      expect(await read([`${VOLUME}/in`], ["--private-users"])).toBe("inside");
    });

    it.for([`${SITE}/link`, `${SITE}/link/file`, `${VOLUME}/out`, `${VOLUME}/out/file`])(
      "starts no container whose source %s is behind a link to the machine's files",
      async (source) => {
        for (const flags of [[], ["--private-users"]])
          expect(await read([source], flags)).toMatch(/^rkt: .* through a symbolic link.*$/);
      },
    );

    it.for([
      ["before it is mounted", "mount", /^rkt: .* was replaced while it was being mounted$/],
      ["before crun starts", "crun", /^inside$/],
    ] as const)("follows no link that replaces a source %s", async ([, program, result]) => {
      const source = `${VOLUME}/before-${program}`;
      const wrapper = `/run/before-${program}/${program}`;
      await machine.sh(`cp -a ${VOLUME}/real ${source}; mkdir /run/before-${program}; cat >${wrapper} <<'END'
#!/bin/sh
case "$*" in *--rbind* | *" run "*) mv ${source} ${source}.old; ln -s /srv/private ${source} ;; esac
exec /usr/bin/${program} "$@"
END
        chmod +x ${wrapper}`);
      expect(await read([source], [], `PATH=/run/before-${program}:$PATH`)).toMatch(result);
      expect(await machine.sh(`readlink ${source}`)).toBe("/srv/private");
    });

    it("starts the pod of a replica only if its unit has prepared it in the same start", async () => {
      const replica = "export RKT_SECRETS_DIRECTORY=/run/secrets INVOCATION_ID";
      // Only the note of rt-prepare matters here, since the pod exists already.
      const prepare = `${replica}=1; /usr/lib/rkt/rt-prepare web 2>/dev/null`;
      expect(await read([SITE], [], prepare)).toBe("sent");
      expect(await read([SITE], [], `${replica}=2`)).toMatch(/^rkt: the unit has not run rt-prepare/);
      expect(await machine.sh(`${replica}=2; /usr/lib/rkt/rt-net add /var/lib/rkt/pods/named/web 2>&1`)).toMatch(
        /^rkt: the unit has not run rt-prepare/,
      );
    });

    it("creates nothing behind a link that leads out of a volume", async () => {
      const output = await machine.sh(`/usr/lib/rkt/rt-create directory ${VOLUME}/out/new 0:0 2>&1; ls /srv/private`);
      expect(output).toMatch(/^rkt: .* through a symbolic link.*\nfile$/);
    });

    it.for([
      ['a\\"b\\\\', /^$/],
      ['"],"cwd":"/","other":["', /is not escaped as a JSON string$/],
      ["a\\", /is not escaped as a JSON string$/],
    ] as const)("pastes the text %s of a secret into config.json only if it is one string", async ([text, result]) => {
      const before = `export RKT_SECRETS_DIRECTORY=/run/secrets; mkdir -p /run/secrets/key
        echo "$INVOCATION_ID" >/run/fleet/files/web.service/prepared
        printf %s '${text}' >/run/secrets/key/text`;
      expect(await read([], ["--secret=key,type=env,target=KEY"], before)).toMatch(result);
    });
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
