// The names that a user can type, for shell completion and for suggestions.
import { completeWith, similarNames } from "@keelson/cli";
import { nameInProject, type ServiceEntity } from "@keelson/services/client";
import type { Command } from "commander";
import { ifUnanswered } from "./if-unanswered.ts";
import type { Context } from "./io.ts";
import { findLocalProject } from "./local-project.ts";

const KINDS = ["project", "service", "replica", "unit"] as const;
export type NameKind = (typeof KINDS)[number];

/** The hidden command that prints names for the shell. */
export const COMPLETE_COMMAND = "__complete";
const SUGGESTIONS_MAX = 4;

/** Declares that the shell completes the arguments of a command as names of these kinds, by default of all. Returns the command. */
export const takesNames = (command: Command, kinds: readonly NameKind[] = KINDS): Command =>
  completeWith(command, `fleetctl ${COMPLETE_COMMAND} ${kinds.join(" ")} 2>/dev/null`);

/** Adds Docker's `-p`, which names the project in place of the current directory. */
export const takesProjectFlag = (command: Command): Command =>
  command.option("-p, --project-name <name>", "use this project instead of the one in the current directory");

async function readNames(context: Context, kinds: readonly string[]) {
  const [services, units] = await Promise.all([
    context.services.services().catch(ifUnanswered<ServiceEntity[]>([])),
    kinds.includes("unit") ? context.client.units().catch(ifUnanswered([])) : [],
  ]);
  const local = services.length === 0 ? undefined : await findLocalProject(context);
  const replicaUnits = new Set(services.flatMap(({ replicas }) => replicas.map(({ unit }) => unit)));
  const ofServices = services.flatMap(({ name, project, replicas }) => {
    const spellings = project === local ? [nameInProject(project, name), name] : [name];
    return [
      ...(kinds.includes("project") ? [project] : []),
      ...(kinds.includes("service") ? spellings : []),
      ...(kinds.includes("replica") ? spellings.flatMap((one) => replicas.map(({ index }) => `${one}@${index}`)) : []),
    ];
  });
  const plain = units.flatMap(({ name }) => (replicaUnits.has(name) ? [] : name));
  return { services, names: [...new Set([...ofServices, ...plain])] };
}

/** Prints names for the shell, which would expand any special characters in them. */
export async function printNames(context: Context, kinds: readonly string[]): Promise<number> {
  const { names } = await readNames(context, kinds);
  context.io.out(names.flatMap((name) => (/^[\w@.:-]+$/.test(name) ? `${name}\n` : [])).join(""));
  return 0;
}

/** Returns a question such as `did you mean shop-web?`, or nothing if no name is similar. */
export async function suggestNames(context: Context, arg: string, kinds: readonly string[] = KINDS): Promise<string> {
  const { services, names } = await readNames(context, kinds);
  const word = arg.replace(/\.service$/, "");
  const elsewhere = services.flatMap(({ name, project }) => (nameInProject(project, name) === word ? name : []));
  const stems = names.map((name) => name.replace(/\.service$/, ""));
  // The replicas of a service are as similar to a word as the service is.
  const similar = similarNames(word, word.includes("@") ? stems : stems.filter((name) => !/@\d+$/.test(name)));
  const found = (elsewhere.length > 0 ? elsewhere : similar).filter((name) => name !== word);
  return found.length === 0 || word === "" ? "" : `did you mean ${found.slice(0, SUGGESTIONS_MAX).join(" or ")}?`;
}
