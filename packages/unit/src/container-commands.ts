import { unfoldValue } from "./document.ts";
import { UnitValueError } from "./errors.ts";
import { type ExecCommand, parseExec } from "./exec.ts";
import type { UnitOption } from "./options.ts";

/** A command of a service, by the base name of its program. */
export interface StartCommand {
  readonly program: string;
  readonly args: readonly string[];
}

/** Returns the commands of `ExecStartPre=` and `ExecStart=`. Settings that cannot be parsed are left out, since the unit manager refuses them. */
export function startCommands(options: readonly UnitOption[]): StartCommand[] {
  return options.flatMap(({ section, name, value }) => {
    if (section !== "Service" || !/^ExecStart(?:Pre)?$/.test(name)) return [];
    try {
      return parseExec(unfoldValue(value)).map(withoutEnv);
    } catch (error) {
      if (!(error instanceof UnitValueError)) throw error;
      return [];
    }
  });
}

/** Unwraps `env NAME=VALUE… PROGRAM`. */
export function withoutEnv({ path, args }: Pick<ExecCommand, "path" | "args">): StartCommand {
  const program = path.slice(path.lastIndexOf("/") + 1);
  const at = program === "env" ? args.findIndex((arg) => !/^\w+=/.test(arg)) : -1;
  return at === -1 ? { program, args } : withoutEnv({ path: args[at] ?? "", args: args.slice(at + 1) });
}

/** Returns the arguments of a container runtime without those of the container's program. */
export function runtimeArguments({ args }: StartCommand): readonly string[] {
  return args.includes("--") ? args.slice(0, args.indexOf("--")) : args;
}

/** Returns the ports that the containers of a service publish, as `[IP:]PORT/PROTOCOL`. They may contain specifiers and variables. */
export function publishedPorts(options: readonly UnitOption[]): string[] {
  const commands = startCommands(options.filter(({ value }) => value.includes("-p")));
  return commands.flatMap((command) =>
    runtimeArguments(command).flatMap((arg, i, args) => {
      const [, flag, joined] = /^(-p|--publish|--port)(?:=(.*))?$/s.exec(arg) ?? [];
      const value = joined ?? args[i + 1] ?? "";
      let found: Record<string, string | undefined> | undefined;
      if (flag === "--port" && /^(?:rkt|rt-prepare)$/.test(command.program))
        found = /^[^:]*-(?<protocol>tcp|udp|sctp):(?<port>.+)$/.exec(value)?.groups;
      else if (flag !== undefined && /^(?:docker|podman)$/.test(command.program))
        found = /^(?<port>.+):\d+(?:\/(?<protocol>\w+))?$/.exec(value)?.groups;
      return found === undefined ? [] : `${found["port"]?.replace(/^0\.0\.0\.0:/, "")}/${found["protocol"] ?? "tcp"}`;
    }),
  );
}
