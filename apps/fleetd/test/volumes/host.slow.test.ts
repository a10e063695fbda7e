import { scaled } from "@keelson/testkit";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { describeUse, lacksPrograms, VOLUMES, VolumeMachine } from "./machine.ts";

/** The cases that wait for timeouts or need further disks run in the group `volume-copies`. */
const isFull = process.env["KEELSON_E2E"] === "full";
/** Appends to two files in turn, so a consistent copy has at most one more line in the first. */
const WRITER = "while :; do echo >>a; echo >>z; sleep 0.02; done";
const IS_CONSISTENT = "d=$(($(wc -l <copy/a) - $(wc -l <copy/z))); [ $d = 0 ] || [ $d = 1 ]";
const NO_UNITS = `[ -z "$(systemctl list-units --no-legend 'keelson-volume-*')" ]`;
const compare = (a: string, b: string) => `rsync -naHAXci --delete --numeric-ids ${a}/ ${b}/`;

describe.skipIf(lacksPrograms("python3", "mkfs.xfs"))("the volumes of a machine with systemd", () => {
  const stack = new AsyncDisposableStack();
  let machine: VolumeMachine;
  const sh = (script: string) => machine.sh(script);
  beforeAll(async () => {
    machine = await VolumeMachine.boot(stack);
  }, scaled(300_000));
  afterAll(() => stack.disposeAsync());
  afterEach(async () => {
    // systemctl exits with 5 if a killed container is gone before it can be stopped.
    await sh(
      "rm -rf /usr/local/bin/rsync /run/held; systemctl kill -s KILL 'rkt-*.service' || :; systemctl stop 'app*' 'rkt-*.service' || [ $? = 5 ]",
    );
    await machine.call("/clean");
    await machine.waitFor(NO_UNITS);
    expect(await sh("find . -path './.incoming/*' -o -path './.staging/*'")).toBe("");
  });

  /** The dash gives its cgroup a name with a backslash. */
  const APP = "app-x@1.service";
  async function startWriter(path: string, settings = "") {
    const stops = "-p Restart=always -p ExecStop=/bin/true -p ExecStopPost=/bin/true";
    await sh(
      `mkdir -p ${path}; cd ${path}; systemd-run -q --collect --same-dir -u ${APP} ${stops} ${settings} sh -c '${WRITER}'`,
    );
    await machine.waitFor(`test -s ${path}/z`);
    return describeUse(path, APP);
  }
  const waitForWrites = async (path: string) =>
    await machine.waitFor(`[ $(wc -l <${path}/z) -gt ${await sh(`wc -l <${path}/z`)} ]`);

  async function startContainer(name: string, podFlags: string[] = [], appFlags: string[] = []) {
    await sh(`install -d -o 1000 -g 1001 -m 750 ${name}; install -o 1000 /dev/null ${name}/first`);
    const volume = [`--volume=v,kind=host,source=${VOLUMES}/${name}`, "busybox", "--mount=volume=v,target=/data"];
    await machine.pods.ok(
      "run",
      "--net=none",
      ...podFlags,
      ...volume,
      ...appFlags,
      "--exec=/bin/sh",
      "--",
      "-c",
      `cd /data; ${WRITER}`,
    );
    await machine.waitFor(`test -s ${name}/z`);
    return await sh("systemctl list-units --plain --no-legend --state=running 'rkt-*.service' | cut -d' ' -f1");
  }

  /** Runs a script whenever rsync starts with a flag. The final pass has `--ignore-times`. */
  const beforeRsync = (flag: string, script: string) =>
    sh(
      `cat >/usr/local/bin/rsync <<'END'\n#!/bin/sh\ncase "$*" in *${flag}*) ${script} ;; esac\nexec /usr/bin/rsync "$@"\nEND\nchmod +x /usr/local/bin/rsync`,
    );
  const holdFinalPass = () =>
    beforeRsync("--ignore-times", "mkdir /run/held && while [ ! -e /run/held/go ]; do sleep 0.1; done");

  it("moves owners, attributes, links and holes, and whatever has changed between the passes", async () => {
    await sh(String.raw`mkdir -p elsewhere v/{a,b,directory}; echo one >single; cd v; echo 1 >a/f; echo 2 >b/f; touch -r a/f b/f
      touch directory/f file gone $'\xff \n'; ln -s $V/elsewhere link; echo old | tee one three '#c' >same; ln one two; ln three four
      truncate -s 100M sparse; head -c 5M /dev/urandom >large; mkfifo fifo; chown 70:71 . same; chmod 4750 same; chmod 700 .
      python3 -c 'import os; os.setxattr("same", "user.a", b"b")'`);
    await machine.waitFor("[ $(($(date +%s) - $(stat -c %Z v/same))) -gt 2 ]");
    const volumes = ["v", "single", "absent"].map((id) => ({
      id,
      path: `${VOLUMES}/${id}`,
      isOptional: id === "absent",
    }));
    await machine.run({ type: "send", volumes, users: [], targetId: "m2" }, "move");
    await expect(machine.run({ type: "install", volumes }, "move", "m2")).rejects.toThrow("is incomplete");
    await sh(String.raw`echo two >single; cd v; mv a t; mv b a; mv t b; rm -r directory file gone link two; mkdir file link
      touch directory file/f link/f; touch -r '#c' ../time; echo new | tee two three '#c' >$'\xff \n'; touch -r ../time '#c'; echo >>sparse`);
    for (let i = 0; i < 2; i++) await machine.run({ type: "finish-send", volumes, targetId: "m2" }, "move");
    expect(await machine.run({ type: "install", volumes }, "move", "m2")).toEqual({ setAside: [] });
    expect(await sh(`${compare("v", "v-moved")}; ls elsewhere; cat single-moved`)).toBe("two");
    await sh("[ ! v-moved/one -ef v-moved/two ]; [ $(stat -c %b v-moved/sparse) -lt 100 ]; [ ! -e absent-moved ]");
    await sh(". /usr/lib/rkt/rt-lib; touch -d tomorrow v-moved; is_filled $V/v-moved; echo late >v/one");
    await expect(machine.run({ type: "finish-send", volumes, targetId: "m2" }, "move")).rejects.toThrow(
      "has changed since",
    );
  });

  it("measures known volumes and orphans, but no scratch space", async () => {
    await sh(
      "mkdir -p .units/db@1/{%2Fdata,%2Ftmp} ../projects/p/{used,orphan,empty/x}; cd ../projects/p; head -c 1M /dev/zero | tee used/f >orphan/f",
    );
    const found = JSON.stringify(
      await machine.call("/scan", ["/var/lib/rkt/projects/p/used", "/home/missing", "docker:x"]),
    );
    expect(found).toMatch(/p\/used","sizeBytes":10\d{5}\}.*%2Fdata.*p\/orphan/);
    expect(found).not.toMatch(/%2Ftmp|empty|missing|docker|\.incoming|lost/);
  });

  it("freezes a container, reads BackupLive= in place, and refuses to delete its volume", async () => {
    const unit = await startContainer("box");
    await sh("mkdir box/'up[1]'; ln -s /etc box/link");
    await beforeRsync("--ignore-times", `echo live >${VOLUMES}/box/'up[1]'/f`);
    const use = describeUse("box", unit, {
      livePaths: ["up[1]", "link", "link/ssl", "none"].map((name) => `${VOLUMES}/box/${name}`),
    });
    expect((await machine.copy(use)).pauseMs).toBeGreaterThan(0);
    expect(await sh(`${IS_CONSISTENT}; cat copy/up*/f; readlink copy/link`)).toBe("live\n/etc");
    await sh(`grep -q $(systemctl show --value -p InvocationID ${unit}) /run/rkt/thawed`);
    await waitForWrites("box");
    await expect(machine.run({ type: "remove", ...use, copies: [], isWhole: true })).rejects.toThrow(unit);
  });

  it("does not follow a link that replaces a directory during the copy", async () => {
    await sh("mkdir -p swap/d other; echo own >swap/d/f; echo foreign >other/f");
    await beforeRsync(
      "--ignore-times",
      `cd ${VOLUMES}; mv swap/d d; ln -s $PWD/other swap/d; cat $(echo /run/fleet/m1/*/view-*)/data/d/f >read 2>&1`,
    );
    await machine.copy(describeUse("swap"));
    expect(await sh("cat read")).toContain("Too many levels of symbolic links");
    await expect(machine.copy(describeUse("swap/d"))).rejects.toThrow("a service could have created");
  });

  it.each(["agent", "keelson-volume-????????.service", ...(isFull ? ["keelson-volume-*"] : [])])(
    "thaws a unit when %s is killed",
    async (victim) => {
      const use = await startWriter("killed");
      await holdFinalPass();
      const outcome = Promise.allSettled([machine.run({ type: "export", ...use })]);
      await machine.waitFor("test -d /run/held");
      await sh(
        `grep -q keelson-frozen /proc/$(systemctl show --value -p MainPID ${APP})/cgroup; kill -9 $(systemctl show --value -p MainPID '${victim}')`,
      );
      expect(await outcome).toMatchObject([{ status: "rejected" }]);
      await waitForWrites("killed");
      await machine.waitFor(`${NO_UNITS}; [ -z "$(find /sys/fs/cgroup -name keelson-frozen)" ]`);
      if (victim === "agent") await machine.startAgent();
    },
  );

  it("lets the fence kill a frozen unit, and copies again after its restart", async () => {
    const use = await startWriter("fenced");
    await holdFinalPass();
    const copying = machine.copy(use);
    await machine.waitFor("test -d /run/held");
    await sh(`sh ${import.meta.dirname}/../../../../image/rootfs/usr/lib/keelson/fleet-fence kill ${APP}`);
    await machine.waitFor(`[ $(systemctl show --value -p NRestarts ${APP}) -ge 1 ]`);
    await waitForWrites("fenced");
    const lines = await sh("wc -l <fenced/z; touch /run/held/go");
    await copying;
    await sh(`[ $(wc -l <copy/z) -ge ${lines} ]`);
  });

  const COMMAND = ["sh", "-ec", 'id -u >"$(env | sed -n s,^BACKUP_DIRECTORY=,,p)/user"'];
  it.each([
    ["root", [], [], "0"],
    ["reader", [], ["--user=1000", "--readonly-rootfs"], "1000"],
    ...(isFull ? [["mapped", ["--private-users"], ["--user=1000", "--readonly-rootfs"], "1000"]] : []),
  ] as [string, string[], string[], string][])(
    "runs BackupCommand= in the container %s",
    async (name, podFlags, appFlags, uid) => {
      await machine.copy(describeUse(name, await startContainer(name, podFlags, appFlags), { backupCommand: COMMAND }));
      expect(await sh("ls copy; cat copy/user; stat -c %u copy/user; stat -c %u:%g:%a copy")).toBe(
        `user\n${uid}\n1000\n1000:1001:750`,
      );
      expect(await sh("grep -s /run/backup /proc/[0-9]*/mountinfo || :")).toBe("");
    },
  );

  it("runs BackupCommand= beside a unit with DynamicUser=, and rejects a failure or an empty result", async () => {
    await sh(
      `systemd-run -q --collect -u app -p Type=exec -p DynamicUser=yes -p StateDirectory=app -E "WORD=it's" sleep 999`,
    );
    const copy = (...backupCommand: string[]) =>
      machine.copy(describeUse("/var/lib/app", "app.service", { backupCommand }));
    await copy("sh", "-c", 'echo "$WORD" $(($(id -u) > 60000)) >/run/backup/var/lib/app/f');
    expect(await sh("cat copy/f")).toBe("it's 1");
    await expect(copy("sh", "-c", "echo no database >&2; exit 3")).rejects.toThrow("exit code 3: no database");
    await expect(copy("touch", "$BACKUP_DIRECTORY/empty")).rejects.toThrow("wrote no data");
  });

  if (!isFull) return;

  it("ends BackupCommand= with a killed worker, and runs it again", async () => {
    const unit = await startContainer("again");
    const outcome = Promise.allSettled([
      machine.run({ type: "export", ...describeUse("again", unit, { backupCommand: ["sleep", "777"] }) }),
    ]);
    await machine.waitFor("pgrep -xf 'sleep 777'");
    await sh("kill -9 $(systemctl show --value -p MainPID 'keelson-volume-????????.service')");
    await outcome;
    await machine.waitFor("! pgrep -xf 'sleep 777'");
    await machine.call("/clean");
    await machine.copy(describeUse("again", unit, { backupCommand: COMMAND }));
    expect(await sh("ls copy")).toBe("user");
  });

  it("installs an old copy for a unit with DynamicUser=", async () => {
    const start = (command: string) =>
      sh(`systemd-run -q --pipe -p DynamicUser=yes -p StateDirectory=dyn sh -c '${command}'`);
    const { volumes } = describeUse("/var/lib/dyn");
    await start("echo old >/var/lib/dyn/f");
    await machine.run({ type: "set-aside", volumes }, "away");
    await machine.run({ type: "install", volumes, copy: "away" });
    expect(await start("echo new >>/var/lib/dyn/f; cat /var/lib/dyn/f")).toBe("old\nnew");
  });

  it("thaws before the watchdog fires, and reports the live read as inconsistent", async () => {
    const script = `while :; do systemd-notify WATCHDOG=1; sleep 1; done & ${WRITER}`;
    await sh(
      `mkdir dog; cd dog; touch a; systemd-run -q --same-dir -u app -p WatchdogSec=9 -p NotifyAccess=all sh -c '${script}'`,
    );
    await holdFinalPass();
    expect(await machine.backUpAndRestore(describeUse("dog", "app.service"))).toMatch(
      /pause of 3.0 s.*BackupLive=.*BackupCommand=.*XFS/,
    );
    await waitForWrites("dog");
  });

  it("uses reflinks on XFS, where a second copy would not fit", async () => {
    await machine.mountDisk("/mnt/xfs", "xfs", "320M");
    await sh(
      "mkdir -p /mnt/xfs/v/d/{live,other}; cd /mnt/xfs/v; head -c 150M /dev/zero >d/large; touch d/{live,other}/f",
    );
    await startWriter("/mnt/xfs/v");
    for (const livePaths of [[], ["/mnt/xfs/v/d/live"]]) {
      await machine.copy(describeUse("/mnt/xfs/v", APP, { livePaths }));
      expect(await sh(`${IS_CONSISTENT}; ${compare("/mnt/xfs/v/d", "copy/d")}`)).toBe("");
    }
  });

  it("reads live without room for staging, and stops a move that fills the disk", async () => {
    await machine.mountDisk("/mnt/small", "ext4", "32M");
    await sh("mkdir /mnt/small/v; head -c 16M /dev/urandom >/mnt/small/v/large");
    await machine.copy(describeUse("/mnt/small/v"));
    await expect(machine.copy(await startWriter("/mnt/small/v"))).rejects.toThrow(/inconsistent.*not enough room/);
    await expect(machine.run({ type: "send", ...describeUse("/mnt/small/v"), targetId: "m2" })).rejects.toThrow(
      /not enough room|No space left/,
    );
  });

  it("copies a volume that is a mount point, but does not move it", async () => {
    await machine.mountDisk(`${VOLUMES}/disk`, "ext4", "16M");
    await machine.mountDisk(`${VOLUMES}/disk/inner`, "ext4", "16M");
    await sh("echo data >disk/inner/f");
    await machine.copy(describeUse("disk"));
    expect(await sh("cat copy/inner/f")).toBe("data");
    await expect(machine.run({ type: "send", ...describeUse("disk"), targetId: "m2" })).rejects.toThrow(
      "is a mount point",
    );
  });

  it("ends both sides of a cancelled move, and starts it again", async () => {
    const use = await startWriter("cancelled");
    await beforeRsync("--daemon", "mkdir /run/held 2>/dev/null && sleep 999");
    const cancel = new AbortController();
    const outcome = Promise.allSettled([
      machine.run({ type: "send", ...use, targetId: "m2" }, "cancelled", "m1", cancel.signal),
    ]);
    await machine.waitFor("test -d /run/held");
    cancel.abort();
    await outcome;
    await machine.waitFor(NO_UNITS);
    await machine.run({ type: "send", ...use, targetId: "m2" }, "cancelled");
    const finish = () => machine.run({ type: "finish-send", ...use, targetId: "m2" }, "cancelled");
    await expect(finish()).rejects.toThrow("writes to it");
    await sh(`systemctl stop ${APP}`);
    await finish();
    await machine.run({ type: "install", ...use }, "cancelled", "m2");
    expect(await sh(compare("cancelled", "cancelled-moved"))).toBe("");
  });
});
