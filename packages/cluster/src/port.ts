import type { MachineId } from "@keelson/types";
import type { ServiceAddress } from "./services/open.ts";

/** Identity of a machine in a cluster. */
export interface MachineSpec {
  /** Host name and etcd member name, such as `m1`. Letters, digits and `-`. */
  readonly name: string;
  /** 32 lower-case hex digits. */
  readonly machineId: MachineId;
  /** fleet metadata, such as `{ disk: "ssd" }`. */
  readonly metadata: Readonly<Record<string, string>>;
}

/** A program on a machine that can be stopped separately. */
export type MachineService = "etcd" | "fleetd";

/** Result of a command on a machine. */
export interface ExecResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * How a process of the host runs a command on a machine with its own terminal or pipes: it starts `argv`, with the shell command as one more
 * argument, as the user of the cluster.
 */
export interface HostShell {
  readonly argv: readonly [string, ...string[]];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
}

/** State of a machine. It is `running` during a reboot; {@link Machine.waitReboot} waits until it is up again. */
export type MachineState = "running" | "paused" | "stopped";

/** Effect of a power cut on writes that the machine had not flushed. All numbers are 0 if the disk has no volatile cache. */
export interface PowerCutReport {
  readonly unflushedWrites: number;
  readonly lostWrites: number;
  /** Writes of which only some sectors reached the disk. */
  readonly tornWrites: number;
}

/** Report for a disk without a volatile cache, whose writes survive in the host's page cache. */
export const NOTHING_LOST: PowerCutReport = { unflushedWrites: 0, lostWrites: 0, tornWrites: 0 };

/** A machine of a {@link MachineProvider}. Methods return when their effect is complete. */
export interface Machine {
  readonly spec: MachineSpec;
  /** etcd's client URL as reached from the host, such as `http://127.0.0.1:23791`. */
  readonly etcdUrl: string;
  /** fleetd's API as reached from the host: `unix:///…` or `http://127.0.0.1:port`. */
  readonly fleetUrl: string;
  readonly state: MachineState;
  /** Undefined if the host can only use {@link exec}: for VMs, and for machines that are not running. */
  readonly shell?: HostShell | undefined;
  /** Returns the `http://` URL at which the host reaches a port of the machine. @throws ClusterError the host cannot reach it */
  urlOf(port: number): string;
  /** Cuts the machine's power: all processes end immediately and nothing is flushed. */
  kill(): Promise<void>;
  /** Cuts the power like {@link kill} and reports what happened to unflushed writes. */
  powerCut(): Promise<PowerCutReport>;
  /** Starts a stopped machine with its existing disk. */
  restart(): Promise<void>;
  /** Freezes every process (SIGSTOP, or the VM's CPUs). */
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** Kills a program with SIGKILL. The machine's service manager restarts it. */
  killService(service: MachineService): Promise<void>;
  /** Stops a program until {@link startService}. */
  stopService(service: MachineService): Promise<void>;
  startService(service: MachineService): Promise<void>;
  /** Runs a command on the machine with `sh -c`. Truncates its output to 1 MiB. */
  exec(command: string, options?: { timeoutMs?: number }): Promise<ExecResult>;
  /** Returns the id of the current boot, which changes with every start and reboot. Waits for a boot in progress. */
  bootId(): Promise<string>;
  /** Makes the machine reboot cleanly and returns the id of the new boot. Throws like {@link waitReboot}. */
  reboot(options: { readonly timeoutMs: number }): Promise<string>;
  /**
   * Waits until a boot other than `after` is up and returns its id. `after` defaults to the last boot known at the time of the call. To
   * wait for a reboot that may already be over, get `bootId()` before it starts.
   *
   * @throws ClusterError after the timeout, if the machine ends, or if it cannot reboot (see {@link Supports.reboot})
   */
  waitReboot(options: { readonly timeoutMs: number; readonly after?: string }): Promise<string>;
  /** Returns the last 1 MiB of the serial console, or of its equivalent, including previous boots. */
  serial(): Promise<string>;
  /** Returns the last 1 MiB of the logs of a program, or of the whole machine for `system`. */
  logs(service: MachineService | "system"): Promise<string>;
}

/** Optional features of a provider's machines. The contract suite tests them. */
export interface Supports {
  /** Whether machines can reboot themselves. */
  readonly reboot: boolean;
  /** Whether a power cut loses unflushed writes. */
  readonly volatileCache: boolean;
}

/** Makes the machines of a provider a cluster with mTLS, as an operator would. */
export interface MtlsCluster {
  /** The operator's certificate, with which the host reaches etcd and fleetd. */
  readonly tls: { readonly caFile: string; readonly certFile: string; readonly keyFile: string };
  /** Variables that lead `osctl` and the other tools to the cluster. */
  readonly variables: Readonly<Record<string, string>>;
  /** Names of the machines without a member of etcd. */
  readonly workers: readonly string[];
  /** Returns the configuration of a new machine, which also writes `files`. */
  configure(name: string, files: Readonly<Record<string, string>>): Promise<string>;
  /** Starts the cluster when the machines with these addresses have booted. */
  start(addresses: readonly string[]): Promise<void>;
}

/** Creates machines of one kind. Each provider owns one cluster with its directory, network and processes. */
export interface MachineProvider extends AsyncDisposable {
  readonly kind: "process" | "container" | "qemu";
  readonly supports: Supports;
  /** Undefined if etcd and fleetd answer everybody who reaches them. */
  readonly mtls?: MtlsCluster | undefined;
  /** Factor for timeouts, relative to machines made of processes: 1, 2 or 10. */
  readonly slowness: number;
  /** Starts all machines as one etcd cluster. Resolves when they are running, not when they have a quorum. */
  start(specs: readonly MachineSpec[], options?: { signal?: AbortSignal }): Promise<readonly Machine[]>;
  /** Partitions the network: machines of different groups cannot reach each other. The host still reaches all. */
  partition(groups: readonly (readonly string[])[]): Promise<void>;
  /** Ends every partition. */
  heal(): Promise<void>;
  /** Returns the address at which machines reach a service of the host. @throws ClusterError the provider has no such service */
  serviceAddress(name: string): ServiceAddress;
  /** Copies logs, configuration and consoles to `directory`. */
  collect(directory: string): Promise<void>;
  /** Ends all machines. Removes the directory if it is temporary. */
  [Symbol.asyncDispose](): Promise<void>;
}
