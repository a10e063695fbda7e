// Writes the random script of a seed.
import { Prng } from "@keelson/testkit";
import { hasData, isBroken, isJob } from "./file.ts";
import { Project } from "./project.ts";
import { type Command, parseCommand, type Service } from "./script.ts";
import {
  writeDisasters,
  writeNestedPaths,
  writeRenames,
  writeRestoreCrashes,
  writeSharing,
  writeYear,
} from "./stories.ts";
import { EXTRA_STEPS, type Step, THEMES, type Trait } from "./themes.ts";

const PAUSES = ["300ms", "1s", "2s", "5s", "12s"];

class Writer {
  readonly script: Command[] = [];
  readonly #rng: Prng;
  readonly #traits: ReadonlySet<Trait>;
  readonly #steps: readonly Step[];
  readonly #project: Project;
  readonly #machines: string[];
  /** The service that the next command is about. Default: any. */
  #suspect: Service | undefined;
  #releases = 0;
  #secrets = 0;

  constructor(seed: number, rng: Prng, traits: ReadonlySet<Trait>, steps: readonly Step[]) {
    this.#rng = rng;
    this.#steps = steps;
    this.#traits = traits;
    this.#project = new Project(rng, traits);
    const count = traits.has("machines") ? rng.between(2, 3) : 1;
    this.#machines = Array.from({ length: count }, (_, index) => `m${index + 1}`);
    this.#add(`cluster --machines=${count} --seed=${seed}${traits.has("volumes") ? " --backups" : ""}`);
    this.#addDeploy([], this.#project.file);
    if (traits.has("volumes")) this.#add(rng.pick(["backup", "wait 2h"]));
    else if (rng.chance(0.05)) this.#add("upgrade from 0.5.0");
  }

  write(step: Step): void {
    const rng = this.#rng;
    const steps: Record<Step, () => void> = {
      deploy: () => this.#deploy(true),
      "deploy again": () => this.#deploy(false),
      "deploy one": () => this.#deployOne(this.#pickServer().name, this.#chooseBlocking()),
      "deploy several": () => this.#deploySeveral(),
      "deploy and regret": () => this.#deployAndRegret(),
      "deploy without replicas": () => this.#deployWithoutReplicas(),
      "prune and regret": () => this.#pruneAndRegret(),
      rollback: () => this.#rollBack(),
      "rollback one": () => this.#type(`rollback ${this.#pickServer().name}`),
      scale: () => this.#scale(),
      stop: () => this.#stop(),
      restart: () => this.#type(rng.pick(["restart", `restart ${this.#pickServer().name}`])),
      secret: () => this.#type(`secret set ${++this.#secrets}`),
      run: () => this.#type(`run ${this.#pickServer().name}`),
      destroy: () => this.#type(`destroy ${rng.pick(this.#project.file).name}`),
      backup: () => this.#type("backup"),
      restore: () => this.#restore(),
      "restore one": () => this.#restoreVolume(),
      undo: () => this.#type("undo"),
      days: () => this.#add(`wait ${rng.pick(["2h", "1d", "3d"])}`),
      move: () => this.#type(`move ${rng.pick(this.#project.file.filter(hasData)).name} ${rng.pick(this.#machines)}`),
      drain: () => this.#drain(),
      crash: () => this.#crash(),
      lose: () => this.#lose(),
      disaster: () => this.#add("disaster"),
      trouble: () => this.#add(rng.pick(["disks full", "disks free", "offsite down", "offsite up"])),
    };
    steps[step]();
  }

  #add(line: string): void {
    this.script.push(parseCommand(line));
  }

  #addDeploy(flags: readonly string[], file: readonly Service[]): void {
    this.#releases++;
    this.script.push({ verb: "deploy", words: [], flags, file });
    if (flags.includes("--no-block")) this.#pause();
  }

  #pause(): void {
    if (this.#rng.chance(0.8)) this.#add(`wait ${this.#rng.pick(PAUSES)}`);
  }

  #chooseBlocking(): string[] {
    return this.#rng.chance(this.#traits.has("overlaps") ? 0.6 : 0.05) ? ["--no-block"] : [];
  }

  /** Adds a command that may overlap with the next one. */
  #type(line: string): void {
    const flags = this.#chooseBlocking();
    this.#add([line, ...flags].join(" "));
    if (flags.length > 0) this.#pause();
  }

  #pickServer(): Service {
    return this.#suspect ?? this.#rng.pick(this.#project.file.filter((service) => !isJob(service)));
  }

  #deploy(isEdited: boolean): void {
    const rng = this.#rng;
    if (isEdited) this.#project.edit();
    const flags = this.#chooseBlocking();
    // Without failures, these flags would only cost time.
    if (rng.chance(this.#traits.has("failures") ? 0.4 : 0.05)) flags.push(rng.pick(["--atomic", "--no-revert"]));
    if (rng.chance(this.#traits.has("membership") ? 0.85 : 0.1)) flags.push("--prune");
    const { file } = this.#project;
    this.#addDeploy(flags, file);
    const broken = file.filter((service) => isBroken(service) && !isJob(service));
    if (broken.length > 0 && rng.chance(0.6)) this.#react(rng.pick(broken));
  }

  /** A worried operator tries some other command on the service that fails. */
  #react(service: Service): void {
    const reactions = this.#steps.filter((step) => !step.startsWith("deploy"));
    if (reactions.length === 0) return;
    this.#suspect = service;
    this.write(this.#rng.pick(reactions));
    this.#suspect = undefined;
  }

  #deployOne(name: string, flags: readonly string[]): void {
    this.#addDeploy([...flags, "--only"], this.#project.editOne(name));
  }

  /** Each service has its own pipeline. */
  #deploySeveral(): void {
    for (const { name } of this.#rng.shuffle(this.#project.file)) this.#deployOne(name, ["--no-block"]);
    this.#add("wait");
  }

  /** The deploy succeeds, but the user does not like the new version. */
  #deployAndRegret(): void {
    this.#project.edit(false);
    this.#addDeploy(this.#traits.has("membership") ? ["--prune"] : [], this.#project.file);
    this.#type("rollback");
    this.#releases++;
  }

  /** A service misses the trial of a deploy, which the user may take back before it runs again. */
  #deployWithoutReplicas(): void {
    const { name } = this.#pickServer();
    this.#add(`scale ${name} 0`);
    this.#project.edit();
    this.#addDeploy([], this.#project.file);
    if (this.#rng.chance(0.5)) this.#rollBack();
    if (this.#rng.chance(0.7)) this.#add(`scale ${name} 1`);
  }

  /** The user leaves a service out by mistake, and goes back to some release that had it. */
  #pruneAndRegret(): void {
    const { name } = this.#pickServer();
    const rest = this.#project.file.filter((service) => service.name !== name);
    if (rest.length === 0) return;
    const release = this.#rng.between(1, this.#releases);
    this.#addDeploy(["--prune"], rest);
    this.#type(`rollback --to=${release}`);
    this.#releases++;
  }

  /** If a restore does not help, the user may try to go back further. */
  #restore(): void {
    this.#type(`restore --point=${this.#rng.between(1, 4)}`);
    if (this.#rng.chance(0.25)) this.#rollBack();
  }

  #rollBack(): void {
    const rng = this.#rng;
    const words = ["rollback"];
    if (rng.chance(this.#traits.has("membership") ? 0.6 : 0.25)) words.push(`--to=${rng.between(1, this.#releases)}`);
    if (this.#traits.has("migrations") && rng.chance(0.1)) words.push("--force");
    this.#type(words.join(" "));
    this.#releases++;
  }

  #scale(): void {
    const rng = this.#rng;
    const service = rng.chance(0.9) ? this.#pickServer() : rng.pick(this.#project.file);
    // A second replica of PostgreSQL must be refused.
    const limit = service.keys.postgres === undefined ? this.#project.limitReplicas(service) : 2;
    const scaleUp = () => this.#type(`scale ${service.name} ${rng.between(1, limit)}`);
    if (isJob(service) || rng.chance(0.65)) return scaleUp();
    this.#type(`scale ${service.name} 0`);
    this.#maybeInterrupt();
    if (rng.chance(0.8)) scaleUp();
  }

  #stop(): void {
    const rng = this.#rng;
    const target = rng.pick(["", this.#pickServer().name]);
    this.#type(`stop ${target}`);
    this.#maybeInterrupt();
    if (rng.chance(0.8)) this.#type(`${rng.pick(["start", "start", "restart"])} ${target}`);
  }

  /** Sometimes types another command before the second half of a pair, such as a stop and a start. */
  #maybeInterrupt(): void {
    if (this.#rng.chance(0.5)) this.write(this.#rng.pick(["deploy", "deploy", "rollback", "secret"] as const));
  }

  #restoreVolume(): void {
    const volume = this.#rng.pick(this.#project.file.flatMap(({ keys }) => keys.volume ?? []));
    this.#type(`restore ${volume} --point=${this.#rng.between(1, 3)}`);
    if (this.#rng.chance(0.3)) this.#type(`undo ${volume}`);
  }

  #drain(): void {
    const machine = this.#rng.pick(this.#machines);
    this.#add(`drain ${machine}`);
    this.#pause();
    this.#maybeInterrupt();
    this.#add(`undrain ${machine}`);
  }

  #crash(): void {
    const rng = this.#rng;
    const target = rng.pick(["controller", "deployer", rng.pick(this.#machines)]);
    if (rng.chance(0.4)) this.#add(`crash controller --after-commits=${rng.below(15)}`);
    else this.#add(`${rng.pick(["crash", "crash", "reboot"])} ${target} --for=${rng.pick(["100ms", "2s", "20s"])}`);
  }

  /** The first machine stays, because it is the only ingress machine of a cluster without backups. */
  #lose(): void {
    if (this.#machines.length > 2) this.#add(`lose machine ${this.#machines.pop()}`);
  }
}

function writeCommands(seed: number, rng: Prng): Command[] {
  const themes = rng.shuffle(THEMES).slice(0, rng.pick([1, 1, 1, 2, 2, 3]));
  const traits = new Set(themes.flatMap((theme) => theme.traits));
  const extras = rng.shuffle(EXTRA_STEPS).slice(0, rng.between(0, 2));
  const steps = [...themes.flatMap((theme) => theme.steps), ...extras];
  const writer = new Writer(seed, rng, traits, steps);
  for (let count = rng.between(4, 9); count > 0; count--) writer.write(rng.pick(steps));
  return writer.script;
}

/** Most seeds mix themes. A few tell the stories that are short enough. */
function writeAny(seed: number, rng: Prng): Command[] {
  if (rng.fork("paths").chance(0.04)) return writeNestedPaths(seed, rng);
  if (rng.fork("sharing").chance(0.04)) return writeSharing(seed, rng);
  if (rng.chance(0.04)) return writeRenames(seed, rng);
  if (rng.chance(0.02)) return writeDisasters(seed, rng, { steps: 5 });
  if (rng.chance(0.004)) return writeRestoreCrashes(seed, rng);
  if (rng.chance(0.004)) return writeYear(seed, rng, 10);
  return writeCommands(seed, rng);
}

const WRITERS = {
  commands: writeAny,
  data: writeRenames,
  paths: writeNestedPaths,
  sharing: writeSharing,
  restores: writeRestoreCrashes,
  disasters: (seed: number, rng: Prng) => writeDisasters(seed, rng, { steps: rng.between(3, 8) }),
  year: (seed: number, rng: Prng) => writeYear(seed, rng, 365),
};

/** Except for `paths` and `sharing`, the names are those of `npm run sim`. */
export type Profile = keyof typeof WRITERS;

export const isProfile = (name: string): name is Profile => Object.hasOwn(WRITERS, name);

export function generateScript(seed: number, profile: Profile = "commands"): Command[] {
  return WRITERS[profile](seed, new Prng(seed).fork("script"));
}
