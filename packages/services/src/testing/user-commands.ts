// Random commands of a user, with crashes of the controllers in between. The checks know only what the user has typed, and what runs.
import { resolveAccess } from "@keelson/proxy/core";
import { ServiceError, type ServiceRecord } from "@keelson/service-records/schemas";
import type { Prng, SeedRun } from "@keelson/testkit";
import { assert } from "@keelson/types";
import { listDeployments, readCurrentSpec } from "../releases/core/catalog.ts";
import { listHostRules } from "../traffic/core/host-rules.ts";
import { type FileService, PROJECT, SimOperator } from "./sim-operator.ts";
import { SimServices } from "./sim-services.ts";

const [ROOT, ADMIN] = [
  { host: "shop.example", prefix: "" },
  { host: "shop.example", prefix: "/admin" },
] as const;
const [OFFICE, VPN, STRANGER] = ["192.0.2.1", "198.51.100.1", "203.0.113.1"] as const;
const VISITORS = [ROOT, ADMIN].flatMap((place) =>
  [OFFICE, VPN, STRANGER].flatMap((address) => ["ann", "bob", "nobody"].map((user) => ({ place, address, user }))),
);
type Visitor = (typeof VISITORS)[number];

/** A version of the user's file. `limit` stands for any setting that changes without a new revision. */
interface File {
  readonly services: Readonly<Record<string, { version: number; limit: number; isBroken: boolean }>>;
  /** A task that `web` waits for. */
  readonly migration: { readonly version: number; readonly isBroken: boolean } | undefined;
  readonly needsWorker: boolean;
  /** The addresses that may reach the site, and the users of `/admin`. */
  readonly addresses: readonly string[] | undefined;
  readonly users: readonly string[] | undefined;
}

const admits = ({ addresses, users }: File, { place, address, user }: Visitor): boolean =>
  addresses?.includes(address) !== false && (place === ROOT || users?.includes(user) !== false);

/** Returns the next version of a file. `number` is new each time. */
function editFile(rng: Prng, old: File | undefined, number: number): File {
  const isWhole = old === undefined || rng.chance(0.5);
  const edit = (name: string) => {
    const before = old?.services[name];
    const isNew = before === undefined || isWhole || rng.chance(0.3);
    const code = isNew ? { version: number, isBroken: old !== undefined && rng.chance(0.15) } : before;
    return [name, { ...code, limit: before === undefined || rng.chance(0.4) ? number : before.limit }] as const;
  };
  const keeps = old !== undefined && rng.chance(0.5);
  return {
    services: Object.fromEntries(["web", ...(rng.chance(0.8) ? ["worker"] : [])].map(edit)),
    migration: rng.chance(0.3) ? { version: number, isBroken: old !== undefined && rng.chance(0.2) } : undefined,
    needsWorker: rng.chance(0.3),
    addresses: keeps ? old.addresses : rng.pick([undefined, undefined, [OFFICE], [OFFICE, VPN], [VPN]]),
    users: keeps ? old.users : rng.pick([undefined, undefined, ["ann"], ["ann", "bob"], ["bob"]]),
  };
}

function listServices({ services, migration, needsWorker, addresses, users }: File): FileService[] {
  const ofWeb = {
    after: [...(migration ? ["migrate"] : []), ...(needsWorker && services["worker"] ? ["worker"] : [])],
    hosts: users === undefined ? [ROOT] : [ROOT, ADMIN],
    allowedClients: addresses?.map((network) => ({ scope: ROOT, network })),
    logins: users?.map((user) => ({ scope: ADMIN, user, hash: `{SHA}${"a".repeat(27)}=` })),
  };
  const servers = Object.entries(services).map(
    ([name, { version, limit, isBroken }]): FileService => ({
      name,
      version,
      behaviour: isBroken ? "fail" : "run",
      maxConnections: limit,
      minReadyMs: 500,
      secrets: ["key"],
      ...(name === "web" ? ofWeb : {}),
    }),
  );
  if (migration === undefined) return servers;
  const behaviour = migration.isBroken ? "fail" : "run";
  return [...servers, { name: "migrate", version: migration.version, behaviour, isJob: true, secrets: ["key"] }];
}

/** One user and one cluster. */
class Story {
  readonly happened: string[] = [];
  readonly #sim: SimServices;
  readonly #user: SimOperator;
  readonly #run: SeedRun;
  /** What the user has asked for: the version and the setting of each service, such as `v3 5`. */
  readonly #requested: Record<string, string>[] = [];
  /** The files by the numbers of their releases, and the file whose deploy has no answer yet. */
  readonly #files = new Map<number | "sending", File>();
  #file: File | undefined;
  #count = 0;

  constructor(sim: SimServices, user: SimOperator, run: SeedRun) {
    [this.#sim, this.#user, this.#run] = [sim, user, run];
  }

  note(type: string, details: object = {}): void {
    this.happened.push(type);
    this.#run.trace.add({ type, atMs: this.#sim.fleet.clock.monotonicMs(), ...details });
  }

  /** Fails the run when a visitor who was refused is admitted, unless the file that is being deployed admits that visitor. */
  watchAccess(): Disposable {
    const { fleet, view } = this.#sim;
    let refused: Visitor[] = [];
    return fleet.registry.subscribe(() => {
      const rules = listHostRules(view.listedServices());
      const now = VISITORS.filter(({ place, address, user }) => {
        const { allowedClients, logins } = resolveAccess(rules, place);
        const isLocal = allowedClients?.some((network) => network === address || network === "0.0.0.0/0");
        return isLocal === false || logins?.some((login) => login.user === user) === false;
      });
      const release = view.get("service", `${PROJECT}-web`)?.wanted.release ?? -1;
      const files = [this.#files.get(release), this.#files.get("sending")];
      for (const visitor of refused.filter((one) => !now.includes(one)))
        if (!files.some((file) => file !== undefined && admits(file, visitor)))
          fleet.failures.push(new Error(`no deploy has let ${JSON.stringify(visitor)} in`));
      refused = now;
    });
  }

  /** Fails the run when a one-off command starts a second time. */
  watchCommands(): void {
    const started = new Set<string>();
    this.#sim.onStart = (_, unit) => {
      if (!unit.includes("-run-")) return;
      if (started.has(unit)) this.#sim.fleet.failures.push(new Error(`${unit} runs a second time`));
      started.add(unit);
      this.note("one-off command started", { unit });
    };
  }

  async deploy(isRepeated = false): Promise<void> {
    const { rng } = this.#run;
    const file = isRepeated && this.#file ? this.#file : editFile(rng, this.#file, ++this.#count);
    const options = { ...rng.pick([{}, {}, { isAtomic: true }, { mayRevert: false }]), isPruning: rng.chance(0.6) };
    this.note("deploy", { file, options });
    this.#file = file;
    this.#requested.push(
      Object.fromEntries(Object.entries(file.services).map(([name, one]) => [name, `v${one.version} ${one.limit}`])),
    );
    this.#files.set("sending", file);
    try {
      const { deployments = [] } = await this.#user.deploy(listServices(file), options);
      for (const { release } of deployments) this.#files.set(release, file);
    } finally {
      this.#files.delete("sending");
    }
  }

  async rollBack(): Promise<void> {
    const { rng } = this.#run;
    const [user, { view }] = [this.#user, this.#sim];
    const release = rng.chance(0.25) ? rng.between(1, this.#count) : undefined;
    const { deployments = [], warnings } = await user.call("rollbackProject", { release }, PROJECT);
    this.note("rollback", { release, deployments, warnings });
    if (warnings.some((text) => text.includes("never lifts"))) this.note("restriction kept");
    if (rng.chance(0.25)) return;
    await user.settle();
    const last = listDeployments(view, PROJECT).at(-1);
    if (last === undefined || last.release !== deployments[0]?.release || last.phase !== "deployed") return;
    if (this.#listServers().some(({ isStopped }) => isStopped)) return;
    const running = await this.#readRunning();
    // A service that an earlier file lacks may still be there.
    const isRunning = (state: Record<string, string>) =>
      Object.entries(state).every(([name, text]) => running[name] === text);
    assert(this.#requested.some(isRunning), "a completed rollback runs what the user once deployed", { running });
    this.note("rollback completed", { running });
  }

  /** The rollback of one service is itself a deploy by the user, of that service's earlier state next to the others. */
  async rollBackService(name: string): Promise<void> {
    const { changes } = await this.#user.call("rollback", {}, `${PROJECT}-${name}`);
    const states: Record<string, string> = {};
    for (const record of this.#listServers().filter(({ phase }) => phase !== "destroying")) {
      const { revision, settings } = readCurrentSpec(record);
      const key = this.#sim.view.dataKey(`revisions/${record.name}/${revision}`);
      const version = /\w+ (v\d+)"/.exec(this.#sim.fleet.etcd.read([{ key }]).entries[0]?.value ?? "")?.[1];
      states[record.name.slice(PROJECT.length + 1)] = `${version} ${settings.maxConnections}`;
    }
    this.note("rollback of a service", { changes, states });
    assert(
      this.#requested.some((state) => state[name] === states[name]),
      "a service returns to what the user once deployed",
      { name, states },
    );
    this.#requested.push(states);
  }

  /** Checks that stopped services come to run nothing, and that the others run if their deploys have succeeded. */
  async awaitReplicas(): Promise<void> {
    const { fleet } = this.#sim;
    const runs = (name: string) =>
      fleet.machines.some(({ manager }) => manager.running().some((unit) => unit.startsWith(`${name}@`)));
    await fleet.until("the services run unless they are stopped", () =>
      this.#listServers().every(({ name, phase, isStopped }) =>
        isStopped ? !runs(name) : phase !== "deployed" || runs(name),
      ),
    );
    if (this.#listServers().some(({ isStopped }) => isStopped)) this.note("stayed stopped");
  }

  #listServers(): ServiceRecord[] {
    return this.#user.listServices().filter(({ wanted }) => !wanted.runtime.isJob);
  }

  async #readRunning(): Promise<Record<string, string>> {
    const running: Record<string, string> = {};
    for (const { name, wanted } of this.#listServers()) {
      const own = name.slice(PROJECT.length + 1);
      running[own] = `${(await this.#user.listRunning(own)).join()} ${wanted.settings.maxConnections}`;
    }
    return running;
  }
}

/** Runs one story. Returns what has happened, for statistics. */
export async function runUserCommands(run: SeedRun): Promise<string[]> {
  const { rng } = run;
  await using sim = new SimServices(2, rng);
  const { fleet, view } = sim;
  const user = await SimOperator.open(sim);
  const story = new Story(sim, user, run);
  await user.setSecret("key", "0");
  using _ = story.watchAccess();
  story.watchCommands();
  await story.deploy();
  await user.settle();
  if (rng.chance(0.2)) await user.forgetReleases().then(() => story.note("upgrade from 0.5.0"));

  const crash = (machine = sim.leader) => {
    if (machine?.isUp !== true) return false;
    story.note("controller crashed", { machine: machine.id });
    fleet.clock.after(rng.between(100, 3_000), () => !machine.isUp && machine.startFleetd());
    return true;
  };
  let effectsLeft = -1;
  sim.onEffect = (machine, effect) => effect === "commit" && effectsLeft-- === 0 && crash(machine);
  const pickService = () => `${PROJECT}-${rng.pick(["web", "worker"])}`;
  const pickAny = () => rng.pick(view.listedServices().filter(({ wanted }) => wanted.runtime.project === PROJECT)).name;
  const commands: Record<string, () => unknown> = {
    deploy: () => story.deploy(),
    "deploy again": () => story.deploy(true),
    rollback: () => story.rollBack(),
    "rollback of a service": () => story.rollBackService(rng.pick(["web", "worker"])),
    scale: () => user.call("scale", { replicas: rng.between(1, 2) }, pickAny()),
    restart: () => user.call("restart", {}, pickService()),
    stop: () => user.call("stopProject", { services: rng.pick([undefined, [`${PROJECT}-web`]]) }, PROJECT),
    start: () => user.call("startProject", { services: rng.pick([undefined, [`${PROJECT}-web`]]) }, PROJECT),
    "restart of the project": () => user.call("restartProject", {}, PROJECT),
    secret: () => user.setSecret("key", String(rng.below(100))),
    "one-off command": () => user.call("runCommand", { command: ["charge"] }, pickService()),
    crash() {
      const machine = rng.pick([sim.leader, sim.projectLeader]);
      if (crash(machine)) machine?.killFleetd();
    },
  };
  const choices = [...Object.keys(commands), "deploy", "deploy", "rollback", "secret"];
  for (let count = rng.between(6, 12); count > 0; count--) {
    effectsLeft = rng.below(30);
    const name = rng.pick(choices);
    run.trace.add({ type: "command", name, atMs: fleet.clock.monotonicMs() });
    try {
      await commands[name]?.();
    } catch (error) {
      if (!(error instanceof ServiceError) && !/does not exist/.test(String(error))) throw error;
      story.note("refused", { error: String(error) });
    }
    await fleet.run(rng.pick([0, 300, 1_500, 5_000, 5_000]));
  }
  effectsLeft = -1;
  await user.settle();
  await story.awaitReplicas();
  return [...story.happened, ...listDeployments(view, PROJECT).map(({ phase }) => `deployment ${phase}`)];
}
