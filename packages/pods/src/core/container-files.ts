import { UNCONFINED } from "./apparmor.ts";
import type { ContainerPlan } from "./container.ts";
import { containerConfig, execFile, formatConfig } from "./container-config.ts";
import { healthFile } from "./health-file.ts";
import { secretWords } from "./secret.ts";
import { type APP_FILES, type APP_VARIABLES, appFile, assignments } from "./start-files.ts";
import { hostId, idmapOption } from "./user-namespace.ts";

/** A file in a pod's directory. */
export interface PodFile {
  /** Path relative to the pod's directory. */
  readonly path: string;
  readonly content: string;
  readonly mode: number;
}

/** Options of {@link containerFiles}. */
export interface ContainerFileOptions {
  /** Whether files that the app wrote are removed before it starts again. */
  readonly isFresh?: boolean;
  /** Whether the app gets a terminal. */
  readonly isTerminal?: boolean;
}

/** Returns the files with which `rt-exec` starts a container. Their paths are relative to the directory of its pod. */
export function containerFiles(container: ContainerPlan, options: ContainerFileOptions = {}): PodFile[] {
  const { name, health } = container;
  const file = (path: string, content: string): PodFile => ({ path, content, mode: 0o600 });
  const check = (key: keyof typeof APP_FILES, args: readonly string[]) =>
    file(appFile(name, key), execFile(container, { args }));
  return [
    file(appFile(name, "config"), formatConfig(containerConfig(container, options.isTerminal))),
    file(appFile(name, "start"), appVariables(container, options.isFresh === true)),
    ...(health === undefined
      ? []
      : [file(appFile(name, "health"), healthFile(health)), check("healthProcess", health.command)]),
    ...(health?.startup === undefined ? [] : [check("startupProcess", health.startup.command)]),
  ];
}

function appVariables(container: ContainerPlan, isFresh: boolean): string {
  const { health, secrets, users } = container;
  return assignments<(typeof APP_VARIABLES)[number] | "RKT_MNT">({
    APP: container.name,
    APP_ID: container.id,
    // overlayfs expects the topmost layer first.
    APP_LAYERS: container.layers
      .map(({ path }) => path)
      .toReversed()
      .join(" "),
    APP_WRITABLE: container.readOnlyRootfs ? "0" : "1",
    APP_FRESH: isFresh ? "1" : "0",
    APP_RESTART: container.restart.policy,
    APP_STOP_SIGNAL: String(container.stop.signal),
    APP_STOP_MS: String(container.stop.timeoutMs),
    ...(container.mountDirectory === undefined ? {} : { RKT_MNT: container.mountDirectory }),
    ...(container.localtime === undefined ? {} : { APP_LOCALTIME: container.localtime }),
    ...(container.apparmor === UNCONFINED ? {} : { APP_APPARMOR: container.apparmor }),
    ...(health === undefined ? {} : { APP_HEALTH: health.isNotifying ? "ready" : "status" }),
    ...(secrets === undefined ? {} : { APP_SECRETS: secretWords(secrets, users) }),
    ...(users === undefined
      ? {}
      : { APP_IDMAP: idmapOption(users), APP_ROOT: `${hostId(users.uids, 0) ?? 0}:${hostId(users.gids, 0) ?? 0}` }),
  });
}
