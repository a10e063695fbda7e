import { join } from "node:path";
import { ClusterImages } from "@keelson/cluster-images";
import { listImageConditions, listImageFacts } from "@keelson/cluster-images/core";
import { RegistryWriter } from "@keelson/fleet";
import type { EventSource, Services, ServicesContext } from "@keelson/fleet/internal";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { CLUSTER_SOURCES_FILE, type ClusterTls } from "@keelson/images/cluster-sources";
import { KeptLayers, listGuardFacts, MachineGuard } from "@keelson/machine-guard";
import { openNotifications } from "@keelson/notifications";
import { EmbeddedProxy, type Proxy, SystemProxy } from "@keelson/proxy";
import type { Parts } from "@keelson/service-records";
import {
  type AgeKey,
  Contents,
  formatKeys,
  Keyring,
  type Membership,
  newKey,
  parseKeys,
  reconcileLoop,
  retrying,
  whileElected,
} from "@keelson/service-records";
import { explainUnreadable, ServiceView } from "@keelson/service-records/core";
import type { ServiceRecord } from "@keelson/service-records/schemas";
import { memoize } from "@keelson/types";
import type { OpenVolumeHost } from "@keelson/volumes";
import { HealthWatch } from "./agent/health-watch.ts";
import { LastStateWriter } from "./agent/last-state.ts";
import { MachineHost } from "./agent/machine-host.ts";
import { openVolumes } from "./agent/open-volumes.ts";
import { ProxyChecks } from "./agent/proxy-checks.ts";
import { proxyKeyReader } from "./agent/proxy-keys.ts";
import { ProxySync } from "./agent/proxy-sync.ts";
import { Replicas } from "./agent/replicas.ts";
import { controlVolumes } from "./backups/controller.ts";
import { requireSettings } from "./backups/keys.ts";
import { formatVolumeMetrics, listVolumeFacts } from "./backups/monitoring.ts";
import { readSituation } from "./backups/situation.ts";
import { trackOwners } from "./credentials/controller.ts";
import { serviceApi } from "./handlers/index.ts";
import { trackMembers } from "./machines/controller.ts";
import { ServiceConditions } from "./monitoring/conditions/index.ts";
import { serviceFacts } from "./monitoring/facts.ts";
import { openHistory } from "./monitoring/history/index.ts";
import { serviceMetrics } from "./monitoring/metrics.ts";
import { TrafficLog } from "./monitoring/traffic-log.ts";
import { Deployments } from "./releases/controller.ts";
import { Rollouts } from "./releases/rollouts.ts";
import { completeHandovers } from "./replicas/controller/handovers.ts";
import { expirePermits } from "./replicas/controller/permits.ts";
import { repairReplicas } from "./replicas/controller/repairs.ts";
import { explainDrain } from "./replicas/drain.ts";
import { controlProjectRestores } from "./restores/controller.ts";
import { suspendIfOutdated } from "./restores/recover.ts";
import { maintainKeys } from "./secrets/controller.ts";
import { maintainCertificates } from "./traffic/certificates/controller.ts";
import { ejectOutliers } from "./traffic/ejections.ts";

export interface ServicesOptions {
  /** Gets the machine's key, which must survive reboots. */
  readonly stateDirectory: string;
  /** The socket of an embedded proxy. Default: HAProxy under systemd. */
  readonly proxySocket?: string;
  /** Takes the place of the proxy at that socket. */
  readonly embeddedProxy?: Proxy & Pick<EmbeddedProxy, "runtimeDirectory">;
  /** Returns undefined in a cluster without mTLS. */
  readonly membership?: () => Membership | undefined;
  /** Announces changes of the membership. */
  readonly membershipChanges?: EventSource;
  /** Exists if etcd has continued with this machine's member alone. The controller deletes it. */
  readonly quorumLossFile?: string;
  /** Default: this machine can neither back up nor move volumes. */
  readonly openVolumeHost?: OpenVolumeHost;
  /** The files with which this machine pulls images from the servers. */
  readonly tls?: ClusterTls;
}

/** Opens the services of one fleetd. Waits for the unit manager. */
export async function openServices(context: ServicesContext, options: ServicesOptions): Promise<Services> {
  const { stateDirectory, proxySocket, embeddedProxy, openVolumeHost, tls } = options;
  const { membership = () => undefined, membershipChanges, quorumLossFile } = options;
  const { registry, manager, machineId, hasEngine } = context;
  const [view, writer] = [new ServiceView(registry), new RegistryWriter(registry)];
  const embedded = embeddedProxy ?? (proxySocket === undefined ? undefined : new EmbeddedProxy(proxySocket));
  const [proxy, isEmbedded] = [embedded ?? new SystemProxy(), embedded !== undefined];
  const host = await retrying(context, "services", async () => {
    const loaded = new Set((await manager.list()).map(({ name }) => name));
    return await MachineHost.open((await embedded?.runtimeDirectory()) ?? "/run", loaded, () => view.range);
  });
  const { identity, save } = await machineKey(stateDirectory);
  const keyring = new Keyring({
    view,
    writer,
    machineId,
    identity,
    isHolder: hasEngine,
    membership,
    saveIdentity: save,
  });
  const contents = new Contents({ view, store: registry.store, writer, keyring, machineId, identity });
  const parts: Parts = { ...context, view, writer, keyring, contents, membership, membershipChanges, isEmbedded };
  const proxyChecks = new ProxyChecks({ ...parts, host, proxy });
  const proxySync = new ProxySync({
    ...parts,
    host,
    proxy,
    keys: proxyKeyReader(parts),
    recipient: identity.recipient,
  });
  // The embedded unit manager runs no containers.
  const images = isEmbedded
    ? undefined
    : new ClusterImages({
        ...parts,
        tls,
        directory: join(stateDirectory, "images"),
        sourcesFile: CLUSTER_SOURCES_FILE,
      });
  const lastState = new LastStateWriter(parts);
  const saveLastState = () => lastState.flush();
  const sync = () => proxySync.sync();
  const replicas = new Replicas({ ...parts, saveLastState, images, host, proxy, proxyChecks, sync });
  const health = new HealthWatch({ ...parts, host, proxy, publishResponses: (all) => proxySync.publishResponses(all) });
  const traffic = new TrafficLog(proxy, context);
  const guard = new MachineGuard(parts, host.state, stateDirectory);
  const volumes = openVolumes(
    { ...parts, saveLastState, listImages: async () => await images?.listForBackup() },
    replicas,
    openVolumeHost,
  );
  const history = openHistory(parts, host.state, traffic, stateDirectory);
  const conditions = new ServiceConditions(parts, traffic, health);
  const notifications = openNotifications(parts, stateDirectory);
  return {
    hooks: replicas,
    isPaused: (name) => volumes.isPaused(name) || health.isPaused(name),
    serveData: (request, path) => volumes.serve(request, path),
    serveImages: images && ((request) => images.serve(request)),
    call: serviceApi(parts, { replicas, host, traffic }, notifications, history, images),
    sealKeys: (caKey) => keyring.seal(caKey),
    facts: () => [...serviceFacts(view), ...listVolumeFacts(view), ...listGuardFacts(view), ...listImageFacts(view)],
    listClusterConditions: () => [...conditions.listOfCluster(), ...listImageConditions(view)],
    listMachineConditions: () => [...conditions.listOfMachine(), ...guard.listConditions()],
    metrics: (hasCluster) =>
      traffic.metrics() + (hasCluster ? serviceMetrics(parts) + formatVolumeMetrics(readSituation(parts)) : ""),
    explainDrain: (id, leavers) => explainDrain(view, id, leavers),
    async run(signal) {
      if (context.isDetached === true) {
        await Promise.all([runDetached(host, proxySync, guard, signal), notifications.run(signal)]);
        return;
      }
      await Promise.all([
        proxySync.run(signal),
        proxyChecks.run(signal),
        lastState.run(signal),
        health.run(signal),
        replicas.room.run(signal),
        volumes.run(signal),
        guard.run(signal),
        images?.run(signal),
        traffic.run(signal),
        history.run(signal),
        notifications.run(signal),
        logUnreadable(parts, signal),
        pruneHost(parts, host, signal),
        tendContainers(parts, replicas, signal),
        hasEngine && serveAsKeyHolder(parts, quorumLossFile, signal),
      ]);
    },
  };
}

/** Runs only the proxy and the guard. Everything else, and above all what deletes unused files, must wait for the current records. */
async function runDetached(
  host: MachineHost,
  proxySync: ProxySync,
  guard: MachineGuard,
  signal: AbortSignal,
): Promise<void> {
  host.state.hasRunDetached = true;
  await Promise.all([proxySync.run(signal), guard.run(signal)]);
  // The regular agent continues from the state that this saves, and reports the proxy's errors itself.
  await proxySync.sync().catch(() => {});
}

/** Logs each service that this version cannot read, once. */
function logUnreadable(parts: Parts, signal: AbortSignal): Promise<void> {
  let logged = new Set<string>();
  return reconcileLoop(parts, "check of the records", signal, async () => {
    const unreadable = new Set(parts.view.unreadableServices());
    for (const service of unreadable.difference(logged)) parts.logger.warn(explainUnreadable(service), { service });
    logged = unreadable;
    return 60_000;
  });
}

const listProjects = memoize(
  (services: ReadonlyMap<string, ServiceRecord>) =>
    new Set(services.values().map(({ wanted }) => wanted.runtime.project)),
);

/** Frees what this machine still has for services that were destroyed. */
function pruneHost(parts: Parts, host: MachineHost, signal: AbortSignal): Promise<void> {
  const { view, agent } = parts;
  return reconcileLoop(parts, "cleanup after destroyed services", signal, async () => {
    if (agent.isReady) await host.prune(listProjects(view.all("service")), view.fleet.serviceEntries("service"));
    return 10_000;
  });
}

/** Keeps the restart policies of Compose services current, and deletes the writable layers that no replica needs. */
async function tendContainers(parts: Parts, { policies }: Replicas, signal: AbortSignal): Promise<void> {
  const { view, agent, manager } = parts;
  const layers = new KeptLayers(signal);
  const refresh = () => policies.refresh().then(() => 60_000);
  const collect = async () => {
    if (agent.isReady && view.fleet.hasServices) await policies.discardLayers(layers);
    await layers.deleteDiscarded();
    return 60_000;
  };
  await Promise.all([
    reconcileLoop(parts, "update of restart policies", signal, refresh),
    manager.isSystem === true &&
      reconcileLoop(parts, "deletion of writable layers", signal, collect, { restMs: 500, hangMs: 1_200_000 }),
  ]);
}

/** Registers as a key holder, and stands for the controller while this machine has the cluster key. */
async function serveAsKeyHolder(parts: Parts, quorumLossFile: string | undefined, signal: AbortSignal): Promise<void> {
  const { view, keyring } = parts;
  const hasKey = Promise.withResolvers<void>();
  const register = async () => {
    if (view.single("keyring") !== undefined) await keyring.register();
    if ((await keyring.keys()).length > 0) hasKey.resolve();
    return 60_000;
  };
  const wakeOn = [parts.membershipChanges];
  const registering = reconcileLoop(parts, "registration as key holder", signal, register, { wakeOn });
  await Promise.race([hasKey.promise, registering]);
  const ofProjects = whileElected(
    parts,
    signal,
    (term) =>
      Promise.all([
        new Deployments(parts, view, term).run(),
        trackMembers(parts, term),
        trackOwners(parts, view, term),
      ]),
    "projects",
  );
  const ofServices = whileElected(parts, signal, async (term) => {
    // A `rekey` may have dropped this machine while it was away. Another controller will share the key again.
    if ((await keyring.keys()).length === 0) return;
    await suspendIfOutdated(parts, quorumLossFile);
    await Promise.all([
      new Rollouts(parts, view, term).run(),
      completeHandovers(parts, view, term),
      repairReplicas(parts, view, term),
      ejectOutliers(parts, view, term),
      expirePermits(parts, view, term),
      controlVolumes(parts, term, () => requireSettings(parts)),
      controlProjectRestores(parts, term),
      maintainKeys(parts, term),
      maintainCertificates(parts, term),
    ]);
  });
  await Promise.all([registering, ofProjects, ofServices]);
}

/** Reads the machine's key, or makes one. A full disk keeps the machine only from becoming a key holder: `save` rejects until the key is durable. */
async function machineKey(directory: string): Promise<{ identity: AgeKey; save: () => Promise<void> }> {
  const path = join(directory, "machine.key");
  const [stored] = await parseKeys((await readOptional(path)) ?? "");
  const identity = stored ?? (await newKey());
  let saving = stored && Promise.resolve();
  const write = async () => {
    await makeDirectories(directory);
    await replaceFile(path, formatKeys([identity]), { mode: 0o600 });
  };
  const save = () =>
    (saving ??= write().catch((error: unknown) => {
      saving = undefined;
      throw error;
    }));
  await save().catch(() => {});
  return { identity, save };
}
