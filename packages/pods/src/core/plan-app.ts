import { type ImageConfig, processDefaults, type UserFiles } from "@keelson/oci";
import { accessPlan, groupIds } from "./access.ts";
import type { AppPlan } from "./app-plan.ts";
import { APPARMOR_ANNOTATION } from "./apparmor.ts";
import { CAPABILITIES } from "./capabilities.ts";
import { makeHealth } from "./health.ts";
import { initPlan, SYSTEMD_STOP_SIGNAL } from "./init-process.ts";
import { NAME_ANNOTATION } from "./names.ts";
import { addsOwnUser, findHome, ownUserPlan } from "./own-user.ts";
import type { AppRequest } from "./request.ts";
import { withoutSecretVariables } from "./secret.ts";

/** An image in the store. */
export interface PlanImage {
  /** Digest of the config. */
  readonly id: string;
  readonly name: string;
  readonly config: ImageConfig;
  /** Layers from the base up. */
  readonly layers: readonly { readonly diffId: string; readonly path: string }[];
  /** Content of the image's /etc/passwd and /etc/group. */
  readonly files: UserFiles;
}

/** What a pod contributes to an app. */
export interface AppContext {
  readonly name: string;
  readonly hostname: string;
  /** Variables that those of the app override. */
  readonly environment: readonly string[];
  /** Whether sensitive paths in /proc and /sys are hidden or read-only. */
  readonly protectPaths: boolean;
}

/** Plans one app, without its mounts. @throws what @keelson/oci throws for an unknown user or an image without a command */
export function planApp(app: AppRequest, image: PlanImage, context: AppContext): Omit<AppPlan, "mounts"> {
  const given = [...context.environment, ...app.environment];
  const ofImage = image.config.run.env.filter((one) => !app.unsetVariables?.some((name) => one.startsWith(`${name}=`)));
  const defaults = processDefaults({ ...image.config, run: { ...image.config.run, env: ofImage } }, image.files, {
    ...(app.exec === undefined ? {} : { entrypoint: [app.exec] }),
    ...(app.args.length === 0 ? {} : { args: app.args }),
    ...(app.workingDir === undefined ? {} : { workingDir: app.workingDir }),
    ...userOverride(app),
    stopSignal: app.stopSignal,
    env: given,
  });
  const isUserAddedLater = !app.readOnlyRootfs && addsOwnUser(defaults.user, image.files);
  // The entrypoint sets HOME only for itself. Health checks and `rkt exec` need it too, and it is that of the user whom this one replaces.
  const isHome = (variable: string) => variable.startsWith("HOME=");
  const needsHome = isUserAddedLater && ![...image.config.run.env, ...given].some(isHome);
  const home = needsHome ? findHome(image.config.run.user, image.files) : undefined;
  const env = defaults.env.map((variable) => (home !== undefined && isHome(variable) ? `HOME=${home}` : variable));
  const init = initPlan(app, defaults.args);
  const isStoppedAsSystemd =
    init.isSystemd === true && app.stopSignal === undefined && image.config.run.stopSignal === undefined;
  const capabilities = app.capabilities.includes("all") ? [...CAPABILITIES] : [...app.capabilities];
  const own = defaults.user.uid === 0 ? [] : capabilities.filter((name) => app.addedCapabilities?.includes(name));
  const groups = [...defaults.user.additionalGids, ...(app.isInOwnGroup === true ? [defaults.user.gid] : [])];
  const health = makeHealth(app.health, image.config.run.healthcheck);
  const labels = Object.fromEntries(Object.entries(defaults.annotations).filter(([name]) => !isSetting(name)));
  return {
    name: context.name,
    image: { id: image.id, name: image.name, architecture: image.config.architecture },
    layers: image.layers.map(({ diffId, path }) => ({ diffId, path })),
    process: {
      args: [...defaults.args],
      // As podman and Docker do, and AC_APP_NAME as rkt does.
      env: withoutSecretVariables(
        withDefaults(env, {
          ...(app.omitsAppName === true ? {} : { AC_APP_NAME: context.name }),
          HOSTNAME: context.hostname,
          ...(init.isSystemd === true ? { container: "oci" } : {}),
        }),
        app.secrets ?? [],
      ),
      cwd: defaults.cwd,
      user: {
        uid: defaults.user.uid,
        gid: defaults.user.gid,
        additionalGids: [...new Set([...groups, ...groupIds(app, image.files)])].toSorted((a, b) => a - b),
      },
      capabilities,
      ...(own.length === 0 ? {} : { ownCapabilities: own }),
      noNewPrivileges: !app.isNewPrivilegesAllowed,
      rlimits: app.rlimits.map((limit) => ({ ...limit })),
    },
    readOnlyRootfs: app.readOnlyRootfs,
    ...accessPlan(app, image.config.architecture),
    ...init,
    ...(isUserAddedLater ? {} : ownUserPlan(defaults.user, image.files)),
    limits: limitsOf(app),
    restart: { ...app.restart },
    stop: { signal: isStoppedAsSystemd ? SYSTEMD_STOP_SIGNAL : defaults.stopSignal, timeoutMs: app.stopTimeoutMs },
    seccomp: app.seccomp,
    protectPaths: context.protectPaths,
    annotations: { ...labels, ...app.annotations },
    health,
    ...(app.secrets === undefined ? {} : { secrets: [...app.secrets] }),
  };
}

/** The annotations that crun obeys. For example, `run.oci.seccomp_bpf_data` replaces the seccomp filter: crun(1). */
const RUNTIME_ANNOTATION = /^(?:run\.oci|org\.systemd\.property|org\.criu|module\.wasm\.image)[./]/;

/** Reports whether an annotation changes how a container runs. An image must not choose that with its labels. */
const isSetting = (annotation: string): boolean =>
  annotation === NAME_ANNOTATION || annotation === APPARMOR_ANNOTATION || RUNTIME_ANNOTATION.test(annotation);

function userOverride(app: AppRequest): { user?: string } {
  if (app.user === undefined && app.group === undefined) return {};
  return { user: app.group === undefined ? (app.user ?? "") : `${app.user ?? "0"}:${app.group}` };
}

/** Adds the variables that are not set yet. */
function withDefaults(env: readonly string[], defaults: Readonly<Record<string, string>>): string[] {
  const missing = Object.entries(defaults).filter(([name]) => !env.some((each) => each.startsWith(`${name}=`)));
  return [...env, ...missing.map(([name, value]) => `${name}=${value}`)];
}

function limitsOf(app: AppRequest): AppPlan["limits"] {
  const { memoryBytes, cpuMillis, cpuShares, tasksMax, oomScoreAdjust } = app;
  const all = { memoryBytes, cpuMillis, cpuShares, tasksMax, oomScoreAdjust };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}
