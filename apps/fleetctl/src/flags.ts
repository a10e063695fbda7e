// Helpers for the flags that several groups of commands have.
import { type Command, Option } from "commander";

/** Values of flags by the names that commander gives them. */
export type Flags = Readonly<Record<string, string | boolean | undefined>>;

export const text = (value: Flags[string]) => (typeof value === "string" ? value : undefined);
export const repeated = (value: string, earlier?: string) => (earlier === undefined ? value : `${earlier},${value}`);
export const prints = (command: Command) =>
  command.addOption(new Option("-o, --output <form>", "output format").choices(["text", "json"]).default("text"));
