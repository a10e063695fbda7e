// Random scripts with a fixed plot, for situations that a mix of themes would rarely reach.
import type { Prng } from "@keelson/testkit";
import { type Command, parseCommand } from "./script.ts";

const RESTORE_PHASES = ["preparing", "stopping", "switching", "releasing", "starting"];

/** Returns the deploy of a shop, each of whose versions has a migration that its application needs. */
function deployShop(version: number, isFailing = false): string {
  const migration = `migrate v${version} job after=db${isFailing ? " fails" : ""}`;
  return `deploy db v1 volume=rows secret; ${migration}; web v${version} volume=uploads after=migrate`;
}

/** An operator edits, renames and drains a database while its machines fail, and never gives up its data. */
export function writeRenames(seed: number, rng: Prng): Command[] {
  const isNamed = rng.chance(0.6);
  const layout = isNamed ? "declares volume=rows" : "declares";
  const lines = [`cluster --machines=3 --seed=${seed}`, `deploy db v1 ${layout}`];
  let name = "db";
  for (let version = 2; version < 10; version++) {
    const machine = rng.pick(["m1", "m1", "m2", "m3"]);
    const downtime = `--for=${rng.between(500, 9_000)}ms`;
    lines.push(
      rng.pick(["wait 1s", `drain ${machine}`, `reboot ${machine} ${downtime}`, `crash ${machine} ${downtime}`]),
    );
    const renamed = `db${version} v${version} replicas=1 ${layout}`;
    const head = `${name} v${version}`;
    const service = rng.pick([
      `${head} replicas=1 ${layout} ${rng.pick(["", "", "fails", "unready"])}`,
      renamed,
      `${head} declares volume=rows${version}`,
      `${head} declares`,
      `${head} declares volume=rows mount=/other`,
      `${head} ${isNamed ? "volume=rows" : ""}`,
      `${head} replicas=0 ${layout}`,
    ]);
    // An unnamed volume cannot follow its service to a new name, so the cluster refuses that.
    if (service === renamed && isNamed) name = `db${version}`;
    const flags = service === renamed ? "--no-revert" : "";
    lines.push(`deploy --no-block --prune ${flags} ${service}`, `wait ${rng.below(20_000)}ms`, `undrain ${machine}`);
  }
  lines.push("wait", `deploy --prune ${name} v99 replicas=1 ${layout}`);
  return lines.map(parseCommand);
}

/** Services gain volumes that others have too, while the operator moves, stops and drains them. */
export function writeSharing(seed: number, rng: Prng): Command[] {
  const names = ["web", "api", "front", "worker"];
  const shares = new Map<string, Set<string>>();
  const pickMachine = () => `m${rng.between(1, 3)}`;
  // Two services that both name their machine would each have their own volumes.
  const constraint = rng.chance(0.3) ? ` machine=${pickMachine()}` : "";
  let version = 0;
  const edit = (name: string) => {
    const volumes = shares.getOrInsertComputed(name, () => new Set());
    for (let count = rng.between(1, 2); count > 0; count--) volumes.add(rng.pick(["a", "b", "c", "d", "e", "f"]));
    const keys = `${rng.pick(["", "", "", "", "", "fails"])}${name === "worker" ? constraint : ""}`;
    return `${name} v${version} shares=${[...volumes].join()} ${keys}`;
  };
  const deploy = () => {
    version++;
    const file = rng.shuffle(names).slice(0, rng.between(1, 3)).map(edit);
    return [`deploy --only ${rng.pick(["", "", "--no-block"])} ${file.join("; ")}`];
  };
  const pickName = () => rng.pick([...shares.keys()]);
  const move = () => [`move ${pickName()} ${pickMachine()} ${rng.pick(["", "", "--no-block"])}`];
  const surround = (begin: string, end: string) => [begin, ...deploy(), ...rng.pick([deploy, move])(), end];
  const pause = (name: string) =>
    rng.chance(0.5) ? surround(`scale ${name} 0`, `scale ${name} 1`) : surround(`stop ${name}`, `start ${name}`);
  const drain = (machine: string) => [`drain ${machine}`, ...deploy(), `undrain ${machine}`, "wait"];
  const steps = [
    deploy,
    deploy,
    move,
    move,
    () => pause(pickName()),
    () => drain(pickMachine()),
    () => [`destroy ${pickName()}`],
  ];
  const lines = [`cluster --machines=3 --backups --seed=${seed}`, ...deploy()];
  for (let count = 0; count < 5; count++) lines.push(...rng.pick(steps)());
  return lines.map(parseCommand);
}

/** Restores a project back and forth, while a machine fails in some phase of each restore. */
export function writeRestoreCrashes(seed: number, rng: Prng): Command[] {
  const lines = [`cluster --machines=4 --backups --seed=${seed}`];
  for (const version of [1, 2, 3]) lines.push(deployShop(version), "wait 1h");
  for (let round = 0; round < 6; round++) {
    const target = rng.pick(["controller", `m${rng.between(1, 4)}`]);
    lines.push(`restore --no-block --point=${rng.between(1, 8)}`);
    lines.push(`wait until ${rng.pick(RESTORE_PHASES)}`, `wait ${rng.below(300)}ms`);
    lines.push(`${rng.pick(["crash", "reboot"])} ${target} --for=${rng.pick(["2s", "60s"])}`, "wait");
    if (rng.chance(0.3)) lines.push("undo");
  }
  // Whatever has failed, a last restore brings the project back.
  lines.push("restore");
  return lines.map(parseCommand);
}

const LISTS = ["users=ann", "users=bob", "users=ann,bob", "users=ann,bob", ""];
const ORIGINS = ["", "", "", "from=office", "from=office,vpn"];

/**
 * Two services below one another inherit the lists of a third. Each has its own pipeline, so the gate keeps copies of
 * those lists, which must follow later restrictions through rollbacks and restores.
 */
export function writeNestedPaths(seed: number, rng: Prng): Command[] {
  const [outer, inner] = rng.shuffle(["api", "front"]);
  let version = 1;
  let lists = "users=ann,bob";
  const describeRoot = () => `web v${version} host=a.test ${lists}`;
  const describeOuter = () => `${outer} v${version} host=a.test/api volume=rows`;
  const describeInner = () => `${inner} v${version} host=a.test/api/admin`;
  const deployAll = () => `deploy ${describeRoot()}; ${describeOuter()}; ${describeInner()}`;
  const changeLists = () => {
    lists = `${rng.pick(LISTS)} ${rng.pick(ORIGINS)}`;
    return `deploy --only ${describeRoot()}`;
  };
  const steps = [
    ...Array.from({ length: 6 }, () => changeLists),
    deployAll,
    () => `deploy --only ${describeOuter()}`,
    () => `deploy --only ${describeInner()} ${rng.pick(["", "fails"])}`,
    () => rng.pick(["rollback", `rollback ${outer}`, `rollback ${inner}`, "rollback web"]),
    () => `scale ${inner} ${rng.below(2)}`,
    () => `destroy ${rng.pick([outer, inner])}`,
    () => "backup",
    () => `restore --point=${rng.between(1, 3)}`,
    () => "undo",
  ];
  const lines = [`cluster --backups --seed=${seed}`, deployAll(), "backup"];
  for (version = 2; version < 12; version++) lines.push(rng.pick(steps)());
  return lines.map(parseCommand);
}

const SHORT_WAITS = ["5s", "20s", "50s", "70s", "130s", "150s"];

/**
 * A shop whose database has a log is deployed and restored, while its backups are slow or its storage is down. All
 * servers are lost at random moments. With `isRealTime`, the script skips no time, so real servers can follow it.
 */
export function writeDisasters(seed: number, rng: Prng, { steps = 12, isRealTime = false } = {}): Command[] {
  const uploads = rng.chance(0.6) ? " volume=uploads" : "";
  let version = 1;
  let dbVersion = 1;
  let secrets = 0;
  const deploy = (flags: string, migration: string) =>
    `deploy ${flags} db v${dbVersion} volume=rows log secret; gallery v1 volume=photos; ` +
    `migrate v${version} job after=db ${migration}; web v${version} secret after=migrate${uploads}`;
  const pause = () => `wait ${rng.pick(SHORT_WAITS)}`;
  const chooseBlocking = () => (rng.chance(0.5) ? "--no-block" : "");
  const release = () => {
    version++;
    if (rng.chance(0.15)) dbVersion++;
    return ["mark", "wait 2s", deploy(chooseBlocking(), rng.pick(["", "", "", "slow", "slow", "fails"]))];
  };
  const restore = () => [`restore ${rng.pick(["", "", "rows"])} --mark=${rng.between(1, 3)} ${chooseBlocking()}`];
  const choices: (() => string[])[] = [
    release,
    release,
    release,
    restore,
    restore,
    () => ["wait", "mark", pause(), ...restore()],
    () => [`secret set ${++secrets}`],
    () => ["disks slow", `backup --no-block ${rng.pick(["photos", "photos", "rows"])}`, "wait 2s"],
    () => ["disks fast"],
    () => ["offsite down", pause(), ...rng.pick(choices)(), pause(), ...(isRealTime ? [] : ["disaster"]), "offsite up"],
    () => [rng.pick(["undo", "rollback", "restart db"])],
    () => [...restore(), "wait", pause(), "undo --no-block", `wait ${rng.between(5, 60)}s`],
    () => [`${rng.pick(["crash", "reboot"])} m${rng.between(1, 3)} --for=${rng.pick(["2s", "20s"])}`],
    () => [isRealTime ? pause() : `wait ${rng.pick(["2h", "1d", "3d"])}`],
  ];
  const machines = isRealTime ? 3 : rng.pick([1, 1, 3]);
  const lines = [`cluster --machines=${machines} --backups --seed=${seed}`, deploy("", ""), "backup", "wait 70s"];
  for (let step = 0; step < steps; step++) {
    lines.push(
      ...rng
        .pick(choices)()
        .map((line) => (machines === 1 ? line.replace(/ m\d /, " m1 ") : line)),
    );
    if (rng.chance(0.6)) lines.push(pause());
    if (!isRealTime && rng.chance(0.4)) lines.push("disaster");
  }
  return [...lines, "disaster"].map(parseCommand);
}

/** A fault that begins at random, and lasts up to ten days. */
class Spell {
  #daysLeft = 0;
  readonly #begin: string;
  readonly #end: string;

  constructor(begin: string, end: string) {
    this.#begin = begin;
    this.#end = end;
  }

  get isActive(): boolean {
    return this.#daysLeft > 0;
  }

  /** Returns the commands for the next day. */
  advance(rng: Prng): string[] {
    if (this.isActive) return --this.#daysLeft === 0 ? [this.#end] : [];
    if (!rng.chance(0.03)) return [];
    this.#daysLeft = rng.between(1, 10);
    return [this.#begin];
  }
}

/** Days of deploys, failed migrations, full disks, off-site outages and restores, and then a disaster. */
export function writeYear(seed: number, rng: Prng, days: number): Command[] {
  const lines = [`cluster --machines=4 --backups --seed=${seed}`, deployShop(1), "wait 1h"];
  const outage = new Spell("offsite down", "offsite up");
  const fullDisks = new Spell("disks full", "disks free");
  let version = 1;
  for (let day = 0; day < days; day++) {
    lines.push(...outage.advance(rng), ...fullDisks.advance(rng), "wait 23h");
    if (rng.chance(0.25)) {
      const failures = rng.chance(0.25) ? rng.between(1, 4) : 0;
      version++;
      for (let attempt = 0; attempt < Math.max(failures, 1); attempt++) lines.push(deployShop(version, failures > 0));
    } else if (!outage.isActive && rng.chance(0.07)) {
      lines.push(`restore --point=${rng.between(1, 60)}`);
      if (rng.chance(0.3)) lines.push("undo");
    }
    lines.push("wait 1h");
  }
  lines.push("offsite up", "disks free", "wait 1d");
  // The backups of the last deploy may not have left the cluster.
  if (rng.chance(0.5)) lines.push("offsite down");
  lines.push(deployShop(version + 1), "offsite up", "disaster");
  return lines.map(parseCommand);
}
