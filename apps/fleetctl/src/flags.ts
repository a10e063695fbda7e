// Helpers for the flags that several groups of commands have.
import { type Command, Option } from "commander";
import type { Flags } from "./commands.ts";

export const text = (value: Flags[string]) => (typeof value === "string" ? value : undefined);
export const repeated = (value: string, earlier?: string) => (earlier === undefined ? value : `${earlier},${value}`);
export const prints = (command: Command) =>
  command.addOption(new Option("-o, --output <form>", "output format").choices(["text", "json"]).default("text"));
