import { readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { BootControl } from "@keelson/boot";
import { pathExists } from "@keelson/host/optional";
import { readBootId } from "@keelson/host/proc";
import type { Sysroot } from "@keelson/ostree";
import {
  type BootPort,
  bootPort,
  type CheckSource,
  createConditionsCheck,
  directoryChecks,
  etcdCheck,
  etcdProbe,
  FileStateStore,
  fleetdCheck,
  type GraphClient,
  HttpGraphClient,
  kubeletCheck,
  LocalHealthGate,
  mountsCheck,
  ostreePorts,
  proxyCheck,
  readKeys,
  SignedGraphClient,
  SystemdRebooter,
  systemdCheck,
  type UpdateDeps,
} from "@keelson/update";
import { DrainingLock, drainFile, fleetDrainer, kubernetesDrainer } from "@keelson/update/drain";
import type { Config } from "./config.ts";
import { makeLock, type Surroundings } from "./reboot-lock.ts";

/** File that the initramfs creates when the booted entry is on trial. */
export const TRIAL_MARK = "/run/keelson/trial";

/** Returns a function that calls `load` once, at first use. */
function once<T>(load: () => Promise<T>): () => Promise<T> {
  let loaded: Promise<T> | undefined;
  return () => {
    loaded ??= load().catch((error: unknown) => {
      loaded = undefined;
      throw error;
    });
    return loaded;
  };
}

/** Creates the ports of the agent. OSTree and etcd's client are loaded at first use, so an idle machine has neither in memory. */
export async function makeDeps(config: Config, outside: Surroundings): Promise<UpdateDeps & AsyncDisposable> {
  const { clock, logger } = outside;
  const stack = new AsyncDisposableStack();
  const sysroot = once<Sysroot>(async () => {
    const { openSysroot } = await import("@keelson/ostree");
    // The sysroot is opened through another mount than the root, so the booted deployment cannot be detected.
    return await openSysroot(config.paths.sysroot, { cmdline: await readFile(config.paths.cmdline, "utf8") });
  });
  const control = once<BootControl>(async () => {
    const { openBoot } = await import("@keelson/boot");
    const { esp, bootlog, cmdline } = config.paths;
    return await openBoot({ esp, bootlog, cmdline: await readFile(cmdline, "utf8") });
  });
  const plain = bootPort(control, sysroot);
  const boot: BootPort = {
    ...plain,
    markGood: async () => {
      await plain.markGood();
      // Stops the deadline for trials (keelson-trial-deadline).
      await rm(TRIAL_MARK, { force: true });
    },
    updateLoader: async () => {
      const { findLayer, updateLoaders, updateMirroredLoaders } = await import("@keelson/boot");
      const isMirrored = findLayer(await readFile(config.paths.cmdline, "utf8"), "mirror") !== undefined;
      if (!(await (isMirrored ? updateMirroredLoaders() : updateLoaders(config.paths.esp)))) return false;
      logger.info("boot loader updated");
      // A BIOS does not use these files.
      return await pathExists("/sys/firmware/efi");
    },
  };
  const { puller, deployer } = ostreePorts({
    sysroot,
    boot,
    url: config.repositoryUrl,
    keyDirectories: config.keyDirectories,
    trustedKeys: config.trustedKeys,
    allowDowngrade: config.allowDowngrade,
    verify: config.verify,
  });
  const { lock, board } = await makeLock(config, outside, stack);
  return {
    ...outside,
    identity: config.identity,
    allowDowngrade: config.allowDowngrade,
    graph: graphClient(config, outside),
    puller,
    deployer,
    boot,
    lock: stack.use(await withDrain(lock, config, outside)),
    board,
    gate: new LocalHealthGate([builtinChecks(config), directoryChecks(config.health.directories)], clock, logger),
    rebooter: new SystemdRebooter(),
    store: new FileStateStore(config.paths.state),
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

function graphClient(config: Config, { clock }: Surroundings): GraphClient {
  const { baseUrl, identity, keyDirectories, trustedKeys, paths } = config;
  const graphs = new HttpGraphClient(baseUrl);
  if (!config.verifiesMetadata) return graphs;
  const keys = () => readKeys(keyDirectories, trustedKeys);
  return new SignedGraphClient(graphs, {
    baseUrl,
    stream: identity.stream,
    keys,
    directory: join(dirname(paths.state), "releases"),
    clock,
  });
}

async function withDrain(lock: UpdateDeps["lock"], config: Config, { clock, logger }: Surroundings) {
  const { drain, health, paths } = config;
  const hasFleetd = health.builtin.includes("fleetd");
  const drainers = [fleetDrainer({ socketPath: health.fleetSocket, when: drain.fleet, hasFleetd })];
  if (drain.kubeconfig !== "") {
    const bootId = readBootId();
    drainers.push(kubernetesDrainer({ kubeconfig: drain.kubeconfig, node: drain.node, bootId }));
  }
  const names = drainers.map(({ name }) => name);
  const store = drainFile(join(dirname(paths.state), "drain.json"), names);
  return new DrainingLock(lock, {
    drainers,
    store,
    timeoutMs: drain.timeoutMs,
    blockedMs: drain.blockedMs,
    clock,
    logger,
  });
}

function builtinChecks({ health, lock, paths }: Config): CheckSource {
  const findings = { isQuorumLost: false };
  const all = {
    systemd: () => [systemdCheck(), mountsCheck()],
    etcd: () => etcdCheck(etcdProbe(health.etcdEndpoint, lock.tls), findings),
    fleetd: () => [fleetdCheck(health.fleetSocket, findings), proxyCheck(health.fleetSocket, findings)],
    kubelet: () => kubeletCheck({ url: health.kubeletUrl, runtimeSocket: health.runtimeSocket }),
  };
  const checks = health.builtin.flatMap((name) => all[name]());
  if (!health.builtin.includes("fleetd")) return async () => checks;
  const options = { socketPath: health.fleetSocket, baselinePath: join(dirname(paths.state), "conditions"), findings };
  return async (run) => [...checks, createConditionsCheck({ ...options, isTrial: run?.isTrial === true })];
}
