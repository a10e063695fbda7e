// The output of a script. Its format is that of Raft's transcripts: a command, `----`, and the command's output.
import type { HostRule } from "@keelson/proxy/core";
import type { ServiceEntity } from "../../api/entities.ts";
import { listOpenPorts } from "./checks/ports.ts";
import { ADDRESSES, unqualify } from "./file.ts";
import type { Answer, Rest } from "./model.ts";
import { describeCode, listReplicas, type Observation } from "./observation.ts";
import { type Command, formatCommand } from "./script.ts";

const nameAddress = (address: string): string =>
  Object.keys(ADDRESSES).find((name) => ADDRESSES[name] === address) ?? address;

function describeRule({ host, prefix, logins, allowedClients }: HostRule): string {
  const words = [host + prefix];
  if (logins !== undefined) words.push(`users=${logins.map(({ user }) => user).join()}`);
  if (allowedClients !== undefined) words.push(`from=${allowedClients.map(nameAddress).join()}`);
  return words.join(" ");
}

function describeService(now: Observation, name: string, status: ServiceEntity): string {
  const parts = [status.stopped === undefined ? status.phase : "stopped"];
  if (status.job === undefined)
    parts.push(`runs ${describeCode(now, name)} (${listReplicas(now, name).length}/${status.wanted})`);
  const rules = (now.table?.ingress?.hosts ?? []).filter(({ service }) => unqualify(service) === name);
  parts.push(...rules.map(describeRule));
  parts.push(...listOpenPorts(now, name).map((port) => `port ${port}`));
  const notes = (status.amendments ?? []).map((note) => `\nnote: ${note}`);
  return `${name}: ${parts.join(", ")}${notes.join("")}`;
}

export class Transcript {
  readonly #entries: { readonly command: Command; readonly output: string[] }[] = [];

  begin(command: Command): void {
    this.#entries.push({ command, output: [] });
  }

  add(text: string): void {
    this.#entries.at(-1)?.output.push(...text.split("\n").filter((line) => line.trim() !== ""));
  }

  addAnswer({ refusal, warnings = [], release }: Answer): void {
    if (refusal !== undefined) this.add(`refused: ${refusal}`);
    if (release !== undefined) this.add(`release ${release}`);
    for (const warning of warnings) this.add(`warning: ${warning}`);
  }

  addRest({ now, typed }: Rest): void {
    for (const { command, answer } of typed) {
      const end = now.operations.find(({ id }) => id === answer.operation)?.end;
      if (end !== undefined) this.add(`${command.verb} ${end.isSuccess ? "succeeded" : `failed: ${end.message}`}`);
    }
    for (const name of [...now.services.keys()].sort()) {
      const status = now.services.get(name);
      if (status !== undefined) this.add(describeService(now, name, status));
    }
    for (const { name, problem } of now.secrets) if (problem !== undefined) this.add(`secret ${name}: ${problem}`);
  }

  toString(): string {
    const blocks = this.#entries.map(({ command, output }) =>
      [formatCommand(command), "----", ...output, ""].join("\n"),
    );
    return blocks.join("\n");
  }
}
