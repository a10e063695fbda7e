import { chmod, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { RunResult } from "@keelson/host/command";
import { SystemdContainer, systemdContainerProblem } from "@keelson/linux";
import {
  eventually,
  runProcess,
  scaled,
  type TempDir,
  tempDir,
  upstreamEtcdctl,
  upstreamEtcdServer,
} from "@keelson/testkit";
import { expect, it } from "vitest";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const BOOT = ["systemd.unit=basic.target", "fstab=no", "systemd.getty_auto=no", "systemd.mask=timers.target"];
const DATA = "/var/lib/etcd/default";

const [server, client] = [await upstreamEtcdServer("3.5"), await upstreamEtcdctl("3.5")];
const problem =
  systemdContainerProblem("/lib/systemd/systemd") ??
  (server.ok ? (client.ok ? undefined : client.reason) : server.reason);
if (problem !== undefined) process.stderr.write(`skipped: etcd under systemd: ${problem}\n`);

/** A Debian machine with real systemd, upstream's package of etcd and our programs beside it. */
class Machine implements AsyncDisposable {
  readonly #dir: TempDir;
  readonly #container: SystemdContainer;

  private constructor(dir: TempDir, container: SystemdContainer) {
    this.#dir = dir;
    this.#container = container;
  }

  static async boot(): Promise<Machine> {
    if (!server.ok || !client.ok) throw new Error(problem);
    const dir = await tempDir("etcd-systemd");
    const programs = dir.join("programs");
    await mkdir(programs);
    for (const app of ["etcd", "etcdutl"]) {
      const { code, stderr } = await runProcess(process.execPath, [
        join(ROOT, "scripts/bundle.ts"),
        join(ROOT, "apps", app),
        join(programs, app),
      ]);
      expect(code, `${app}: ${stderr}`).toBe(0);
      // The programs that the image has in /usr/bin.
      const wrapper = `#!/bin/sh\nexec /usr/lib/keelson/node /usr/lib/keelson/${app}/${app}.mjs "$@"\n`;
      await writeFile(join(programs, `${app}.sh`), wrapper, { mode: 0o755 });
    }
    await writeFile(join(programs, "node"), "");
    await chmod(programs, 0o755); // etcd runs as another user
    const container = await SystemdContainer.start({
      lowerdirs: ["/"],
      hostname: "node1",
      arguments: BOOT,
      binds: [
        { source: server.dir, target: "/opt/upstream", readOnly: true },
        { source: client.binary("etcdctl"), target: "/usr/bin/etcdctl", readOnly: true },
        { source: programs, target: "/usr/lib/keelson", readOnly: true },
        { source: process.execPath, target: "/usr/lib/keelson/node", readOnly: true },
      ],
    });
    const machine = new Machine(dir, container);
    await container.waitBoot();
    // The files of the package, and the user that its maintainer script creates.
    await machine.run(`cp -a /opt/upstream/etc /opt/upstream/usr /
      getent passwd etcd || adduser --quiet --system --group --disabled-login --disabled-password --home /var/lib/etcd etcd
      install -d -o etcd -g etcd -m 700 /var/lib/etcd
      systemctl daemon-reload`);
    return machine;
  }

  /** Runs a script, which must succeed, and returns what it printed. */
  async run(script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.attempt(script);
    expect(exitCode, `${script}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  async attempt(script: string): Promise<RunResult> {
    return await this.#container.exec(["sh", "-ec", script], { check: false, timeoutMs: 120_000 });
  }

  /** Replaces /usr/bin/etcd and etcdutl, as an upgrade does. */
  async install(which: "ours" | "upstream"): Promise<void> {
    for (const program of ["etcd", "etcdutl"]) {
      const source = which === "ours" ? `/usr/lib/keelson/${program}.sh` : `/opt/upstream/usr/bin/${program}`;
      await this.run(`cp ${source} /usr/bin/${program}`);
    }
  }

  async property(name: string): Promise<string> {
    return (await this.run(`systemctl show --property=${name} --value etcd`)).trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#container[Symbol.asyncDispose]();
    await this.#dir[Symbol.asyncDispose]();
  }
}

it.skipIf(problem !== undefined)(
  "replaces upstream's etcd in Debian's unit with its data, and can be replaced by it again",
  { timeout: scaled(300_000) },
  async () => {
    await using machine = await Machine.boot();
    await machine.run("systemctl start etcd; etcdctl put written-by upstream; systemctl stop etcd");

    await machine.install("ours");
    expect((await machine.attempt("systemctl start etcd")).exitCode).not.toBe(0);
    expect(await machine.property("Result")).toBe("exit-code");
    const log = await machine.run("journalctl --unit=etcd --output=cat");
    const command = /etcdutl migrate-from \S+ --data-dir [^\s"]+/.exec(log)?.[0] ?? "";
    expect(command, `the log: ${log}`).toBe(`etcdutl migrate-from ${DATA} --data-dir ${DATA}`);
    await machine.run(command);

    await machine.run("systemctl start etcd");
    expect(await machine.run("etcdctl get --print-value-only written-by")).toBe("upstream\n");
    const status = await machine.run("systemctl status etcd");
    expect(status).toContain("Active: active (running)");
    expect(status).toMatch(/Main PID: \d+ \(etcd\)/);
    expect(status).toContain('Status: "serving client requests on http://127.0.0.1:2379"');
    await machine.run("etcdctl put changed-by keelson; systemctl restart etcd");
    expect(await machine.run("etcdctl get --print-value-only changed-by")).toBe("keelson\n");

    await machine.run(
      `systemctl stop etcd; etcdutl export /root/back.db --data-dir ${DATA}; mv ${DATA} ${DATA}.keelson`,
    );
    expect(await machine.property("Result")).toBe("success");
    await machine.install("upstream");
    await machine.run(`etcdutl snapshot restore /root/back.db --data-dir ${DATA} --name node1 \\
        --initial-cluster node1=http://localhost:2380 --initial-advertise-peer-urls http://localhost:2380
      chown -R etcd: ${DATA}; systemctl start etcd`);
    expect(
      await machine.run("etcdctl get --print-value-only written-by; etcdctl get --print-value-only changed-by"),
    ).toBe("upstream\nkeelson\n");
  },
);

/** The unit of upstream's contrib/systemd, with settings in a file and a watchdog. */
const UNIT = `[Service]
Type=notify
User=etcd
Environment=ETCD_NAME=%m ETCD_DATA_DIR=/var/lib/etcd
EnvironmentFile=/etc/etcd.env
ExecStart=/usr/bin/etcd $ETCD_OPTIONS
Restart=always
RestartSec=100ms
WatchdogSec=10s
`;
const SETTINGS = `# settings
ETCD_LISTEN_CLIENT_URLS="http://127.0.0.1:2379"
ETCD_ADVERTISE_CLIENT_URLS='http://127.0.0.1:2379'
ETCD_OPTIONS="--max-txn-ops 1000 --experimental-initial-corrupt-check=true"
`;

it.skipIf(problem !== undefined)(
  "runs in upstream's unit; systemd restarts it when it is killed and when it hangs",
  { timeout: scaled(300_000) },
  async () => {
    await using machine = await Machine.boot();
    await machine.install("ours");
    await machine.run(`cat >/etc/etcd.env <<'END'\n${SETTINGS}END
      cat >/etc/systemd/system/etcd.service <<'END'\n${UNIT}END
      systemctl daemon-reload; systemctl start etcd; etcdctl put k v`);
    for (const signal of ["KILL", "STOP"]) {
      const before = await machine.property("MainPID");
      await machine.run(`systemctl kill --signal=${signal} etcd`);
      const restarted = async () =>
        (await machine.property("ActiveState")) === "active" && (await machine.property("MainPID")) !== before;
      await eventually(restarted, { timeoutMs: 90_000, what: `a restart after SIG${signal}` });
      expect(await machine.run("etcdctl get --print-value-only k")).toBe("v\n");
    }
    await machine.run("pgrep -x -u etcd etcd; systemctl stop etcd");
    expect(await machine.property("Result")).toBe("success");
  },
);
