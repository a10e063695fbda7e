import type { CommandHelp } from "@keelson/cli";
import { GROUPS } from "./groups.ts";

/** Help texts of the commands that work like those of Docker Compose, and of the login. */
export const PROJECT_HELP = {
  ps: {
    summary: "list the replicas of a project",
    group: GROUPS.services,
    description: `Lists replicas with their machines and states, like docker compose ps. A service that is stopped, and a
      scheduled job, have one line each. Outside the directory of a project, it lists all services by default.`,
    args: ["projects, services or replicas (default: the project in the current directory)"],
    examples: ["fleetctl ps", "fleetctl ps --all shop", "fleetctl ps --services --status running"],
  },
  logs: {
    summary: "print the output of a project or service",
    group: GROUPS.services,
    description: `Prints what the programs have written, from all machines and in chronological order, like docker compose
      logs. With --follow, it continues through restarts and deploys, and includes new replicas and services.

      It prints at most the last 10,000 lines of each service from each machine. Use --until to read earlier ones. To
      search the logs, or to see when systemd has started and stopped a replica, use fleetctl journal.`,
    args: ["projects, services, replicas or units (default: the project in the current directory)"],
    examples: ["fleetctl logs -f --tail 20", "fleetctl logs -t --since 03:00 --until 03:10 web db"],
  },
  login: {
    summary: "log in to a cluster from this computer",
    group: GROUPS.other,
    description: `Creates a key on this computer and registers it with a cluster, using a token from osctl user add. It
      does the same as osctl login. You only need to log in once, because your certificate is renewed automatically.

      If you have logged in to several clusters, choose one with the variable KEELSON_PROFILE.`,
    args: ["file that contains your token, or - for standard input"],
    examples: ["fleetctl login ann.token"],
  },
} satisfies Record<string, CommandHelp>;
