import { mkdir, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { formatErrorChain } from "@keelson/types";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { loadConfig } from "./config.ts";
import { parseEnvironment, SETTINGS, type SettingName, variableOf, withoutEmpty } from "./settings.ts";

const MACHINE = { machineId: "0123456789abcdef0123456789abcdef", hostname: "node-1" };
const load = (env: Record<string, string>, directories: string[] = []) => loadConfig(env, MACHINE, directories);
const URL_SET = { UPDATED_CINCINNATI_BASE_URL: "http://updates:8080/" };

const window = (start: string, length: string) => ({
  UPDATED_UPDATES_WINDOW_START: start,
  UPDATED_UPDATES_WINDOW_LENGTH: length,
});

/** Returns the error that `updated` prints. */
function refusalOf(work: () => unknown): string {
  try {
    work();
    return "";
  } catch (error) {
    return formatErrorChain(error);
  }
}

describe("sources of settings", () => {
  it("prefers the environment, then /run, /etc, /usr/lib and the defaults", async () => {
    await using dir = await tempDir("updated-config");
    const [usr, etc, run] = ["usr", "etc", "run"].map((name) => dir.join(name)) as [string, string, string];
    for (const path of [usr, etc, run]) await mkdir(path);
    await writeFile(
      `${usr}/10-a.toml`,
      '[updates]\nstrategy = "etcd-lock"\n[identity]\nstream = "usr"\ngroup = "usr"\n',
    );
    await writeFile(`${etc}/20-b.toml`, '[identity]\nstream = "etc"\nrollout_wariness = 0.5\n[lock]\nttl_secs = 60\n');
    await writeFile(`${run}/20-b.toml`, "[identity]\nrollout_wariness = 0.25\n");
    await writeFile(`${run}/README`, "not read");
    const found = load({ UPDATED_LOCK_TTL_SECS: "120", ...URL_SET }, [usr, etc, run, dir.join("none")]);
    expect(found.strategy).toBe("etcd-lock");
    expect(found.policy).toMatchObject({ needsLock: true, isEnabled: true, machine: "node-1", steadyMs: 300_000 });
    // The file of /run hides the one of the same name in /etc.
    expect([found.identity.stream, found.identity.group, found.identity.rolloutWariness]).toEqual(["usr", "usr", 0.25]);
    expect(found.lock.ttlMs).toBe(120_000);
    expect(found.repositoryUrl).toBe("http://updates:8080/repo");
  });

  it("warns of a file with the wrong ending", async () => {
    await using dir = await tempDir("updated-config");
    await writeFile(dir.join("90-off.yaml"), "[updates]\nenabled = false\n");
    expect(load(URL_SET, [dir.path]).warnings).toEqual([`${dir.join("90-off.yaml")} is ignored: only *.toml is read`]);
  });

  it("ignores spaces around a URL", () => {
    expect(load({ UPDATED_CINCINNATI_BASE_URL: " http://updates:8080/ " }).baseUrl).toBe("http://updates:8080");
  });

  it("warns that updates are disabled without an update server", () => {
    const { policy, warnings } = load({});
    expect(policy.isEnabled).toBe(false);
    expect(warnings).toEqual(["no update server is set (cincinnati.base_url), so updates are disabled"]);
    expect(load({ UPDATED_UPDATES_ENABLED: "false" }).warnings).toEqual([]);
  });

  it("derives a stable id for the server from the machine id", () => {
    const { nodeUuid } = load({}).identity;
    expect(nodeUuid).toMatch(/^[0-9a-f]{32}$/);
    expect(nodeUuid).not.toBe(MACHINE.machineId);
    expect(load(URL_SET).identity.nodeUuid).toBe(nodeUuid);
  });

  it("accepts Zincati's strategy immediate", () => {
    expect(load({ UPDATED_UPDATES_STRATEGY: "immediate" }).strategy).toBe("reboot");
  });

  it("splits lists in variables at commas", () => {
    expect(load({ UPDATED_HEALTH_BUILTIN: "systemd, fleetd" }).health.builtin).toEqual(["systemd", "fleetd"]);
    expect(load({ UPDATED_HEALTH_BUILTIN: "" }).health.builtin).toEqual([]);
  });

  it("treats an empty variable as not set, unless its setting is a list that may be empty", () => {
    const names = ["UPDATED_UPDATES_ENABLED", "UPDATED_LOCK_ETCD_ENDPOINTS", "UPDATED_HEALTH_BUILTIN"];
    const env = Object.fromEntries(names.map((name) => [name, ""]));
    expect(withoutEmpty({ ...env, UPDATED_LOG_LEVEL: "warn" })).toEqual({
      UPDATED_HEALTH_BUILTIN: "",
      UPDATED_LOG_LEVEL: "warn",
    });
  });
});

describe("rejects", () => {
  it.each<[Record<string, string>, string]>([
    [{ UPDATED_BOGUS: "1" }, "unknown environment variable UPDATED_BOGUS"],
    [
      { UPDATED_UPDATES_STRATEGY: "fleet_lock" },
      'updates.strategy is "fleet_lock", none of reboot, etcd-lock, best-effort, off',
    ],
    [{ UPDATED_UPDATES_ENABLED: "maybe" }, 'updates.enabled is "maybe", but true or false is needed'],
    [{ UPDATED_IDENTITY_ROLLOUT_WARINESS: "2" }, "identity.rollout_wariness is 2, but a number from 0 to 1 is needed"],
    [{ UPDATED_AGENT_TIMING_STEADY_INTERVAL_SECS: "0" }, "is 0, but a number of seconds of at least 1 is needed"],
    [{ UPDATED_CINCINNATI_BASE_URL: "ftp://x" }, 'cincinnati.base_url is not an http or https address: "ftp://x"'],
    [
      { UPDATED_CINCINNATI_BASE_URL: "http://machine:se#cret@updates:8080" },
      'not an http or https address: "http://…@updates:8080"; escape special characters of the password, such as # by %23',
    ],
    [{ UPDATED_UPDATES_WINDOW_START: "Thu 23:00" }, "updates.window.start and updates.window.length go together"],
    [{ UPDATED_UPDATES_WINDOW_DAYS: "Sat" }, "updates.window.start and updates.window.length go together"],
    [
      window("Sat,Sun 22:30", "1h"),
      'several days go into updates.window.days: unable to parse start: invalid day of week "Sat,Sun"',
    ],
    [window("Saturday 22:30", "1h"), 'invalid day of week "Saturday"'],
    [window("22:30", "60"), 'missing unit in duration "60"'],
    [{ ...window("22:30", "1h"), UPDATED_UPDATES_WINDOW_TIME_ZONE: "Europe/Bonn" }, 'unknown time zone "Europe/Bonn"'],
    [
      {
        UPDATED_LOCK_ETCD_CAFILE: "/dev/null",
        UPDATED_LOCK_ETCD_CERTFILE: "/dev/null",
        UPDATED_LOCK_ETCD_KEYFILE: "/dev/null",
      },
      "cannot be used",
    ],
    [{ UPDATED_HEALTH_BUILTIN: "dns" }, 'health.builtin is "dns", none of systemd, etcd, fleetd'],
    [{ UPDATED_LOCK_ETCD_KEYFILE: "/x" }, "lock.etcd_certfile and lock.etcd_keyfile go together"],
    [{ UPDATED_LOCK_ETCD_CAFILE: "/nowhere" }, "lock.etcd_cafile: cannot read /nowhere"],
  ])("%j", (env, message) => expect(refusalOf(() => load(env))).toContain(message));

  it.each<[string | Buffer, string]>([
    ["[updates]\nstrategy = true\n", "updates.strategy is true, but a string is needed"],
    ["[updates]\nstratgy = 'x'\n", "unknown setting updates.stratgy"],
    ["[updates\n", "cannot use"],
    ["[updates]\nstrategy = 'periodic'\n", 'write "reboot" or "etcd-lock" instead, with updates.window.start'],
    ["[updates]\nfleet_lock.base_url = 'http://x'\n", 'write updates.strategy = "etcd-lock"'],
    [
      '[[updates.periodic.window]]\ndays = ["Sat", "Sun"]\nstart_time = "23:15"\nlength_minutes = 90\n',
      'write instead: updates.window.start = "23:15", updates.window.length = "90m", updates.window.days = ["Sat","Sun"]',
    ],
    [Buffer.from("[updates]\n", "utf16le"), "is UTF-16 text"],
    [Buffer.from("# für alle\n", "latin1"), "is not UTF-8 but a legacy code page"],
  ])("a file with %j", async (text, message) => {
    await using dir = await tempDir("updated-config");
    await writeFile(dir.join("10-x.toml"), text);
    expect(refusalOf(() => load({}, [dir.path]))).toContain(message);
  });

  it("an empty machine id", () => {
    expect(() => loadConfig({}, { machineId: "", hostname: "x" }, [])).toThrow("/etc/machine-id is empty");
  });
});

it("reads files with the line ends of old Macs", async () => {
  await using dir = await tempDir("updated-config");
  await writeFile(dir.join("10-x.toml"), '# comment\r[updates]\rstrategy = "etcd-lock"\r');
  expect(load({}, [dir.path]).strategy).toBe("etcd-lock");
});

it("a window on several days", () => {
  const env = { ...window("22:30", "1h"), UPDATED_UPDATES_WINDOW_DAYS: "Sat,Sun" };
  expect(load(env).window).toMatchObject({ weekdays: [0, 6], lengthMs: 3_600_000 });
});

describe("update.conf of CoreOS", () => {
  const withConf = async (text: string, env: Record<string, string> = {}) => {
    await using dir = await tempDir("updated-config");
    await writeFile(dir.join("update.conf"), text);
    const conf = dir.join("update.conf");
    const { warnings, ...config } = loadConfig({ ...URL_SET, ...env }, MACHINE, [], [dir.join("none"), conf]);
    return { ...config, warnings: warnings.map((warning) => warning.replace(conf, "FILE")) };
  };

  it("turns reboots off, with a warning", async () => {
    expect(await withConf("GROUP=stable\nREBOOT_STRATEGY=off\n")).toMatchObject({
      strategy: "off",
      window: undefined,
      warnings: ["FILE sets updates.strategy = off"],
    });
  });

  it("turns updates off with SERVER=disabled, unless a setting turns them on", async () => {
    const text = "GROUP=stable\nSERVER=disabled\nREBOOT_STRATEGY=reboot\n";
    const found = await withConf(text);
    expect(found.policy.isEnabled).toBe(false);
    expect(found.warnings).toEqual(["FILE sets updates.enabled = false, updates.strategy = reboot"]);
    expect((await withConf(text, { UPDATED_UPDATES_ENABLED: "true" })).policy.isEnabled).toBe(true);
  });

  it("reports a server of another protocol, and keeps its password out of the log", async () => {
    const found = await withConf("SERVER=https://me:secret@omaha.example/v1/update/\n");
    expect(found).toMatchObject({ policy: { isEnabled: true } });
    expect(found.warnings.join()).toMatch(/^a setting of FILE is ignored: .*omaha\.example.*cincinnati\.base_url/);
    expect(found.warnings.join()).not.toContain("secret");
  });

  it("replaces the defaults of the image, but no other settings", async () => {
    await using dir = await tempDir("updated-config");
    await writeFile(dir.join("update.conf"), "REBOOT_STRATEGY=off\n");
    const directories = [dir.join("usr"), dir.join("etc")];
    for (const directory of directories) await mkdir(directory);
    await writeFile(dir.join("usr/10-keelson.toml"), 'updates.strategy = "etcd-lock"\n');
    const strategy = () => loadConfig(URL_SET, MACHINE, directories, [dir.join("update.conf")]).strategy;
    expect(strategy()).toBe("off");
    await writeFile(dir.join("etc/20-mine.toml"), 'updates.strategy = "best-effort"\n');
    expect(strategy()).toBe("best-effort");
  });

  it("sets the reboot window in the machine's time zone, unless a window is set here", async () => {
    const text = "REBOOT_WINDOW_START=14:00\nREBOOT_WINDOW_LENGTH=1h\n";
    expect((await withConf(text)).window).toMatchObject({ startMs: 14 * 3_600_000 });
    const own = await withConf(text, window("3:00", "2h"));
    expect(own).toMatchObject({ window: { startMs: 3 * 3_600_000, zone: { name: "UTC" } }, warnings: [] });
  });

  it("sets the days of the window", async () => {
    const { window: found } = await withConf(
      "REBOOT_WINDOW_START=4:00\nREBOOT_WINDOW_LENGTH=1h\nLOCKSMITHD_REBOOT_WINDOW_DAYS=Sat,Sun\n",
    );
    expect(found?.weekdays).toEqual([0, 6]);
  });

  it("is read like locksmithd does when a window is spread over two files", async () => {
    await using dir = await tempDir("updated-config");
    const files = [dir.join("a.conf"), dir.join("b.conf")];
    await writeFile(files[0] ?? "", "REBOOT_WINDOW_START=14:00\nREBOOT_WINDOW_LENGTH=1h\n");
    await writeFile(files[1] ?? "", "REBOOT_WINDOW_START=15:00\n");
    expect(loadConfig(URL_SET, MACHINE, [], files).window).toMatchObject({ startMs: 15 * 3_600_000 });
  });

  it.each([
    ["REBOOT_STRATEGY=False\n", "unknown strategy: False (one of reboot, etcd-lock, best-effort, off)"],
    ["REBOOT_WINDOW_START=4:00\n", "REBOOT_WINDOW_START and REBOOT_WINDOW_LENGTH go together"],
    [
      "REBOOT_STRATEGY=reboot\nREBOOT_WINDOW_START=soon\nREBOOT_WINDOW_LENGTH=1h\n",
      'unable to parse start: invalid time of day "soon": expected HH:MM',
    ],
  ])("turns reboots off when it is invalid, as locksmithd does not reboot with it: %j", async (text, reason) => {
    expect(await withConf(text)).toMatchObject({
      strategy: "off",
      window: undefined,
      warnings: [
        `a setting of FILE is invalid, so this machine does not reboot until it is corrected: ${reason}`,
        "FILE sets updates.strategy = off",
      ],
    });
    const own = await withConf(text, { UPDATED_UPDATES_STRATEGY: "etcd-lock" });
    expect(own.strategy).toBe("etcd-lock");
  });

  it("sets the etcd cluster and the group of the reboot lock, as Container Linux Configs do", async () => {
    const text = "GROUP=stable\nLOCKSMITHD_GROUP=workers\nLOCKSMITHD_ENDPOINT=http://a:2379, http://b:2379\n";
    expect((await withConf(text)).lock).toMatchObject({
      group: "workers",
      endpoints: ["http://a:2379", "http://b:2379"],
    });
    const own = { UPDATED_LOCK_ETCD_ENDPOINTS: "http://c:2379" };
    expect((await withConf(text, own)).lock).toMatchObject({ group: "workers", endpoints: ["http://c:2379"] });
    const invalid = await withConf("LOCKSMITHD_ENDPOINT='http://a:2379 http://b:2379'\n");
    expect(invalid.lock.endpoints).toEqual(["http://127.0.0.1:2379"]);
    expect(invalid.warnings[0]).toContain("LOCKSMITHD_ENDPOINT is not http://HOST:PORT: http://a:2379 http://b:2379");
    const { lock, warnings } = await withConf(`${text}LOCKSMITHD_ETCD_CAFILE=/none/ca.pem\n`);
    expect(lock).toMatchObject({ group: "workers", endpoints: ["http://a:2379", "http://b:2379"], tls: undefined });
    expect(warnings[0]).toContain("a setting of FILE is ignored: lock.etcd_cafile: cannot read /none/ca.pem");
  });
});

it("has a variable for each setting, which takes any text or rejects it with UpdateConfigError", () => {
  const names = Object.keys(SETTINGS) as SettingName[];
  expect(new Set(names.map(variableOf)).size).toBe(names.length);
  fc.assert(
    fc.property(fc.constantFrom(...names), fc.string(), (name, text) => {
      try {
        parseEnvironment({ [variableOf(name)]: text });
        return true;
      } catch (error) {
        return (error as { code?: string }).code === "ERR_UPDATE_CONFIG";
      }
    }),
  );
});

it.each([
  ["reboot", 15 * 60_000],
  ["best-effort", 15 * 60_000],
  ["etcd-lock", 0],
])(
  "strategy %s: machines that do not wait for each other reboot at different times of the window",
  (strategy, span) => {
    const found = load({ ...URL_SET, ...window("22:30", "2h"), UPDATED_UPDATES_STRATEGY: strategy });
    expect(found.jitterSpanMs).toBe(span);
  },
);
