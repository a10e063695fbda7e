// Reads what a unit file says about its container. That happens once, when the API accepts a definition, and the revision stores the result.
// The client could send these facts, but those of a project's credential might differ from the unit that systemd runs as root.
import { splitWords, startCommands, type UnitOption, unfoldValue } from "@keelson/unit";
import type { ContainerFacts } from "./service.ts";

/** Returns undefined for a unit that was not made from a `.container` or Compose file. */
export function readContainerFacts(options: readonly UnitOption[]): ContainerFacts | undefined {
  const line = options.findIndex((option) => startCommands([option]).some(({ program }) => program === "rt-prepare"));
  if (line === -1) return undefined;
  const all = splitWords(unfoldValue(options[line]?.value ?? ""));
  const end = all.findIndex(({ text }) => text === "--");
  const before = end === -1 ? all : all.slice(0, end);
  const ports = before.flatMap(({ text }) => {
    const [, port, protocol = "", target = ""] = /^--port=(\d+)-(\w+):(.*)/.exec(text) ?? [];
    return port === undefined ? [] : { port: Number(port), protocol, isLoopback: /^(?:127\.|\[::1\])/.test(target) };
  });
  return {
    line,
    words: before.map(({ raw, text }) => ({ raw, flag: /^--[^=]+/.exec(text)?.[0] })),
    command: end === -1 ? [] : all.slice(end + 1).map(({ raw }) => raw),
    ports,
    hasHealthCheck: before.some(({ text }) => /^--health-cmd=(?!none$)/i.test(text)),
  };
}
