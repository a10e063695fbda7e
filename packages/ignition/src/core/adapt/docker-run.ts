import {
  type ExecCommand,
  expandVariables,
  parseEnvironment,
  parseExec,
  parseUnit,
  UnitSyntaxError,
  UnitValueError,
  unfoldValue,
} from "@keelson/unit";

/** Flags of `docker run` without a value. */
const SWITCHES =
  /^(?:-[ditP]+|--(?:detach|interactive|tty|rm|init|privileged|read-only|publish-all|no-healthcheck|oom-kill-disable|sig-proxy|replace))$/;
/** Flags that say what a service is anyway: in the foreground, removed at its end, with its output in the journal. */
const NEEDLESS = /^(?:-[dit]+|--(?:detach|interactive|tty|rm|replace|sig-proxy)(?:=.*)?)$/;
const RESTARTS: Readonly<Record<string, string>> = {
  always: "always",
  "unless-stopped": "always",
  "on-failure": "on-failure",
};
/** Commands that only prepare or end what systemd prepares and exits. */
const HOUSEKEEPING = /^(?:rm|stop|kill|pull|create|container|wait|network|logs)$/;

/** Settings of the service that concern the client of Docker, not the container. */
const ABOUT_CLIENT = /^(?:Type|NotifyAccess|KillMode|User|Group|SupplementaryGroups)$/;

interface Container {
  readonly image: string;
  readonly name: string;
  readonly flags: readonly string[];
  readonly command: readonly string[];
  readonly restart: string;
  readonly isDetached: boolean;
}

/**
 * Translates a service that runs `docker run` or `podman run` to a `.container` file, which rkt runs. Returns undefined for other services, and for
 * those that do more with Docker than to run a container.
 *
 * @param dropins texts of the service's drop-ins, which may change its variables
 */
export function containerFile(text: string, isEnabled: boolean, dropins: readonly string[] = []): string | undefined {
  try {
    return translate(text, isEnabled, dropins);
  } catch (error) {
    if (error instanceof UnitSyntaxError || error instanceof UnitValueError) return undefined;
    throw error;
  }
}

const optionsOf = (text: string) =>
  parseUnit(text).nodes.flatMap((node) =>
    node.type === "option" ? [{ section: node.section, name: node.name, value: unfoldValue(node.value) }] : [],
  );

function translate(text: string, isEnabled: boolean, dropins: readonly string[]): string | undefined {
  const options = optionsOf(text);
  const variables = new Map(
    [text, ...dropins]
      .flatMap(optionsOf)
      .flatMap(({ name, value }) => (name === "Environment" ? parseEnvironment(value) : [])),
  );
  const hasFile = options.some(({ name }) => name === "EnvironmentFile");
  const containers: Container[] = [];
  const kept: Record<string, string[]> = { Unit: [], Service: [], Install: [] };
  for (const { section, name, value } of options) {
    const commands = name.startsWith("Exec") ? parseExec(value) : [];
    const isDocker = commands.map((command) => /^(?:.*\/)?(?:docker|podman)$/.test(command.path));
    if (isDocker.includes(true)) {
      if (isDocker.includes(false)) return undefined;
      for (const command of commands) {
        const container = readRun(command, variables, hasFile);
        if (container !== undefined) containers.push(container);
        else if (!HOUSEKEEPING.test(command.args[0] ?? "")) return undefined;
      }
    } else if (name === "ExecStart") return undefined;
    else if (!ABOUT_CLIENT.test(name)) {
      const line = withoutDocker(name, value);
      if (line !== undefined) kept[section]?.push(line);
    }
  }
  const [container] = containers;
  if (container === undefined || containers.length > 1) return undefined;
  const isOneshot = options.findLast(({ name }) => name === "Type")?.value === "oneshot";
  // With -d the service ended when the container had started; now it lasts as long as the container.
  const service = (kept["Service"] ?? []).filter(
    (line) => !container.isDetached || !line.startsWith("RemainAfterExit="),
  );
  const isJob = isOneshot && !container.isDetached;
  if (isJob) service.unshift("Type=oneshot");
  if (container.restart !== "" && !isJob && !service.some((line) => line.startsWith("Restart=")))
    service.push(`Restart=${container.restart}`);
  return [
    ...section("Unit", kept["Unit"]),
    "[Container]",
    `Image=${container.image}`,
    ...(container.name === "" ? [] : [`ContainerName=${container.name}`]),
    ...container.flags.map((flag) => `PodmanArgs=${flag}`),
    ...(container.command.length === 0 ? [] : [`Exec=${container.command.map(quote).join(" ")}`]),
    "",
    ...section("Service", service),
    ...(isEnabled ? section("Install", kept["Install"]) : []),
  ].join("\n");
}

const section = (name: string, lines: readonly string[] = []): readonly string[] =>
  lines.length === 0 ? [] : [`[${name}]`, ...lines, ""];

/**
 * Returns the container that a command runs; undefined if it does something else. rkt reads image and flags before the service starts, so
 * the variables of `Environment=` are replaced. With `hasFile` that is done only in the image, since `EnvironmentFile=` may override them.
 */
function readRun(run: ExecCommand, variables: ReadonlyMap<string, string>, hasFile: boolean): Container | undefined {
  const resolve = (word: string) => {
    const names = [...word.matchAll(/\$\{?(\w+)/g)].map(([, name = ""]) => name);
    return !run.literal && !word.includes("$$") && names.every((name) => variables.has(name))
      ? expandVariables([word], variables)
      : [word];
  };
  const args = hasFile ? run.args : run.args.flatMap(resolve);
  if (args[0] !== "run") return undefined;
  let isDetached = false;
  const flags: string[] = [];
  let [name, restart] = ["", ""];
  let i = 1;
  for (; args[i]?.startsWith("-") === true && args[i] !== "--"; i++) {
    const word = args[i] ?? "";
    const [, flag = word, given] = /^(--[^=]+)=(.*)$/s.exec(word) ?? [];
    const isSwitch = SWITCHES.test(word);
    const isJoined = /^-[a-zA-Z]./.test(word) && !isSwitch;
    const value = isSwitch || given !== undefined || isJoined ? given : args[++i];
    isDetached ||= /^(?:-[itP]*d[itP]*|--detach(?:=true)?)$/.test(word);
    if (flag === "--name") name = value ?? "";
    else if (flag === "--restart") restart = RESTARTS[(value ?? "").replace(/:.*/, "")] ?? "";
    else if (!NEEDLESS.test(word))
      flags.push(value === undefined || given !== undefined ? quote(word) : `${word} ${quote(value)}`);
  }
  const [named, ...command] = args.slice(args[i] === "--" ? i + 1 : i);
  const [image] = named === undefined ? [] : resolve(named);
  return image === undefined ? undefined : { image: fullName(image), name, flags, command, restart, isDetached };
}

/** Returns the name with its registry, which Docker leaves out for its own. */
function fullName(image: string): string {
  const [first = "", ...rest] = image.split("/");
  if (/[$%]/.test(first)) return image;
  if (rest.length === 0) return `docker.io/library/${image}`;
  return /[.:]|^localhost$/.test(first) ? image : `docker.io/${image}`;
}

/** Quotes a word for systemd. Variables and specifiers stay, since the unit had them as well. */
const quote = (word: string): string =>
  /^[^\s"'\\;]+$/.test(word) ? word : `"${word.replaceAll("\\", "\\\\").replaceAll('"', '\\"')}"`;

/** Returns a line without the units of Docker; undefined if nothing is left. */
function withoutDocker(name: string, value: string): string | undefined {
  if (!/^(?:After|Before|Requires|Wants|BindsTo|PartOf|Requisite)$/.test(name)) return `${name}=${value}`;
  const units = value.split(/\s+/).filter((unit) => !/^(?:docker|containerd|podman)\./.test(unit));
  return units.length === 0 ? undefined : `${name}=${units.join(" ")}`;
}
