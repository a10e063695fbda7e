import type { CommandHelp } from "@keelson/cli";
import { GROUPS } from "./groups.ts";

export const STREAM_HELP = {
  cp: {
    summary: "copy files between a container and this computer",
    group: GROUPS.services,
    description: `Copies a file or a directory to or from a running container, as docker compose cp does. The image needs
      no shell and no tar. You need the admin role.

      A copy to a service goes to all of its replicas, and a copy from a service comes from one of them. If the
      destination is an existing directory, the source is copied into it. To copy only the contents of a directory, end
      the source with "/.". Write - for a tar archive on standard input or output.`,
    args: ["a local path, SERVICE:PATH or -", "a local path, SERVICE:PATH or -"],
    examples: [
      "fleetctl cp web:/app/uploads ./uploads",
      "fleetctl cp -a ./uploads/. web:/app/uploads",
      "fleetctl cp web:/etc/nginx - | tar -t",
    ],
  },
  portForward: {
    summary: "reach the ports of a service from this computer",
    group: GROUPS.services,
    description: `Listens on ports of this computer, and passes each TCP connection to a replica of the service, until you
      press Ctrl-C. The service does not have to publish the ports. After a deploy or a restart, new connections go to the
      new replica. You need the admin role.

      Only programs on this computer can connect, unless you give --address.`,
    args: ["a service, replica or unit", "PORT, LOCAL:PORT, or :PORT for any free local port"],
    examples: ["fleetctl port-forward db 5432", "fleetctl port-forward web@2 8080:80 :9229"],
  },
} satisfies Record<string, CommandHelp>;
