// Makes a failing script as short as it can be while it still breaks the same promise after the same command.
import { type Failure, runScript } from "./judge.ts";
import type { Command, Key, Service } from "./script.ts";

type Script = readonly Command[];

/** Maximum number of runs for one script. */
const RUNS_MAX = 150;

function withoutKey(service: Service, key: string): Service {
  const entries = Object.entries(service.keys).filter(([name]) => name !== key);
  return { ...service, keys: Object.fromEntries(entries) };
}

/** Applies an edit to all files. A deploy whose file becomes empty is dropped. */
function editFiles(script: Script, edit: (file: readonly Service[]) => Service[]): Script {
  const edited = script.map((command) => ({ ...command, file: edit(command.file) }));
  return edited.filter(({ verb, file }) => verb !== "deploy" || file.length > 0);
}

const listServices = (script: Script): Service[] => script.flatMap(({ file }) => file);

function* dropCommands(script: Script): Generator<Script> {
  for (let size = Math.floor(script.length / 4); size > 1; size = Math.floor(size / 2))
    for (let start = 1; start < script.length; start += size) yield script.toSpliced(start, size);
  for (let index = 1; index < script.length; index++) yield script.toSpliced(index, 1);
}

function* dropServices(script: Script): Generator<Script> {
  for (const name of new Set(listServices(script).map((service) => service.name)))
    yield editFiles(script, (file) => file.filter((service) => service.name !== name));
}

function* dropKeys(script: Script): Generator<Script> {
  for (const key of new Set(listServices(script).flatMap(({ keys }) => Object.keys(keys) as Key[])))
    yield editFiles(script, (file) => file.map((service) => withoutKey(service, key)));
}

function* dropFlags(script: Script): Generator<Script> {
  for (const [index, command] of script.entries())
    for (const flag of command.flags)
      yield script.with(index, { ...command, flags: command.flags.filter((other) => other !== flag) });
}

/** Each returns the scripts that are one step simpler. No edit changes a service in only some of the files. */
const EDITS = [dropCommands, dropServices, dropKeys, dropFlags, dropCommands];

export async function shrink(failing: Script, { label, length }: Failure): Promise<Script> {
  let script: Script = failing.slice(0, length);
  let runs = 0;
  for (const edit of EDITS) {
    // After a success, the next candidate has moved to the position of the one that has just been taken.
    for (let position = 0; runs < RUNS_MAX; runs++) {
      const candidate: Script | undefined = edit(script).drop(position).next().value;
      if (candidate === undefined) break;
      const { failure } = await runScript(candidate);
      if (failure?.label === label) script = candidate.slice(0, failure.length);
      else position++;
    }
  }
  return script;
}
