import { resolve } from "node:path";
import { SystemdContainer, systemdContainerProblem } from "@keelson/linux";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const ROOT = resolve(import.meta.dirname, "../../..");
const OSCTL = `${process.execPath} ${ROOT}/apps/osctl/src/main.ts`;
/** Another root than the host's own: `KEELSON_TEST_ROOTFS=out/image/rootfs`. */
const LOWERDIR = resolve(ROOT, process.env["KEELSON_TEST_ROOTFS"] ?? "/");
/** Enough that a run can be killed between the first file and the last one. */
const MANY = 60;

const problem = systemdContainerProblem("/lib/systemd/systemd");
if (problem !== undefined) process.stdout.write(`skipping the changes of a machine: ${problem}\n`);

const service = (name: string, more = "") =>
  `{ name: ${name}.service, enabled: true, contents: "[Service]\\nExecStart=/bin/sleep infinity\\n${more}[Install]\\nWantedBy=basic.target\\n" }`;

interface Settings {
  readonly name: string;
  readonly forward: number;
  readonly files?: readonly string[];
  readonly units: readonly string[];
}

const machineConfig = ({ name, forward, files = [], units }: Settings) => `variant: keelson
version: 1.0.0
storage:
  files:
    - { path: /etc/hostname, contents: { inline: "${name}\\n" } }
    - { path: /etc/sysctl.d/90-test.conf, contents: { inline: "net.ipv4.ip_forward=${forward}\\n" } }
${files.map((file) => `    - { ${file} }\n`).join("")}systemd:
  units:
${units.map((unit) => `    - ${unit}\n`).join("")}`;

const FIRST = machineConfig({ name: "m1", forward: 1, units: [service("same"), service("web"), service("old")] });
const SECOND = machineConfig({
  name: "m2",
  forward: 0,
  units: [service("same"), service("web", "Environment=A=1\\n"), service("new")],
});

describe.skipIf(problem !== undefined)("a running machine", () => {
  let machine: SystemdContainer;

  beforeAll(async () => {
    machine = await SystemdContainer.start({
      lowerdirs: [LOWERDIR],
      hostname: "m0",
      arguments: ["systemd.unit=basic.target", "fstab=no", "systemd.getty_auto=no", "systemd.mask=timers.target"],
      binds: [{ source: ROOT, target: ROOT, readOnly: true }],
    });
    await machine.waitBoot();
  });

  afterAll(async () => {
    await machine.kill();
  });

  const sh = async (script: string, input = "") => {
    const result = await machine.exec(["sh", "-c", script], { check: false, input, timeoutMs: 60_000 });
    return { code: result.exitCode, out: result.stdout, err: result.stderr };
  };
  const processOf = async (unit: string) => (await sh(`systemctl show --value -p MainPID ${unit}`)).out.trim();

  it("is set up by its first configuration, after a plan that changes nothing", async () => {
    expect(await sh(`${OSCTL} apply --check`)).toMatchObject({
      code: 2,
      err: expect.stringMatching(/no record of a configuration/),
    });
    const plan = await sh(`${OSCTL} apply --dry-run -`, FIRST);
    expect(plan).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^\+ \/etc\/hostname$[^]*^ {2}hostname m1$[^]*^Plan: 6 to add, 0 to change/m),
    });
    expect((await sh("hostname; ls /etc/hostname")).out).toBe("m0\n");
    expect(await sh(`${OSCTL} apply -`, FIRST)).toMatchObject({
      code: 0,
      out: expect.stringMatching(/Apply complete: 6 added/),
    });
    const state = await sh("hostname; cat /proc/sys/net/ipv4/ip_forward; systemctl is-active same web old");
    expect(state.out).toBe("m1\n1\nactive\nactive\nactive\n");
    expect(await sh(`${OSCTL} apply --check`)).toMatchObject({ code: 0, out: expect.stringMatching(/^No changes/) });
  });

  it("changes to the next configuration, and restarts only what changed", async () => {
    const before = [await processOf("same"), await processOf("web")];
    expect(await sh(`${OSCTL} apply -`, SECOND)).toMatchObject({
      code: 0,
      out: expect.stringMatching(/1 added, 4 changed, 1 removed/),
    });
    const state = await sh(
      "hostname; cat /proc/sys/net/ipv4/ip_forward; systemctl is-active same web new old; systemctl is-enabled new; ls /etc/systemd/system/basic.target.wants",
    );
    expect(state.out).toBe(
      "m2\n0\nactive\nactive\nactive\ninactive\nenabled\nnew.service\nsame.service\nweb.service\n",
    );
    expect(await processOf("same")).toBe(before[0]);
    expect(await processOf("web")).not.toBe(before[1]);
  });

  it("finds drift, repairs it, and keeps a copy for root", async () => {
    await sh("echo mine > /etc/hostname");
    expect(await sh(`${OSCTL} apply --check`)).toMatchObject({
      code: 1,
      out: expect.stringMatching(/^~ \/etc\/hostname \(drift: it was changed by hand\)\n {4}- mine\n {4}\+ m2$/m),
    });
    expect(await sh(`${OSCTL} apply -`, SECOND)).toMatchObject({ code: 0 });
    const state = await sh(
      "cat /etc/hostname /var/lib/ignition/replaced/etc/hostname; stat -c %a /var/lib/ignition/replaced",
    );
    expect(state.out).toBe("m2\nmine\n700\n");
    expect(await sh(`${OSCTL} apply --check`)).toMatchObject({ code: 0 });
  });

  it("completes a run that was killed while it wrote files, and one that was killed while a unit started", async () => {
    const files = Array.from({ length: MANY }, (_, i) => `path: /etc/many/${i}, contents: { inline: "${i}" }`);
    const gated = service("gated", "ExecStartPre=/bin/sh -c 'read line < /run/gate'\\n");
    const third = machineConfig({ name: "m3", forward: 0, files, units: [service("same"), service("web"), gated] });
    await sh("mkfifo /run/gate; cat > /run/third.bu", third);
    const killed = (when: string) =>
      sh(`${OSCTL} apply /run/third.bu & until ${when}; do :; done; kill -9 $!; wait $!`);
    const web = await processOf("web");
    expect(await killed("[ -e /etc/many/3 ]")).toMatchObject({ code: 137 });
    expect(await sh(`ls /etc/many/${MANY - 1}`)).toMatchObject({ code: 2 });
    expect(await processOf("web")).toBe(web);

    expect(await killed("systemctl is-active gated | grep -q activating")).toMatchObject({ code: 137 });
    expect(await sh("ls /etc/many | wc -l")).toMatchObject({ out: `${MANY}\n` });
    expect(await sh(`${OSCTL} apply --check`)).toMatchObject({
      code: 1,
      out: expect.stringMatching(/^ {2}systemctl start gated.service$/m),
    });

    expect(await sh(`echo > /run/gate & ${OSCTL} apply /run/third.bu`)).toMatchObject({ code: 0 });
    expect(await sh("hostname; systemctl is-active web gated new")).toMatchObject({
      out: "m3\nactive\nactive\ninactive\n",
    });
    expect(await processOf("web")).not.toBe(web);
    expect(await sh(`${OSCTL} apply --check`)).toMatchObject({ code: 0 });
  });
});
