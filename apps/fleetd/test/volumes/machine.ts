import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { findOnPath } from "@keelson/host/search-path";
import { PodMachine, problem } from "@keelson/pods/testing";
import { eventually, TestCa } from "@keelson/testkit";
import type { Task, TaskResult, VolumeUser } from "@keelson/volumes/core";

export const VOLUMES = "/var/lib/rkt/volumes";

/** Reports whether the tests have to be skipped, and prints why. */
export function lacksPrograms(...programs: readonly string[]): boolean {
  const missing = ["rsync", "restic", "curl", ...programs].filter(
    (name) => !findOnPath(name, `${process.env["PATH"]}:/usr/sbin`),
  );
  if (missing.length > 0)
    process.stderr.write(`skipping the tests of volumes: ${missing.join(", ")} not found (run npm run setup)\n`);
  return problem !== undefined || missing.length > 0;
}

/** Describes a volume, given by its name or path, and the unit that uses it. */
export function describeUse(name: string, unit?: string, settings: Partial<VolumeUser> = {}) {
  const path = name.startsWith("/") ? name : `${VOLUMES}/${name}`;
  const user = { mounts: [{ name, path }], livePaths: [], hasDependencies: false, timeoutMs: 60_000, ...settings };
  return {
    volumes: [{ id: name.toLowerCase().replaceAll(/[^a-z]/g, ""), path }],
    users: unit === undefined ? [] : [{ unit, ...user }],
  };
}

/** A machine with systemd on which a `VolumeHost` runs without capabilities, with the bundled fleetd as its worker. */
export class VolumeMachine {
  readonly pods: PodMachine;
  #count = 0;

  private constructor(pods: PodMachine) {
    this.pods = pods;
  }

  static async boot(stack: AsyncDisposableStack): Promise<VolumeMachine> {
    const machine = new VolumeMachine(stack.use(await PodMachine.boot()));
    await machine.pods.install("fleetd");
    new TestCa(join(machine.pods.directory, "rkt")).issue("machine", { hosts: ["127.0.0.1"] });
    await machine.mountDisk(VOLUMES, "ext4", "2G");
    await machine.sh("cd /var/lib/rkt; chmod 755 .; cat machine.crt machine.key >machine.pem; ip link set lo up");
    await machine.startAgent();
    return machine;
  }

  /** On a disk of its own, a test neither waits for the writes of other tests nor profits from their syncs. */
  async mountDisk(path: string, type: string, size: string): Promise<void> {
    await this.sh(
      `disk=$(mktemp -p /var/lib/rkt); truncate -s ${size} $disk; mkfs.${type} -q $disk; mkdir -p ${path}; mount -o loop $disk ${path}`,
    );
  }

  async startAgent(): Promise<void> {
    const sandbox =
      "-p CapabilityBoundingSet= -p ProtectSystem=strict -p 'ReadWritePaths=/run /var/lib/rkt' -p KillMode=process";
    await this.sh(
      `rm -f /var/lib/rkt/agent.sock; systemd-run -q --collect -u agent ${sandbox} ${process.execPath} ${import.meta.dirname}/inside.ts`,
    );
    await this.waitFor("test -S /var/lib/rkt/agent.sock || { journalctl -u agent; false; }");
  }

  /** Runs a script in the directory of the volumes, which `$V` names. @throws Error if it fails */
  async sh(script: string): Promise<string> {
    const argv = ["bash", "-eo", "pipefail", "-c", `V=${VOLUMES}; mkdir -p $V; cd $V; ${script}`] as const;
    return (await this.pods.box.exec(argv, { timeoutMs: 300_000 })).stdout.trimEnd();
  }

  async waitFor(script: string): Promise<void> {
    await eventually(() => this.sh(script), { timeoutMs: 90_000, pauseMs: 100, what: script });
  }

  async call(path: string, body: unknown = {}, signal?: AbortSignal): Promise<unknown> {
    const sent = request({
      socketPath: join(this.pods.directory, "rkt/agent.sock"),
      path,
      method: "POST",
      agent: false,
      signal,
    });
    const [response] = (await once(sent.end(JSON.stringify(body)), "response")) as [IncomingMessage];
    if (response.statusCode !== 200) throw new Error(await text(response));
    return JSON.parse(await text(response));
  }

  async run(task: Task, operation = `op${this.#count}`, machineId = "m1", signal?: AbortSignal): Promise<TaskResult> {
    return (await this.call("/run", { id: `a${++this.#count}`, operation, machineId, task }, signal)) as TaskResult;
  }

  /** Exports a volume, and unpacks it as the volume `copy`. */
  async copy(use: ReturnType<typeof describeUse>): Promise<TaskResult> {
    const task = this.run({ type: "export", ...use });
    const socket = `/run/fleet/m1/a${this.#count}/archive.sock`;
    const ended = `/run/ended-${this.#count}`;
    const download = this.sh(`rm -rf copy; mkdir copy; until [ -S ${socket} ] || [ -e ${ended} ]; do sleep 0.05; done
      curl -sS --noproxy '*' --unix-socket ${socket} http://localhost/ | tar -ixC copy --numeric-owner --xattrs --xattrs-include='*'`);
    await Promise.allSettled([task.catch(() => this.sh(`touch ${ended}`)), download]);
    const result = await task;
    await download;
    return result;
  }

  /** Backs a volume up with restic, and restores it as the volume `copy`. Returns why the backup is inconsistent. */
  async backUpAndRestore(use: ReturnType<typeof describeUse>): Promise<string | undefined> {
    await this.run({ type: "open-repositories", repositories: use.volumes.map(({ id }) => id) });
    const { snapshots = {} } = await this.run({ type: "backup", ...use, serverId: "m1" });
    const copy = { id: "copy", path: `${VOLUMES}/copy`, source: { serverId: "m1" } };
    const volumes = Object.entries(snapshots).map(([repository, snapshot]) => ({ ...copy, repository, ...snapshot }));
    const operation = `restore${this.#count}`;
    await this.sh("rm -rf copy");
    await this.run({ type: "restore", volumes }, operation);
    await this.run({ type: "install", volumes }, operation);
    // The agent does this after each operation.
    await this.call("/clean");
    return volumes[0]?.inconsistency;
  }
}
