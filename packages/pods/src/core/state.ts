import { parseSignal } from "@keelson/oci";

/** Directories under `pods/`, in the order of a pod's life. Source: rkt, Documentation/devel/pod-lifecycle.md. */
export const PHASES = ["embryo", "prepare", "prepared", "run", "exited-garbage", "garbage"] as const;
/** Phase of a pod, given by its directory. */
export type Phase = (typeof PHASES)[number];

/** State of a pod, as rkt prints it. */
export type PodState =
  "embryo" | "preparing" | "aborted prepare" | "prepared" | "running" | "exited" | "exited garbage" | "garbage";

/** How a pod is run. */
export interface RunRecord {
  /** `units` are transient services, `unit` is a service from a unit file, `foreground` is the calling process. */
  readonly mode: "units" | "unit" | "foreground";
  /** Service of each app; for `foreground` the service of the caller, if any. */
  readonly services: Readonly<Record<string, string>>;
  readonly bootId: string;
  readonly startedAtMs: number;
  /** For `foreground`, the process; for `units`, the one that starts them. It keeps its identity across execve(2). */
  readonly process?: { readonly pid: number; readonly startTicks: number };
  /** Invocation id of the service that a `foreground` pod runs in. */
  readonly invocationId?: string;
  /** For `units`, the service whose process started them, if any. */
  readonly startedBy?: string;
  /** For `unit`, the invocation id of the service that prepared the pod before it started it. */
  readonly preparedBy?: string;
}

/** State of a service as reported by systemd. */
export interface ServiceFacts {
  readonly loadState: string;
  readonly activeState: string;
  readonly subState: string;
  readonly result: string;
  readonly mainPid: number;
  /** 1 exited, 2 killed, 3 dumped core, 0 has not ended. */
  readonly execMainCode: number;
  readonly execMainStatus: number;
  readonly restarts: number;
  readonly invocationId: string;
  readonly startedAtMs?: number;
  readonly endedAtMs?: number;
  readonly controlGroup: string;
}

/** Result of an app, recorded by `rt-stop`. */
export interface EndRecord {
  /** systemd's result: `success`, `exit-code`, `signal`, `oom-kill`, `timeout`… */
  readonly result: string;
  readonly exitCode?: number;
  readonly signal?: string;
  readonly endedAtMs: number;
}

/** Inputs of {@link podState}. */
export interface PodFacts {
  readonly phase: Phase;
  /** Whether the process that prepares the pod is alive. */
  readonly isBeingPrepared: boolean;
  readonly run?: RunRecord;
  readonly bootId: string;
  /** Whether the process of the run record is alive. */
  readonly isProcessAlive: boolean;
  readonly services: ReadonlyMap<string, ServiceFacts>;
  readonly ends: ReadonlyMap<string, EndRecord>;
}

/** An app as shown by `rkt status`. */
export interface AppStatus {
  readonly name: string;
  readonly isRunning: boolean;
  readonly pid?: number;
  readonly result?: string;
  readonly exitCode?: number;
  readonly signal?: string;
  readonly restarts: number;
  readonly endedAtMs?: number;
}

const ACTIVE: readonly string[] = ["active", "activating", "reloading", "deactivating"];

/** Reports whether a service runs. With `RemainAfterExit=yes` it is active after the end of its program, too. */
function isActive(service: ServiceFacts | undefined): boolean {
  return service !== undefined && ACTIVE.includes(service.activeState) && service.subState !== "exited";
}

/** Returns the state of a pod. Pods from before a reboot have exited. */
export function podState(facts: PodFacts): PodState {
  switch (facts.phase) {
    case "embryo":
      return "embryo";
    case "prepare":
      return facts.isBeingPrepared ? "preparing" : "aborted prepare";
    case "prepared":
      return "prepared";
    case "run":
      return isRunning(facts) ? "running" : "exited";
    case "exited-garbage":
      return "exited garbage";
    case "garbage":
      return "garbage";
  }
}

/** Phase of a pod in each state. */
export const PHASE_OF: Readonly<Record<PodState, Phase>> = {
  embryo: "embryo",
  preparing: "prepare",
  "aborted prepare": "prepare",
  prepared: "prepared",
  running: "run",
  exited: "run",
  "exited garbage": "exited-garbage",
  garbage: "garbage",
};

function isRunning({ run, bootId, isProcessAlive, services, ends }: PodFacts): boolean {
  if (run === undefined) return false;
  // systemd starts the unit again after a reboot.
  if (run.mode !== "unit" && run.bootId !== bootId) return false;
  if (run.mode === "foreground") return isProcessAlive;
  // An app without a result is being started, although systemd may not know its service yet.
  if (isProcessAlive && Object.keys(run.services).some((app) => !ends.has(app))) return true;
  return Object.values(run.services).some((name) => isActive(services.get(name)));
}

/** Returns the state of each app. systemd's state takes precedence over the recorded result, which may be that of the previous run. */
export function appStatuses(names: readonly string[], facts: PodFacts): AppStatus[] {
  const { run } = facts;
  const isAlive = facts.phase === "run" && isRunning(facts);
  return names.map((name): AppStatus => {
    const isOfThisBoot = run !== undefined && (run.mode === "unit" || run.bootId === facts.bootId);
    const service = !isOfThisBoot ? undefined : facts.services.get(run.services[name] ?? "");
    const mine = run?.mode === "foreground" && service?.invocationId !== run.invocationId ? undefined : service;
    const isUp = run?.mode === "foreground" ? isAlive : isAlive && isActive(mine);
    const end = facts.ends.get(name) ?? (mine === undefined || isUp ? undefined : endOf(mine));
    const pid = isUp ? (mine?.mainPid ?? run?.process?.pid ?? 0) : 0;
    return {
      name,
      isRunning: isUp,
      ...(pid > 0 ? { pid } : {}),
      // The app was restarted: report the result of the previous run and the number of restarts.
      ...(end === undefined ? {} : { result: end.result, endedAtMs: end.endedAtMs }),
      ...(end?.exitCode === undefined ? {} : { exitCode: end.exitCode }),
      ...(end?.signal === undefined ? {} : { signal: end.signal }),
      restarts: mine?.restarts ?? 0,
    };
  });
}

function endOf(service: ServiceFacts): EndRecord | undefined {
  if (service.execMainCode === 0) return undefined;
  const how =
    service.execMainCode === 1
      ? { exitCode: service.execMainStatus }
      : { signal: String(service.execMainStatus), exitCode: 128 + service.execMainStatus };
  return { result: service.result, ...how, endedAtMs: service.endedAtMs ?? 0 };
}

/** Parses a result written by `rt-stop`. Returns undefined when it is invalid. */
export function parseEnd(text: string): EndRecord | undefined {
  const values = new Map(
    text
      .split("\n")
      .filter((line) => line.includes("="))
      .map((line) => [line.slice(0, line.indexOf("=")), line.slice(line.indexOf("=") + 1)] as const),
  );
  const result = values.get("result");
  const status = values.get("status") ?? "";
  if (result === undefined || result === "") return undefined;
  const endedAtMs = Number(values.get("ended") ?? 0);
  const number = Number(status);
  const how =
    status === ""
      ? {}
      : Number.isInteger(number)
        ? { exitCode: number }
        : { signal: status, exitCode: 128 + (parseSignal(status) ?? 0) };
  return { result, ...how, endedAtMs: Number.isFinite(endedAtMs) ? endedAtMs : 0 };
}

/** Properties of services that {@link parseServices} reads. */
export const SERVICE_PROPERTIES: readonly string[] = [
  "Id",
  "LoadState",
  "ActiveState",
  "SubState",
  "Result",
  "MainPID",
  "ExecMainCode",
  "ExecMainStatus",
  "NRestarts",
  "InvocationID",
  "ExecMainStartTimestamp",
  "ExecMainExitTimestamp",
  "ControlGroup",
];

/** Parses the output of `systemctl show --timestamp=unix`: one block of NAME=VALUE lines for each service. */
export function parseServices(text: string): Map<string, ServiceFacts> {
  const services = new Map<string, ServiceFacts>();
  for (const block of text.split("\n\n")) {
    const values = new Map(
      block
        .split("\n")
        .map((line) => [line.slice(0, Math.max(0, line.indexOf("="))), line.slice(line.indexOf("=") + 1)] as const),
    );
    const id = values.get("Id");
    if (id === undefined || id === "") continue;
    const number = (name: string) => Number(values.get(name) ?? 0) || 0;
    const time = (name: string) =>
      /^@\d+$/.test(values.get(name) ?? "") ? 1000 * Number(values.get(name)?.slice(1)) : undefined;
    const [startedAtMs, endedAtMs] = [time("ExecMainStartTimestamp"), time("ExecMainExitTimestamp")];
    services.set(id, {
      loadState: values.get("LoadState") ?? "not-found",
      activeState: values.get("ActiveState") ?? "inactive",
      subState: values.get("SubState") ?? "dead",
      result: values.get("Result") ?? "",
      mainPid: number("MainPID"),
      execMainCode: number("ExecMainCode"),
      execMainStatus: number("ExecMainStatus"),
      restarts: number("NRestarts"),
      invocationId: values.get("InvocationID") ?? "",
      ...(startedAtMs === undefined ? {} : { startedAtMs }),
      endedAtMs,
      controlGroup: values.get("ControlGroup") ?? "",
    });
  }
  return services;
}
