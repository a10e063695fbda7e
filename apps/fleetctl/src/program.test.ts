import { writeFile } from "node:fs/promises";
import { eventually, tempDir } from "@keelson/testkit";
import { VERSION } from "@keelson/types";
import { UnitManagerError } from "@keelson/unit";
import { describe, expect, it, vi } from "vitest";
import { answerCalls, HELLO, IDS, ok, TestFleet } from "./testing.ts";

const fleet = new TestFleet();
const fleetctl = fleet.fleetctl.bind(fleet);
const fails = (stderr: string, exitCode = 1) => ({ exitCode, stdout: "", stderr });

describe("lists", () => {
  it("list-machines", async () => {
    expect(await fleetctl("list-machines")).toEqual(
      ok("MACHINE\t\tIP\t\tMETADATA\n113f16a7...\t172.17.8.103\taz=1,disk=ssd\n22222222...\t-\t\t-\n"),
    );
    expect(await fleetctl("list-machines -no-legend -l -fields machine")).toEqual(ok(`${IDS.join("\n")}\n`));
  });

  it("list-units and list-unit-files", async () => {
    fleet.files["hello.service"] = `${HELLO}\n[X-Fleet]\nMachineID=113f16a7\n`;
    fleet.files["g.service"] = `${HELLO}\n[X-Fleet]\nGlobal=true\n`;
    await fleetctl("start hello.service");
    await fleetctl("submit g.service");
    expect(await fleetctl("list-units")).toEqual(
      ok("UNIT\t\tMACHINE\t\t\t\tACTIVE\tSUB\nhello.service\t113f16a7.../172.17.8.103\tactive\trunning\n"),
    );
    const { stdout } = await fleetctl("list-unit-files");
    expect(stdout).toMatch(
      /^UNIT\t\tHASH\tDSTATE\t\tSTATE\t\tTARGET\ng\.service\t[0-9a-f]{7}\tinactive\t-\t\tglobal\nhello\.service\t[0-9a-f]{7}\tlaunched\tlaunched\t113f16a7\.\.\.\/172\.17\.8\.103\n$/,
    );
    expect((await fleetctl("list-unit-files --fields desc,global,tmachine --no-legend")).stdout).toBe(
      "Hello\ttrue\tglobal\nHello\tfalse\t113f16a7.../172.17.8.103\n",
    );
    expect((await fleetctl("list-units --fields hash --full --no-legend")).stdout).toMatch(/^[0-9a-f]{40}\n$/);
    const json = JSON.parse((await fleetctl("list-units -o json")).stdout) as { name: string }[];
    expect(json.map((state) => state.name)).toEqual(["hello.service"]);
    expect(JSON.parse((await fleetctl("-o=json list-units")).stdout)).toEqual(json);
  });

  it.each([
    ["list-units --fields bogus", 'Invalid key in output format: "bogus"\n'],
    ["list-units --fields=", "Must define output format\n"],
    ["list-units -o yaml", 'unknown output "yaml": text or json\n'],
  ])("%s", async (line, text) => {
    expect(await fleetctl(line)).toEqual(fails(text));
  });
});

describe("commands", () => {
  it("start and status name the variables that the unit's machine does not set", async () => {
    fleet.files["ip.service"] = HELLO.replace("/bin/hello", "/bin/hello ${COREOS_PRIVATE_IPV4}:80 $HOME");
    const { exitCode, stderr } = await fleetctl("start ip");
    expect([exitCode, stderr]).toEqual([
      0,
      expect.stringMatching(
        /^WARNING: unit ip\.service on \w{8}\.\.\.: \$\{COREOS_PRIVATE_IPV4\} is empty there; .*\/etc\/environment/,
      ),
    ]);
    expect((await fleetctl("status ip")).stdout).toContain("Warning: ${COREOS_PRIVATE_IPV4} is empty");
  });

  it("submit, load, start, restart, stop, unload and destroy print fleet's texts", async () => {
    fleet.files["w.service"] = `${HELLO}\n[X-Fleet]\nMachineID=113f16a7\n`;
    const on = "w.service loaded on 113f16a7.../172.17.8.103\n";
    expect(await fleetctl("submit w.service")).toEqual(ok("Unit w.service inactive\n"));
    expect(await fleetctl("submit w")).toEqual(ok(""));
    expect(await fleetctl("load w")).toEqual(ok(`Unit ${on}`));
    expect(await fleetctl("start w")).toEqual(ok(`Unit ${on.replace("loaded", "launched")}`));
    expect(fleet.managers[0]?.running()).toEqual(["w.service"]);
    expect(await fleetctl("start w")).toEqual(ok(""));
    expect(await fleetctl("restart w")).toMatchObject({ exitCode: 0 });
    expect(await fleetctl("stop w")).toEqual(ok(`Unit ${on}`, "Successfully stopped units [w.service].\n"));
    expect(fleet.managers[0]?.running()).toEqual([]);
    expect(await fleetctl("unload w")).toEqual(
      ok("Unit w.service inactive\n", "Successfully unloaded units [w.service].\n"),
    );
    expect(await fleetctl("stop w")).toEqual(fails("Unable to stop unit w.service in state inactive\n"));
    expect(await fleetctl("restart w")).toEqual(fails("Unable to restart unit w.service in state inactive\n"));
    expect(await fleetctl("destroy w")).toEqual(ok("Destroyed w.service\n"));
    expect(await fleetctl("destroy w")).toEqual(ok("", "Units not found in registry\n"));
  });

  it("destroy reads the variables of a Compose file from --env-file, and accepts --profile", async () => {
    await using directory = await tempDir("destroy");
    await writeFile(directory.join("compose.yaml"), "name: $NAME\nservices: {web: {image: web}}");
    await writeFile(directory.join("prod.env"), "NAME=shop");
    answerCalls({ listServices: () => ({ services: [] }) });
    expect(await fleetctl(`destroy --env-file ${directory.join("prod.env")} --profile a ${directory.path}`)).toEqual(
      ok("", "the project shop has no service of this file\n"),
    );
  });

  it("start and stop print fleet's texts for global units", async () => {
    fleet.files["g.service"] = `${HELLO}\n[X-Fleet]\nGlobal=true\n`;
    expect(await fleetctl("start g.service")).toEqual(
      ok("Unit g.service inactive\nTriggered global unit g.service start\n"),
    );
    await eventually(() => fleet.managers.every((manager) => manager.running().includes("g.service")));
    expect(await fleetctl("stop g.service")).toMatchObject(
      ok("Triggered global unit g.service stop\n", expect.any(String)),
    );
  });

  it("restart starts a unit again that stops after the timeout", async () => {
    fleet.files["w.service"] = `${HELLO}\n[X-Fleet]\nMachineID=113f16a7\n`;
    await fleetctl("start w.service");
    const [first] = fleet.managers;
    if (first === undefined) throw new Error("no machine");
    const before = first.pid("w.service") ?? 0;
    const ended = Promise.withResolvers<void>();
    const stop = first.stop.bind(first);
    using _ = vi.spyOn(first, "stop").mockImplementationOnce((name) => ended.promise.then(() => stop(name)));
    expect((await fleetctl("restart --block-attempts=1 w.service")).exitCode).toBe(1);
    expect(first.pid("w.service")).toBe(before);
    ended.resolve();
    await eventually(() => (first.pid("w.service") ?? 0) > before);
  });

  it("restart of a global unit names the commands that restart it on all machines", async () => {
    fleet.files["g.service"] = `${HELLO}\n[X-Fleet]\nGlobal=true\n`;
    await fleetctl("start g.service");
    const pids = () => fleet.managers.map((manager) => manager.pid("g.service"));
    const before = pids();
    expect(await fleetctl("restart g.service")).toEqual(
      fails(
        "Unable to restart global unit g.service on one machine at a time; to restart it on all at once: " +
          "fleetctl stop g.service && fleetctl start g.service\n",
      ),
    );
    expect(pids()).toEqual(before);
    expect((await fleetctl("stop g.service")).exitCode).toBe(0);
    expect(pids()).toEqual([undefined, undefined]);
    expect((await fleetctl("start g.service")).exitCode).toBe(0);
    for (const [i, pid] of pids().entries()) expect(pid).toBeGreaterThan(before[i] ?? Number.POSITIVE_INFINITY);
  });

  it.each(["load", "unload"])("%s of a global unit that runs waits until it has stopped", async (verb) => {
    fleet.files["g.service"] = `${HELLO}\n[X-Fleet]\nGlobal=true\n`;
    await fleetctl("start g.service");
    expect(await fleetctl(`${verb} g.service`)).toMatchObject({
      exitCode: 0,
      stdout: `Triggered global unit g.service ${verb}\n`,
    });
    expect(fleet.managers.map((manager) => manager.running())).toEqual([[], []]);
  });

  it("stop names the machines on which a global unit still runs after the timeout", async () => {
    fleet.files["g.service"] = `${HELLO}\n[X-Fleet]\nGlobal=true\n`;
    await fleetctl("start g.service");
    const [, second] = fleet.managers;
    if (second === undefined) throw new Error("no second machine");
    const stopped = Promise.withResolvers<"done">();
    using _ = vi.spyOn(second, "stop").mockReturnValueOnce(stopped.promise);
    const { exitCode, stderr } = await fleetctl("stop --block-attempts=2 g.service");
    stopped.resolve("done");
    expect([exitCode, stderr]).toEqual([
      0,
      "WARNING: global unit g.service has not stopped yet on some machines:\n  22222222...\nSuccessfully stopped units [].\n",
    ]);
  });

  it.each([
    ["start", "ExecStart=reject", "unit g.service was refused"],
    ["start", "ExecStart=dependency", "a unit that it requires did not start: "],
    ["load", "ExecStart=BadFile", "unit g.service cannot be read"],
  ])("%s fails when all machines refuse a global unit with %s, and why names each", async (verb, line, reason) => {
    fleet.files["g.service"] = `[Service]\n${line}\n[X-Fleet]\nGlobal=true\n`;
    const error = `Error waiting for units: global unit g.service failed on all machines:\n  113f16a7...  refuses it: ${reason}\n  22222222...  refuses it: ${reason}\n`;
    expect(await fleetctl(`${verb} g.service`)).toMatchObject({ exitCode: 1, stderr: error });
    expect(await fleetctl(`${verb} g.service`)).toEqual(fails(error));
    const why = await fleetctl("why g.service");
    expect(why.exitCode).toBe(4);
    for (const id of ["113f16a7", "22222222"]) expect(why.stdout).toContain(`\n  ${id}...  refuses it: ${reason}\n`);
    expect(await fleetctl(`${verb} --no-block g.service`)).toEqual(ok(""));
  });

  it.each(["fail", "restart"])(
    "start fails when a global unit fails on all machines (ExecStart=%s)",
    async (result) => {
      fleet.files["g.service"] = `[Service]\nExecStart=${result}\n[X-Fleet]\nGlobal=true\n`;
      const { exitCode, stderr } = await fleetctl("start g.service");
      expect(exitCode).toBe(1);
      expect(stderr).toBe(
        "Error waiting for units: global unit g.service failed on all machines:\n" +
          "  113f16a7...  it failed (see: fleetctl journal --machine 113f16a7 g.service)\n" +
          "  22222222...  it failed (see: fleetctl journal --machine 22222222 g.service)\n",
      );
    },
  );

  it("stop warns of a loaded unit that runs because its timer has started it", async () => {
    fleet.files = { "job.service": HELLO };
    await fleetctl("load job.service");
    const manager = fleet.managers.find((each) => each.loaded().includes("job.service"));
    await manager?.start("job.service");
    await eventually(async () => (await fleetctl("list-units --no-legend")).stdout.includes("active\trunning"));
    const { exitCode, stderr } = await fleetctl("stop job.service");
    expect({ exitCode, stderr }).toEqual({
      exitCode: 0,
      stderr:
        "Successfully stopped units [].\nWARNING: unit job.service is still running, because it was started by a timer, a socket or another unit. " +
        "To stop it: fleetctl start job.service && fleetctl stop job.service\n",
    });
    await fleetctl("start job.service");
    expect((await fleetctl("stop job.service")).stderr).toBe("Successfully stopped units [job.service].\n");
    expect(manager?.running()).toEqual([]);
  });

  it("start warns when some machines refuse a global unit", async () => {
    fleet.files["g.service"] = `${HELLO}\n[X-Fleet]\nGlobal=true\n`;
    const [, second] = fleet.managers;
    if (second === undefined) throw new Error("no second machine");
    using _ = vi.spyOn(second, "start").mockRejectedValue(new UnitManagerError("no memory"));
    expect(await fleetctl("start g.service")).toMatchObject({
      exitCode: 0,
      stderr: "WARNING: global unit g.service failed on some machines:\n  22222222...  refuses it: no memory\n",
    });
    expect(fleet.managers[0]?.running()).toEqual(["g.service"]);
  });

  it("start does not wait for a machine that does not respond with a global unit", async () => {
    fleet.files["g.service"] = "[Service]\nExecStart=/bin/hello\n[X-Fleet]\nGlobal=true\n";
    const [, second] = fleet.managers;
    if (second === undefined) throw new Error("no second machine");
    const loaded = Promise.withResolvers<void>();
    using _ = vi.spyOn(second, "load").mockReturnValue(loaded.promise);
    expect(await fleetctl("start --block-attempts=2 g.service")).toMatchObject({ exitCode: 0, stderr: "" });
    loaded.resolve();
  });

  it("start returns at once with --no-block, and after --block-attempts with the reason", async () => {
    fleet.files["gpu.service"] = `${HELLO}\n[X-Fleet]\nMachineMetadata=gpu=yes\n`;
    expect(await fleetctl("start --no-block gpu.service")).toEqual(
      ok("Unit gpu.service inactive\nTriggered unit gpu.service start\n"),
    );
    await fleetctl("unload gpu.service");
    const { exitCode, stderr } = await fleetctl("start -block-attempts 2 gpu.service");
    expect(exitCode).toBe(1);
    expect(stderr).toContain("timed out waiting for unit gpu.service to report state launched");
    expect(stderr).toContain("no agents able to run job: ");
    const why = await fleetctl("why gpu.service");
    expect(why.exitCode).toBe(4);
    expect(why.stdout).toBe(
      "gpu.service waits: no agents able to run job\n" +
        "  113f16a7...  local Machine metadata insufficient\n  22222222...  local Machine metadata insufficient\n",
    );
  });

  it("start fails as soon as a unit fails, and succeeds when it exits", async () => {
    fleet.files["fail.service"] = "[Service]\nExecStart=fail\n";
    const journal = Array.from({ length: 12 }, (_, i) => `  line ${i + 1} of fail.service\n`).join("");
    expect(await fleetctl("start fail.service")).toMatchObject({
      exitCode: 1,
      stderr: `Error waiting for units: unit fail.service failed (see: fleetctl journal fail.service)\n${journal}`,
    });
    fleet.files["again.service"] = "[Service]\nExecStart=restart\nRestart=always\n";
    expect((await fleetctl("start again.service")).stderr).toMatch(
      /^Error waiting for units: unit again\.service failed and is being restarted \(/,
    );
  });

  it("start runs a sidekick again that systemd has stopped with the unit in its BindsTo=", async () => {
    fleet.files = {
      "web.service": HELLO,
      "side.service": "[Unit]\nBindsTo=web.service\n[Service]\nExecStart=/bin/side\n[X-Fleet]\nMachineOf=web.service\n",
    };
    await fleetctl("start web.service side.service");
    const manager = fleet.managers.find((each) => each.running().includes("side.service"));
    await manager?.stop("side.service");
    await eventually(async () => (await fleetctl("list-units --no-legend")).stdout.includes("inactive\tdead"));
    expect((await fleetctl("start side.service")).exitCode).toBe(0);
    expect(manager?.running()).toEqual(["side.service", "web.service"]);
  });

  it("start runs a failed unit again", async () => {
    fleet.files["w.service"] = `${HELLO}\n[X-Fleet]\nMachineID=113f16a7\n`;
    await fleetctl("start w.service");
    fleet.managers[0]?.crash("w.service");
    await eventually(async () => (await fleetctl("list-units --no-legend --fields active")).stdout === "failed\n");
    expect(await fleetctl("start w.service")).toMatchObject({ exitCode: 0, stderr: "" });
    expect(fleet.managers[0]?.running()).toEqual(["w.service"]);
  });

  it.each(["fail", "restart"])("why reports a unit that has failed (ExecStart=%s)", async (result) => {
    fleet.files["fail.service"] = `[Service]\nExecStart=${result}\n[X-Fleet]\nMachineID=113f16a7\n`;
    await fleetctl("start fail.service");
    const { exitCode, stdout } = await fleetctl("why fail.service");
    expect(stdout).toContain(
      "fail.service is launched on 113f16a7...\n" +
        "  113f16a7...  it failed (see: fleetctl journal --machine 113f16a7 fail.service)\n",
    );
    expect(exitCode).toBe(3);
    fleet.files["fail.service"] = HELLO;
    await fleetctl("start --replace fail.service");
    expect((await fleetctl("why fail.service")).exitCode).toBe(0);
  });

  it.each([
    ["start", "ExecStart=reject", "unit bad.service was refused"],
    ["start", "ExecStart=dependency", "a unit that it requires did not start: db.service"],
    ["start", "ExecStart=BadFile", "unit bad.service cannot be read"],
    ["load", "ExecStart=BadFile", "unit bad.service cannot be read"],
  ])(
    "%s fails with the reason when the machine refuses a unit with %s, and why reports it",
    async (verb, line, reason) => {
      fleet.files["bad.service"] = `[Unit]\nRequires=db.service\n[Service]\n${line}\n[X-Fleet]\nMachineID=113f16a7\n`;
      expect(await fleetctl(`${verb} bad.service`)).toMatchObject({
        exitCode: 1,
        stderr: `Error waiting for units: 113f16a7... refuses unit bad.service: ${reason}\n`,
      });
      const why = await fleetctl("why bad.service");
      expect(why.exitCode).toBe(4);
      expect(why.stdout).toContain(`\n  113f16a7...  refuses it: ${reason}\n`);
      const status = await fleetctl("status bad.service");
      expect(status.stdout + status.stderr).toContain(` ${reason}\n`);
      fleet.files["bad.service"] = `${HELLO}\n[X-Fleet]\nMachineID=113f16a7\n`;
      expect(await fleetctl("start --replace bad.service")).toMatchObject({ exitCode: 0, stderr: "" });
      expect((await fleetctl("why bad.service")).stdout).not.toContain("refuses");
    },
  );

  it("a refused unit can be stopped and unloaded", async () => {
    fleet.files["bad.service"] = "[Service]\nExecStart=reject\n";
    await fleetctl("start bad.service");
    expect(await fleetctl("stop bad.service")).toMatchObject({ exitCode: 0 });
    await fleetctl("start bad.service");
    expect(await fleetctl("unload bad.service")).toEqual(
      ok("Unit bad.service inactive\n", "Successfully unloaded units [bad.service].\n"),
    );
  });

  it("a refused unit can be destroyed, and leaves no state", async () => {
    fleet.files["bad.service"] = "[Service]\nExecStart=BadFile\n";
    await fleetctl("start bad.service");
    expect(await fleetctl("status bad.service")).toEqual(
      fails("Unit bad.service does not appear to be loaded.\n  unit bad.service cannot be read\n"),
    );
    expect(await fleetctl("destroy bad.service")).toEqual(ok("Destroyed bad.service\n"));
    expect(await fleetctl("list-units --no-legend")).toEqual(ok(""));
  });

  it("starts instances of templates from files and from the registry", async () => {
    fleet.files["dir/web@.service"] = HELLO;
    expect((await fleetctl("start dir/web@1.service")).exitCode).toBe(0);
    expect(await fleetctl("submit dir/web@.service")).toEqual(ok("Unit web@.service inactive\n"));
    fleet.files = {};
    expect((await fleetctl("start web@2.service")).exitCode).toBe(0);
    expect(await fleetctl("start web@.service")).toMatchObject(
      fails(expect.stringContaining('cannot activate template "web@.service"')),
    );
    expect(await fleetctl("start none@1.service")).toEqual(
      fails("Error creating units: unable to find template Unit(none@.service) in Registry or on filesystem\n"),
    );
    expect(await fleetctl("start none.service")).toEqual(
      fails("Error creating units: unable to find Unit(none.service) in Registry or on filesystem\n"),
    );
  });

  it("replaces a unit file only with --replace", async () => {
    fleet.files["r.service"] = HELLO;
    await fleetctl("start r.service");
    expect(await fleetctl("start --replace r.service")).toEqual(
      ok("Found same Unit(r.service) in Registry, nothing to do\n"),
    );
    fleet.files["r.service"] = HELLO.replace("Hello", "New");
    expect(await fleetctl("start r.service")).toEqual(
      ok(
        "",
        "WARNING: Unit r.service in registry differs from local unit file r.service. Add --replace to override.\n",
      ),
    );
    expect((await fleetctl("submit --replace r.service")).stderr).toBe(
      "Warning: can not replace Unit(r.service) in state 'launched', use the appropriate command\n",
    );
    expect((await fleetctl("start --replace r.service")).exitCode).toBe(0);
    expect(await fleetctl("cat r.service")).toEqual(ok("[Unit]\nDescription=New\n\n[Service]\nExecStart=/bin/hello\n"));
    await eventually(
      async () => (await fleetctl("list-unit-files --no-legend --fields state")).stdout === "launched\n",
    );
  });

  it("rejects invalid files, and warns about settings without effect", async () => {
    fleet.files["bad.service"] = "[Service\nExecStart=x\n";
    expect(await fleetctl("submit bad.service")).toMatchObject(
      fails(expect.stringContaining("Error creating units: bad.service: line 1")),
    );
    fleet.files["typo.service"] = `${HELLO}\n[X-Fleet]\nMachineMetaData=a=b\n`;
    expect((await fleetctl("submit --strict typo.service")).exitCode).toBe(1);
    expect((await fleetctl("submit typo.service")).stderr).toContain(
      'WARNING: Unit typo.service: unrecognized requirement in [X-Fleet] section: "MachineMetaData"; did you mean MachineMetadata?',
    );
  });

  it("status expands the specifiers of the description that follow from the name", async () => {
    fleet.files["announce@.service"] = "[Unit]\nDescription=Announce %p %i on %H, 100%%\n[Service]\nExecStart=/bin/x\n";
    await fleetctl("start announce@1.service");
    expect((await fleetctl("status announce@1.service")).stdout).toContain(
      "● announce@1.service - Announce announce 1 on %H, 100%\n",
    );
  });

  it("status and journal print the state and the output, with systemctl's exit codes", async () => {
    fleet.files["s.service"] = `${HELLO}\n[X-Fleet]\nMachineID=2222222222222222aaaaaaaaaaaaaaaa\n`;
    await fleetctl("start s.service");
    const { exitCode, stdout } = await fleetctl("status s.service");
    expect(exitCode).toBe(0);
    expect(stdout).toMatch(
      /^● s\.service - Hello\n {3}Loaded: loaded\n {3}Active: active \(running\)\n Main PID: \d+\n {2}Machine: 22222222\.\.\.\n\nline 3 of s\.service\n/,
    );
    expect((await fleetctl("journal --lines=2 s.service")).stdout).toBe("line 11 of s.service\nline 12 of s.service\n");
    await fleetctl("stop s.service");
    expect((await fleetctl("status s.service")).exitCode).toBe(3);
    await fleetctl("unload s.service");
    expect(await fleetctl("status s.service")).toEqual(fails("Unit s.service does not appear to be loaded.\n"));
    expect(await fleetctl("journal s.service")).toEqual(fails("Unit s.service does not appear to be running.\n"));
    expect(await fleetctl("status none.service")).toEqual(fails("Unit none.service does not exist.\n"));
    expect(await fleetctl("cat none")).toEqual(fails("Unit none.service not found\n"));
  });
});

describe("the program", () => {
  it.each([
    ["version", ok(`fleetctl version ${VERSION}\n`)],
    ["--version", ok(`fleetctl version ${VERSION}\n`)],
    ["start", ok("", "No units given\n")],
    ["--request-timeout 5 star", ok("", "No units given\n")],
    ["--request-timeout 5 ssh m1", fails(expect.stringContaining("fleetctl has no command ssh: "))],
    ["ssh m1", fails("fleetctl has no command ssh: use ssh itself; fleetctl journal, status and cat need no SSH\n")],
    ["list-units --tunnel host", fails("SSH tunnels are not supported: use --endpoint, or ssh -L\n")],
    [
      "list-units --driver etcd",
      fails("only the driver API is supported: fleetctl talks to fleetd, and fleetd to etcd\n"),
    ],
    ["list-units --endpoint nonsense", fails("Error: URL scheme undefined\n")],
    ["list-units --endpoint unix://var/run/x", fails('Error: unable to connect to host "var" with scheme "unix"\n')],
    ["journal --lines x a", fails("--lines is not a whole number from 0 to 10000: x\n")],
    ["journal --output json a", fails('unknown output "json": short or cat\n')],
    [
      "completion tcsh",
      fails(expect.stringContaining('"tcsh" for "fleetctl completion": bash, zsh, fish or powershell\n')),
    ],
  ])("fleetctl %s", async (line, want) => {
    expect(await fleetctl(line)).toEqual(want);
  });

  it("prints the same help for --help, help and an empty command line", async () => {
    const { exitCode, stdout } = await fleetctl("--help");
    expect(exitCode).toBe(0);
    expect(stdout).toContain("list-machines");
    expect(stdout.match(/^[A-Z].*ommands:$/gm)).toEqual(
      ["Service", "Service and unit", "Machine", "Unit", "Other"].map((group) => `${group} commands:`),
    );
    expect(await fleetctl("help")).toEqual(ok(stdout));
    expect((await fleetctl("")).exitCode).toBe(0);
    expect((await fleetctl("help start")).stdout).toContain("fleetctl start web@{1..3}.service");
  });

  it.each(["bogus", "list-units --bogus", "start --block-attempts"])("rejects fleetctl %s", async (line) => {
    const { exitCode, stderr } = await fleetctl(line);
    expect([exitCode, stderr.startsWith("error: ")]).toEqual([1, true]);
  });

  it("ignores empty variables", async () => {
    const names = ["ENDPOINT", "REQUEST_TIMEOUT", "DRIVER", "TUNNEL"].map((name) => `FLEETCTL_${name}`);
    const empty = Object.fromEntries(names.map((name) => [name, ""]));
    const help = (await fleetctl("--help", empty)).stdout.replaceAll(/\s+/g, " ");
    expect(help).toContain('(default: "unix:///var/run/fleet.sock")');
    const endpoint = fleet.fleets[0]?.urls[0];
    expect(await fleetctl(`--endpoint ${endpoint} list-machines`, empty)).toMatchObject({ exitCode: 0, stderr: "" });
  });

  it("names an unreachable fleetd and the reason", async () => {
    const { exitCode, stderr } = await fleetctl("list-machines", { FLEETCTL_ENDPOINT: "unix:///nowhere/fleet.sock" });
    expect(exitCode).toBe(1);
    expect(stderr).toBe(
      "Error retrieving list of active machines from fleet API (cannot reach fleetd at unix:///nowhere/fleet.sock " +
        "(start it, or name the endpoint of another): connect ENOENT /nowhere/fleet.sock)\n",
    );
  });

  it.each(["bash", "zsh", "fish"])("completes unit names in %s", async (shell) => {
    expect((await fleetctl(`completion ${shell}`)).stdout).toContain("list-unit-files");
  });
});
