import {
  type FlagTable,
  type ParsedFlags,
  parseDuration,
  parseInsecure,
  parseInteger,
  parsePullPolicy,
  script,
} from "@keelson/pods";
import { AUTO_UPDATE } from "./commands/auto-update.ts";
import { FORMAT, formatOf } from "./commands/format.ts";
import { collectImages, fetchImages, listImages, removeImages } from "./commands/images.ts";
import { catManifest, list, status } from "./commands/inspect.ts";
import { collect, enter, hooks, logs, remove, stop } from "./commands/lifecycle.ts";
import { prepare, run, runFlags, runPrepared } from "./commands/run.ts";
import { SECRET_COMMANDS } from "./commands/secret-specs.ts";
import { STREAM_COMMANDS } from "./commands/stream-specs.ts";
import { CommandError, type CommandSpec } from "./io.ts";

const LISTS: FlagTable = {
  full: { kind: "switch", help: "print full ids and times" },
  "no-legend": { kind: "switch", help: "no column headers" },
  ...FORMAT,
};
const UUID_FILE: FlagTable = { "uuid-file": { kind: "value", hint: "FILE", help: "file with the uuid of the pod" } };
const APP: FlagTable = { app: { kind: "value", hint: "NAME", help: "name of the app in the pod" } };
const ENTER: FlagTable = {
  ...APP,
  user: {
    kind: "value",
    short: "u",
    hint: "USER[:GROUP]",
    help: "user of the image, or ID (default: that of the app; enter: root)",
  },
  workdir: { kind: "value", short: "w", hint: "DIRECTORY", help: "working directory (default: that of the app)" },
  interactive: { kind: "switch", short: "i", help: "no effect: standard input is always connected" },
  tty: { kind: "switch", short: "t", help: "no effect: on a terminal the command always gets one" },
};

const enterOptions = (flags: ParsedFlags) => ({
  ...optional("app", flags.one("app")),
  ...optional("user", flags.one("user")),
  ...optional("directory", flags.one("workdir")),
});

const listOptions = (flags: ParsedFlags) => ({
  isFull: flags.is("full"),
  hasLegend: !flags.is("no-legend"),
  format: formatOf(flags),
});
const optional = <K extends string>(key: K, value: string | undefined): { [P in K]?: string } =>
  value === undefined ? {} : ({ [key]: value } as { [P in K]?: string });

/** Every command by its name; `image list` has two words. */
export const COMMANDS: Readonly<Record<string, CommandSpec>> = {
  run: {
    usage: "run [flags] IMAGE [flags] [-- args [---]] …",
    summary: "prepare a pod and run it in the foreground",
    text: "Gets the images, prepares a pod and becomes it: signals and the exit status are the app's. In a service of systemd\nit is the service's main process.\n\nExample:\n  rkt run --net=default --port=80-tcp:8080 registry.example/web:1 --memory=64Mi -- --verbose",
    flags: runFlags("run"),
    isRaw: true,
    act: async (context, _, argv) => await run(context, argv),
  },
  prepare: {
    usage: "prepare [flags] IMAGE [flags] [-- args [---]] …",
    summary: "prepare a pod without running it",
    text: "Gets the images and prepares a pod; prints its uuid.\n\nExample:\n  rkt run-prepared $(rkt prepare --quiet registry.example/web:1)",
    flags: runFlags("prepare"),
    isRaw: true,
    act: async (context, _, argv) => await prepare(context, argv),
  },
  "run-prepared": {
    usage: "run-prepared [--detach] UUID",
    summary: "run a pod that was prepared",
    text: "Runs a prepared pod, as run does. A pod runs once.\n\nExample:\n  rkt run-prepared --detach 3190ce65",
    flags: { detach: { kind: "switch", short: "d", help: "return when the pod runs, in services of its own" } },
    act: async (context, flags) => await runPrepared(context, flags.words, flags.is("detach")),
  },
  list: {
    usage: "list",
    summary: "list the pods of this machine",
    text: "Lists pods, one row for each app.\n\nExample:\n  rkt list --no-legend --full",
    flags: LISTS,
    act: async (context, flags) => await list(context, listOptions(flags)),
  },
  status: {
    usage: "status UUID",
    summary: "show the state of a pod",
    text: "Shows a pod as key=value lines: its state, addresses, and for each app the exit code and systemd's word for how it\nended (success, exit-code, signal, oom-kill, timeout).\n\nExample:\n  rkt status --wait=30s web",
    flags: {
      ...UUID_FILE,
      ...FORMAT,
      wait: {
        kind: "value",
        bare: "true",
        hint: "TIME",
        help: "wait until the pod has exited, with an optional timeout",
      },
      "wait-ready": {
        kind: "value",
        bare: "true",
        hint: "TIME",
        help: "wait until the pod runs, with an optional timeout",
      },
    },
    act: async (context, flags) => {
      const end = waitOf("wait", flags.one("wait"));
      const ready = waitOf("wait-ready", flags.one("wait-ready"));
      const wait = end === undefined ? ready && { for: "ready" as const, ...ready } : { for: "end" as const, ...end };
      return await status(context, flags.words, {
        format: formatOf(flags),
        ...optional("uuidFile", flags.one("uuid-file")),
        wait,
      });
    },
  },
  "cat-manifest": {
    usage: "cat-manifest UUID",
    summary: "print the plan of a pod",
    text: "Prints the plan of a pod as JSON: its apps, mounts, networks and limits.\n\nExample:\n  rkt cat-manifest web",
    flags: { ...UUID_FILE, "pretty-print": { kind: "switch", help: "indent the JSON (default: true)" } },
    act: async (context, flags) =>
      await catManifest(context, flags.words, {
        isPretty: !flags.has("pretty-print") || flags.is("pretty-print"),
        ...optional("uuidFile", flags.one("uuid-file")),
      }),
  },
  logs: {
    usage: "logs UUID",
    summary: "print the journal of a pod",
    text: "Prints the journal of a pod's services.\n\nExample:\n  rkt logs -f --lines=100 web",
    flags: {
      ...APP,
      follow: { kind: "switch", short: "f", help: "print new lines as they are written" },
      lines: { kind: "value", short: "n", hint: "N", help: "number of lines to print" },
      tail: { kind: "value", hint: "N", help: "the same as --lines, as in podman" },
      output: {
        kind: "value",
        short: "o",
        hint: "FORM",
        help: "output format of journalctl (default: short)",
      },
    },
    act: async (context, flags) => {
      const lines = flags.one("lines") ?? flags.one("tail");
      const output = flags.one("output") ?? "short";
      if (!/^[a-z-]{1,32}$/.test(output))
        throw new CommandError(`--output: ${JSON.stringify(output)} is no form of journalctl`);
      return await logs(context, flags.words, {
        ...optional("app", flags.one("app")),
        isFollowed: flags.is("follow"),
        output,
        ...(lines === undefined ? {} : { lines: parseInteger("--lines", lines, 0, 1_000_000) }),
      });
    },
  },
  exec: {
    usage: "exec [flags] UUID COMMAND [args]",
    summary: "run a command in an app",
    text: "Runs a command beside an app, in its namespaces and cgroup, with its user, directory and limits; ends\nwith its exit status.\n\nExamples:\n  rkt exec web cat /etc/hosts\n  rkt exec -it --user=postgres db psql",
    flags: ENTER,
    stopAtWords: 1,
    act: async (context, flags) => await enter(context, flags.words, { ...enterOptions(flags), fallback: [] }),
  },
  enter: {
    usage: "enter [flags] UUID [COMMAND [args]]",
    summary: "run a shell in an app",
    text: "As exec, but as root, and with /bin/sh where no command is given.\n\nExample:\n  rkt enter web",
    flags: ENTER,
    stopAtWords: 1,
    act: async (context, flags) =>
      await enter(context, flags.words, { user: "0:0", ...enterOptions(flags), fallback: ["/bin/sh"] }),
  },
  attach: {
    usage: "attach NAME",
    summary: "connect to a one-off command that waits for its client",
    text: "Gives the container of `fleetctl run` these standard streams, or this terminal. fleetd runs this command.\n\nExample:\n  rkt attach web-run-1a2b3c@1",
    flags: {},
    act: async ({ io }, { words: [name, other] }) => {
      if (name === undefined || other !== undefined) throw new CommandError("give the name of one pod");
      const argv = ["env", "--default-signal", script("rt-attach"), "connect", name] as const;
      return await (io.isTerminal ? io.onTerminal(argv) : io.become(argv));
    },
  },
  ...STREAM_COMMANDS,
  hooks: {
    usage: "hooks [--privileged] UUID FILE",
    summary: "run the hooks of a Compose service",
    text: "Runs the commands of post_start or pre_stop in an app, and stops at the first one that fails. The units of Compose services\ndo this by themselves.\n\nExample:\n  rkt hooks shop-web@1 /run/fleet/files/shop-web@1.service/files/post_start",
    flags: { privileged: { kind: "switch", help: "allow hooks that have all capabilities" } },
    act: async (context, flags) => await hooks(context, flags.words, flags.is("privileged")),
  },
  stop: {
    usage: "stop UUID…",
    summary: "stop pods",
    text: "Sends each app its stop signal, and SIGKILL after its stop timeout.\n\nExample:\n  rkt stop web",
    flags: { ...UUID_FILE, force: { kind: "switch", help: "kill the apps at once" } },
    act: async (context, flags) =>
      await stop(context, flags.words, {
        isForced: flags.is("force"),
        ...optional("uuidFile", flags.one("uuid-file")),
      }),
  },
  rm: {
    usage: "rm UUID…",
    summary: "remove stopped pods",
    text: "Removes pods with all their files. Running pods are rejected.\n\nExample:\n  rkt rm web",
    flags: UUID_FILE,
    act: async (context, flags) => await remove(context, flags.words, flags.one("uuid-file")),
  },
  gc: {
    usage: "gc",
    summary: "remove exited pods",
    text: "Marks pods that have ended, and removes those that were marked long enough ago; removes what interrupted preparations\nleft. May be run at any time and by several at once.\n\nExample:\n  rkt gc --grace-period=24h",
    flags: {
      "grace-period": { kind: "value", hint: "TIME", help: "time between mark and removal (default: 30m)" },
      "expire-prepared": {
        kind: "value",
        hint: "TIME",
        help: "time after which a prepared pod is removed (default: 24h)",
      },
      "mark-only": { kind: "switch", help: "mark pods without removing any" },
    },
    act: async (context, flags) => {
      noWords("gc", flags);
      const time = (name: string, fallback: string) => parseDuration(`--${name}`, flags.one(name) ?? fallback);
      return await collect(context, {
        graceMs: time("grace-period", "30m"),
        preparedMs: time("expire-prepared", "24h"),
        isMarkOnly: flags.is("mark-only"),
      });
    },
  },
  fetch: {
    usage: "fetch IMAGE…",
    summary: "fetch images",
    text: "Gets images from their registries, or from an OCI layout or archive given by its path; prints their ids. The path - stands\nfor the standard input.\n\nExamples:\n  rkt fetch registry.example/web:1\n  rkt fetch ./web.oci.tar\n  docker save web | ssh machine rkt fetch -",
    flags: {
      full: { kind: "switch", help: "print full ids" },
      name: { kind: "value", hint: "NAME", help: "name for the image, as for one of a layout or archive" },
      "pull-policy": {
        kind: "value",
        hint: "POLICY",
        help: "never, new (when missing), update or always (ask the registry); default update",
      },
      "insecure-options": {
        kind: "value",
        hint: "LIST",
        repeats: true,
        help: "comma-separated: tls accepts any certificate, http allows plain HTTP",
      },
    },
    act: async (context, flags) =>
      await fetchImages(context, flags.words, {
        isFull: flags.is("full"),
        insecure: parseInsecure(flags.all("insecure-options")),
        pullPolicy: parsePullPolicy(flags.one("pull-policy") ?? "update"),
        ...optional("name", flags.one("name")),
      }),
  },
  "image list": {
    usage: "image list",
    summary: "list the images of this machine",
    text: "Lists images.\n\nExample:\n  rkt image list --full",
    flags: LISTS,
    act: async (context, flags) => await listImages(context, listOptions(flags)),
  },
  "image rm": {
    usage: "image rm IMAGE…",
    summary: "remove images that no pod needs",
    text: "Removes images by id (or its beginning) or name.\n\nExample:\n  rkt image rm registry.example/web:1",
    flags: {},
    act: async (context, flags) => await removeImages(context, flags.words),
  },
  "image gc": {
    usage: "image gc",
    summary: "remove unused images",
    text: "Removes images that no pod needs and that were not used for a while.\n\nExample:\n  rkt image gc --grace-period=24h",
    flags: {
      "grace-period": { kind: "value", hint: "TIME", help: "time since the last use (default: 24h)" },
      keep: { kind: "value", hint: "IMAGE", repeats: true, help: "do not remove this image; can be repeated" },
    },
    act: async (context, flags) => {
      noWords("image gc", flags);
      return await collectImages(
        context,
        parseDuration("--grace-period", flags.one("grace-period") ?? "24h"),
        flags.all("keep"),
      );
    },
  },
  "network reload": {
    usage: "network reload",
    summary: "restore the firewall rules of all pods",
    text: "Restores the rules for published ports and masquerading after a firewall has flushed them. Pods keep their addresses\nand connections. A reload of nftables.service or netfilter-persistent does this by itself.\n\nExample:\n  rkt network reload",
    flags: { all: { kind: "switch", short: "a", help: "no effect: it applies to all pods" } },
    act: async (context, flags) => {
      noWords("network reload", flags);
      return await context.io.become(["env", "--default-signal", script("rt-reload")]);
    },
  },
  ...SECRET_COMMANDS,
  "auto-update": AUTO_UPDATE,
  generate: {
    usage: "generate FILE | generate --output=DIRECTORY | generate --keep",
    summary: "print the service of a Quadlet file, such as web.container",
    text: "Prints the service that is generated from a Quadlet file: .container, .volume, .network, .image or .pod. The files that it refers to\nare read from its directory. fleetctl takes .container files itself.\n\nExample:\n  rkt generate web.container >/run/systemd/system/web.service",
    flags: {
      keep: {
        kind: "switch",
        help: "cache the services of all Quadlet files of this machine in /var/lib/rkt/units",
      },
      output: {
        kind: "value",
        hint: "DIRECTORY",
        help: "write the services of all Quadlet files of this machine there",
      },
    },
    isForAll: true,
    act: async (context, flags) => {
      const output = flags.one("output");
      // No other command needs Quadlet, and each start of a pod would load it.
      const { generate, generateAll, keepGenerated } = await import("./commands/generate.ts");
      if (output === undefined && !flags.is("keep")) return await generate(context, flags.words);
      noWords("generate --keep", flags);
      if (output !== undefined) return await generateAll(context, output);
      return await keepGenerated(context, "/var/lib/rkt/units");
    },
  },
};

/** Parses `--wait` as upstream does: `true` waits without a timeout, `false` does not wait, other values are timeouts. */
function waitOf(name: string, text: string | undefined): { readonly timeoutMs: number } | undefined {
  if (text === undefined || text === "false") return undefined;
  return { timeoutMs: text === "true" ? Number.POSITIVE_INFINITY : parseDuration(`--${name}`, text) };
}

function noWords(command: string, flags: ParsedFlags): void {
  if (flags.words.length > 0) throw new CommandError(`${command} takes no words: ${flags.words.join(" ")}`);
}

/** Flags before the command. */
export const GLOBAL: FlagTable = {
  dir: { kind: "value", hint: "DIRECTORY", help: "directory of pods and images (default: /var/lib/rkt)" },
  debug: { kind: "switch", help: "print the stack of an error" },
};
