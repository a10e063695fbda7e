import { eventually, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { PodStatus } from "../src/index.ts";
import { PodMachine, problem } from "./harness/machine.ts";

describe.skipIf(problem !== undefined)("pods with a user namespace", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot({
      box: {},
      web: { run: { user: "web", volumes: ["/data"] }, files: { "data/seed": "seed\n" }, owner: "1000:1001" },
      large: { run: { user: "100000" } },
    });
  });
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  /** Runs a script in a pod and returns its output. */
  const output = async (flags: readonly string[], image: string, script: string, appFlags: readonly string[] = []) => {
    const argv = [...flags, image, ...appFlags, "--exec=/bin/sh", "--", "-c", `(${script}) 2>&1`];
    return await journalOf((await machine.ok<{ uuid: string }>("run", ...argv)).uuid);
  };
  const journalOf = async (uuid: string) => {
    await eventually(async () => (await machine.ok<PodStatus>("status", uuid)).state === "exited", {
      timeoutMs: 30_000,
    });
    const unit = `rkt-${uuid.replaceAll("-", "")}-*`;
    return await machine.sh(`journalctl --sync; journalctl -o cat --no-pager -u '${unit}' _TRANSPORT=stdout`);
  };

  it(
    "gives root of a container an ID of its own, and the image's files to the container's users",
    async () => {
      const script = "id -u; cat /proc/self/uid_map; stat -c %u /bin/busybox /data/seed; touch /x && stat -c %u /x";
      const owner = await machine.sh("stat -c %u /dev/null");
      for (const net of ["none", "host", "default"]) {
        const said = (await output([`--net=${net}`, "--private-users"], "web", script, ["--user=0"])).split("\n");
        expect(said).toEqual(["0", expect.stringMatching(/^ +0 +\d{6,10} +65536$/), "0", "1000", "0"]);
      }
      expect(await machine.sh("stat -c %u /dev/null"), "the machine's /dev/null has the same owner").toBe(owner);
    },
    scaled(120_000),
  );

  it("gives each pod other IDs", async () => {
    const range = async () => await output(["--net=none", "--private-users"], "box", "cat /proc/self/uid_map");
    const [one, other] = [await range(), await range()];
    expect(one).toMatch(/ 65536$/);
    expect(other).not.toBe(one);
  });

  it(
    "shows volumes with the container's IDs, also when another pod uses them or when they are filled at the start",
    async () => {
      const volume = ["--net=none", "--private-users", "--volume=db,kind=host,source=/var/lib/rkt/volumes/db"];
      const mount = ["--mount=volume=db,target=/data"];
      const look = "cat /data/seed; touch /data/new; stat -c %u:%g /data /data/seed /data/new";
      const seen = ["seed", "1000:1001", "1000:1001", "1000:1001"].join("\n");
      expect(await output(volume, "web", look, mount)).toBe(seen);
      expect(await output(volume, "web", look, mount)).toBe(seen);
      expect(await output(["--net=none", "--private-users"], "web", look)).toBe(seen);

      const argv = [...volume, "web", ...mount, "--exec=/bin/sh", "--", "-c", look];
      const { uuid } = await machine.ok<{ uuid: string }>("prepare", ...argv);
      await machine.sh("rm -r /var/lib/rkt/volumes/db; mkdir /var/lib/rkt/volumes/db");
      await machine.ok("run-prepared", uuid);
      expect(await journalOf(uuid)).toBe(seen);
      expect(await machine.sh("stat -c %u:%g /var/lib/rkt/volumes/db/new")).toBe("1000:1001");
    },
    scaled(60_000),
  );

  it(
    "protects directories of the machine, except from the users that own them and with idmap",
    async () => {
      await machine.sh(
        "mkdir -p /run/srv/own /run/srv/root; echo secret >/run/srv/root/file; chmod 600 /run/srv/root/file; chown 10008 /run/srv/own",
      );
      const volumes = ["--volume=own,kind=host,source=/run/srv/own", "--volume=root,kind=host,source=/run/srv/root"];
      const mounts = ["--mount=volume=own,target=/own", "--mount=volume=root,target=/root", "--user=0"];
      const script = "stat -c %u /own /root; touch /own/new && echo written; cat /root/file";
      const flags = ["--net=none", "--uidmap=0:1000000:65535", "--uidmap=+0:10008:1"];
      const said = await output([...flags, ...volumes], "web", script, mounts);
      expect(said.split("\n")).toEqual(["0", "65534", "written", "cat: can't open '/root/file': Permission denied"]);
      expect(await machine.sh("stat -c %u /run/srv/own/new")).toBe("10008");
      const mapped = volumes.map((volume) => `${volume},idmap=true`);
      expect(await output([...flags, ...mapped], "web", "cat /root/file", mounts)).toBe("secret");
    },
    scaled(60_000),
  );

  it(
    "maps a directory behind a link, and lets root append to /etc/hosts",
    async () => {
      await machine.sh(
        "mkdir -p /run/real; echo secret >/run/real/file; chmod 600 /run/real/file; ln -s real /run/link",
      );
      const flags = ["--net=none", "--private-users", "--volume=a,kind=host,source=/run/link,idmap=true"];
      const script = "cat /a/file; echo 10.0.0.1 added >>/etc/hosts; tail -1 /etc/hosts";
      expect(await output(flags, "box", script, ["--mount=volume=a,target=/a"])).toBe("secret\n10.0.0.1 added");
    },
    scaled(60_000),
  );

  it(
    "only reads a file system without idmapped mounts",
    async () => {
      // Like NFS, ramfs has none.
      await machine.sh("mkdir /run/share; mount -t ramfs share /run/share; echo public >/run/share/file");
      const flags = ["--net=none", "--private-users", "--volume=a,kind=host,source=/run/share,idmap=true"];
      const mount = "--mount=volume=a,target=/a";
      expect((await machine.do("prepare", ...flags, "box", mount)).error).toMatch(
        /\/run\/share .*\(ramfs\).*mount it read-only/,
      );
      expect(await output(flags, "box", "cat /a/file", [`${mount},readOnly=true`])).toBe("public");
    },
    scaled(60_000),
  );

  it("refuses an image whose user has no ID in the namespace", async () => {
    const { error } = await machine.do("prepare", "--net=none", "--private-users", "large");
    expect(error).toContain("the user 100000 is not in the container's user namespace");
  });

  it("keeps the IDs with keep-id, without privileges on the machine", async () => {
    const flags = ["--net=none", "--uidmap=0:0:4294967295", "--volume=host,kind=host,source=/run"];
    const script =
      "id -u; touch /host/file && stat -c %u /host/file; mount -t tmpfs x /host || echo refused; readlink /proc/self/ns/user";
    const said = await output(flags, "box", script, ["--mount=volume=host,target=/host", "--caps-add=CAP_SYS_ADMIN"]);
    expect(said.split("\n").slice(0, 2)).toEqual(["0", "0"]);
    expect(said).not.toContain(await machine.sh("readlink /proc/1/ns/user"));
  });

  it("shares processes and memory with the machine if it should", async () => {
    const script =
      "readlink /proc/self/ns/pid; readlink /proc/self/ns/ipc; readlink /proc/self/ns/cgroup; ls /dev/shm; cat /proc/1/comm";
    const shared = ["--pid=host", "--ipc=host", "--cgroupns=host"];
    await machine.sh("touch /dev/shm/machine");
    const expected = await machine.sh(script);
    expect(expected).toContain("machine");
    expect(await output(["--net=none", ...shared], "box", script)).toBe(expected);
    expect(await output(["--net=none", ...shared, "--private-users"], "box", script)).toBe(expected);
    expect(await output(["--net=none"], "box", script)).not.toContain("machine");
  });
});
