import * as z from "zod";
import type { FlagTable, ParsedFlags } from "./flags.ts";
import type { OciMount } from "./oci-config.ts";
import { refuse } from "./values.ts";

/** Flags of an app for its process 1. */
export const INIT_FLAGS: FlagTable = {
  init: { kind: "switch", help: "run a small init as process 1, which ends orphans and passes on signals" },
  systemd: {
    kind: "value",
    hint: "true|false|always",
    help: "prepare the container for systemd (default: true, if the program is systemd or /sbin/init)",
  },
};

/** What an app requests for its process 1. Absent values are defaults. */
export interface InitRequest {
  readonly hasInit?: boolean;
  /** Path of the machine's program that becomes process 1. */
  readonly initPath?: string;
  readonly systemd?: "false" | "always";
}

/** Parses the flags of {@link INIT_FLAGS}. @throws RequestError */
export function parseInit(flags: ParsedFlags): InitRequest {
  const systemd = flags.one("systemd") ?? "true";
  if (systemd !== "true" && systemd !== "false" && systemd !== "always")
    refuse("--systemd", systemd, "is none of true, false, always");
  return { ...(flags.is("init") ? { hasInit: true } : {}), ...(systemd === "true" ? {} : { systemd }) };
}

/** Fields of an app's plan. */
export const initSchema = {
  /** Path of the machine's program that runs as process 1 and starts the app. */
  init: z.string().startsWith("/").optional(),
  /** Whether the app is systemd. */
  isSystemd: z.boolean().optional(),
} as const;

type InitPlan = z.infer<z.ZodObject<typeof initSchema>>;

/** Returns the fields of {@link initSchema} for an app with this command line. */
export function initPlan(request: InitRequest, args: readonly string[]): InitPlan {
  const { initPath, systemd } = request;
  const isSystemd = systemd === "always" || (systemd !== "false" && isSystemdCommand(args[0] ?? ""));
  return { init: initPath, ...(isSystemd ? { isSystemd } : {}) };
}

/** As podman decides: podman-run(1), `--systemd`. */
function isSystemdCommand(program: string): boolean {
  return /^(\/usr(\/local)?)?\/sbin\/init$|(^|\/)systemd$/.test(program);
}

/** Mount point of the init. Each container has its own /dev. */
const INIT = "/dev/init";

/** Returns the command line of process 1. */
export function initArguments({ init }: InitPlan, args: readonly string[]): readonly string[] {
  return init === undefined ? args : [INIT, "--", ...args];
}

/** Returns the mount of the init. */
export function initMounts({ init }: InitPlan): OciMount[] {
  const options = ["bind", "rprivate", "ro", "nosuid", "nodev"];
  return init === undefined ? [] : [{ destination: INIT, type: "bind", source: init, options }];
}

/** Directories of memory that systemd expects in a container, besides its own mounts: systemd's CONTAINER_INTERFACE. */
export const SYSTEMD_DIRECTORIES: readonly string[] = ["/run", "/run/lock", "/tmp", "/var/log/journal"];

/** SIGRTMIN+3, which stops systemd in an orderly way: systemd(1), "Signals". */
export const SYSTEMD_STOP_SIGNAL = 37;
