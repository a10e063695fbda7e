import type { CommandSpec } from "../io.ts";

// Loaded only when it is needed, because rkt starts for every container.
const load = () => import("./streams.ts");

/** The commands that fleetd runs for `fleetctl cp` and `fleetctl port-forward`. */
export const STREAM_COMMANDS: Readonly<Record<string, CommandSpec>> = {
  files: {
    usage: "files [flags] read|write UUID PATH",
    summary: "copy files from or to an app, as a tar archive",
    text: "Prints a path of a running app as a tar archive, or unpacks standard input there. No path or link leads out of the\ncontainer. fleetd runs this command for `fleetctl cp`.\n\nExample:\n  rkt files read web /etc/nginx | tar -t",
    flags: {
      "follow-link": { kind: "switch", help: "read the target of PATH if that is a symbolic link" },
      name: { kind: "value", hint: "NAME", help: "copy the archive's one file or directory, NAME, to PATH as cp does" },
      "as-user": { kind: "switch", help: "give the files to the app's user, unless that is root" },
      owner: { kind: "value", hint: "UID:GID", help: "internal: the IDs of that user" },
      inside: { kind: "value", hint: "PID", help: "internal: descriptor 3 is the root of this process" },
    },
    act: async (context, flags) => await (await load()).files(context, flags),
  },
  tunnel: {
    usage: "tunnel UUID",
    summary: "connect a client to the TCP ports of a pod",
    text: "Serves CONNECT requests of HTTP/2 on standard input and output. fleetd runs this command for `fleetctl port-forward`.\n\nExample:\n  rkt tunnel db@1",
    flags: {
      inside: { kind: "value", hint: "PID", help: "use the current network, for as long as this process lives" },
    },
    isForAll: true,
    act: async (context, flags) => await (await load()).tunnel(context, flags),
  },
};
