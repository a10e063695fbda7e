import { writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { loadConfig, loadValidConfig } from "./config.ts";
import { parseConfFile, parseMetadata } from "./settings.ts";

const NONE = { config: "/dev/null" };
const load = ({ config, ...flags }: Record<string, string>, env: Record<string, string>) =>
  loadConfig(new Map(Object.entries(flags)), env, config);

describe("the sources of settings", () => {
  it("flags take precedence over variables, variables over the file, the file over defaults", async () => {
    await using dir = await tempDir("fleetd-config");
    const config = dir.join("fleet.conf");
    await writeFile(
      config,
      '# comment\n[section]\nagent_ttl = "10s"\ntoken_limit=7\nmetadata = disk=ssd, rack=1,rack=2\nverbosity=1\n',
    );
    const env = { FLEET_TOKEN_LIMIT: "8", FLEET_VERBOSITY: "2", FLEET_CONFIG: config };
    const found = load({ verbosity: "3" }, env);
    expect([found.ttlMs, found.tokenLimit, found.verbosity]).toEqual([10_000, 8, 3]);
    expect(found.machine.metadata).toEqual({ disk: "ssd", rack: "2" });
    expect(found.etcd.keyPrefix).toBe("/_coreos.com/fleet/");
  });

  it.each([
    ["http://a:1,http://b:2", ["http://a:1", "http://b:2"]],
    ['["http://a:1","http://b:2"]', ["http://a:1", "http://b:2"]],
  ])("etcd_servers %s", (text, want) => {
    expect(load({ ...NONE, etcd_servers: text }, {}).etcd.servers).toEqual(want);
  });

  it("empty variables have no effect", async () => {
    await using dir = await tempDir("fleetd-config");
    await writeFile(dir.join("fleet.conf"), "metadata = disk=ssd\n");
    const env = { FLEET_METADATA: "", FLEET_DISABLE_ENGINE: "", FLEET_ETCD_SERVERS: "" };
    expect(load({ config: dir.join("fleet.conf") }, env)).toMatchObject({
      machine: { metadata: { disk: "ssd" } },
      hasEngine: true,
      etcd: { servers: ["http://127.0.0.1:2379"] },
    });
  });

  it("the agent's state is kept beside the units directory", () => {
    expect(load(NONE, {}).memoryPath).toBe("/run/fleet/agent.json");
    expect(load({ ...NONE, units_directory: "/x/y/units" }, {}).memoryPath).toBe("/x/y/agent.json");
  });

  it("serves a web page only if an address is set", () => {
    expect(load(NONE, {}).console).toBeUndefined();
    expect(load(NONE, { FLEET_CONSOLE: "http://127.0.0.1:8080" }).console).toBe("http://127.0.0.1:8080");
    expect(() => load({ ...NONE, console: "8080" }, {})).toThrow('--console is not http://host:port: "8080"');
    expect(load({ ...NONE, console: "http://[::1]:0" }, {}).console).toBe("http://[::1]:0");
    for (const host of ["0.0.0.0", "10.0.0.5", "fleet.example", "[::]"]) {
      expect(() => load({ ...NONE, console: `http://${host}:8080` }, {})).toThrow(
        "a tunnel: ssh -L 8080:127.0.0.1:8080",
      );
    }
  });

  it("warns about settings without effect", () => {
    expect(load({ ...NONE, engine_reconcile_interval: "2" }, {}).warnings).toEqual([
      "engine_reconcile_interval has no effect: the engine acts on changes and does not poll",
    ]);
  });
});

describe("values of fleet.conf", () => {
  it.each([
    ["http://127.0.0.1:2379 # local member", "http://127.0.0.1:2379"],
    ["http://a:1 ; old: http://b:1", "http://a:1"],
    ['"a#b;c"', "a#b;c"],
    ["'a#b' # why", "a#b"],
    ['"a"b"', 'a"b'],
    ["# none", ""],
  ])("%s", (text, want) => {
    const warnings: string[] = [];
    const found = parseConfFile(`ETCD_SERVERS = ${text}`, "f", (warning) => warnings.push(warning));
    expect([found.get("etcd_servers"), warnings]).toEqual([want, []]);
  });

  it("warns when a value may have been cut by mistake", async () => {
    await using dir = await tempDir("fleetd-config");
    await writeFile(dir.join("fleet.conf"), "etcd_username=root\netcd_password=se#cret\n");
    const { etcd, warnings } = load({ config: dir.join("fleet.conf") }, {});
    expect(etcd.credentials?.password).toBe("se");
    expect(warnings).toEqual([
      expect.stringContaining('line 2: etcd_password ends before the first "#"; quote the value'),
    ]);
    expect(warnings.join()).not.toContain("cret");
  });

  it("a file in UTF-16 is refused by name, and old Mac line ends are read", async () => {
    await using dir = await tempDir("fleetd-config");
    await writeFile(dir.join("fleet.conf"), "name=a\n", "utf16le");
    expect(() => load({ config: dir.join("fleet.conf") }, {})).toThrow("fleet.conf is UTF-16 text");
    await writeFile(dir.join("fleet.conf"), "# comment\rname=a\r");
    expect(load({ config: dir.join("fleet.conf") }, {}).name).toBe("a");
  });
});

describe("invalid settings", () => {
  it.each<[string, Record<string, string>, Record<string, string>, string]>([
    ["an unknown variable", {}, { FLEET_BOGUS: "1" }, "unknown environment variable FLEET_BOGUS"],
    ["a short ttl", { agent_ttl: "1s" }, {}, "--agent-ttl must be at least 2s"],
    ["an invalid duration", { agent_ttl: "soon" }, {}, '--agent-ttl is not a duration such as 5s: "soon"'],
    ["a number out of range", { token_limit: "0" }, {}, '--token-limit is not a whole number from 1 to 65535: "0"'],
    ["an invalid boolean", { disable_engine: "maybe" }, {}, '--disable-engine is neither true nor false: "maybe"'],
    ["an unknown unit manager", { unit_manager: "runit" }, {}, '--unit-manager is systemd or embedded, not "runit"'],
    ["metadata without =", { metadata: "disk" }, {}, '--metadata is not k=v,k=v: "disk"'],
    ["an empty list of servers", { etcd_servers: "" }, {}, "--etcd-servers names no endpoint"],
    ["an incomplete JSON list", { etcd_servers: "[1" }, {}, '--etcd-servers is not a JSON list of strings: "[1"'],
    ["a certificate without key", { etcd_certfile: "/dev/null" }, {}, "--etcd-certfile and --etcd-keyfile go together"],
    ["a missing file", { etcd_cafile: "/nowhere" }, {}, "--etcd-cafile: cannot read /nowhere"],
    ["a machine id with a slash", { machine_id: "a/b" }, {}, 'machine id "a/b" is not 1 to 64 letters and digits'],
    [
      "an address with a path",
      { advertise_url: "http://a/b" },
      {},
      '--advertise-url is not http://host:port: "http://a/b"',
    ],
  ])("rejects %s", (_title, flags, env, message) => {
    expect(() => load({ ...NONE, ...flags }, env)).toThrow(message);
  });

  it.each([
    ["bogus = 1", 'f, line 1: unknown key "bogus"'],
    ["\nagent_ttl", "f, line 2: expected key = value"],
  ])("rejects fleet.conf with %j", (text, message) => {
    expect(() => parseConfFile(text, "f")).toThrow(message);
  });
});

it("rejects any invalid text with a ConfigError", () => {
  const only = (fn: () => unknown) => {
    try {
      fn();
      return true;
    } catch (error) {
      return (error as { code?: string }).code === "ERR_CONFIG";
    }
  };
  fc.assert(
    fc.property(fc.string(), (text) => {
      expect(only(() => parseConfFile(text, "f"))).toBe(true);
      expect(only(() => load({ ...NONE, agent_ttl: text, listen: text }, {}))).toBe(true);
      expect(only(() => parseMetadata([text]))).toBe(true);
    }),
  );
});

it("keeps the valid ones of wrong settings, for the admin API", () => {
  const env = {
    FLEET_JOIN_FILE: "/join.env",
    FLEET_METADATA: "disk:ssd",
    FLEET_TYPO: "1",
    FLEET_AGENT_TTL: "soon",
    FLEET_PUBLIC_IP: "10.0.0.7",
    FLEET_LISTEN: "https://0.0.0.0:7",
    FLEET_TRUST_DIRECTORY: "/trust",
    FLEET_MACHINE_ID: "m1",
  };
  expect(loadValidConfig(new Map(), env, "/nowhere", [])).toMatchObject({
    trust: { directory: "/trust", joinFile: "/join.env" },
    machine: { publicIp: "10.0.0.7", metadata: {} },
    listen: ["https://0.0.0.0:7"],
    ttlMs: 4_000,
  });
  expect(loadValidConfig(new Map(), env, undefined, ["listen"])?.listen).toEqual(["unix:///var/run/fleet.sock"]);
});
