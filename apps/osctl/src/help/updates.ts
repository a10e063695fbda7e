import type { CommandHelp } from "@keelson/cli";

/** Help texts of `osctl update` and its commands. */
export const UPDATE_HELP = {
  update: {
    summary: "show and control OS updates on machines",
    description: `Shows and controls updated, the agent that installs new versions of Keelson OS. If you are logged in
      to a cluster, these commands apply to all of its machines unless you choose some with -n. Otherwise they apply
      to this machine.`,
    examples: ["osctl update status", "osctl update now -n m1"],
  },
  status: {
    summary: "show the version and update state",
    description: `Shows the running and the previous OS version, the progress of any update, and the result of the
      last check. Use it to find out why a machine has not updated yet.`,
    examples: ["osctl update status -n m1", "osctl update status -o json"],
  },
  history: {
    summary: "list past updates and rollbacks",
    description: `Lists a machine's past OS updates and rollbacks, with the most recent one last.`,
    examples: ["osctl update history -n m1"],
  },
  check: {
    summary: "check for an update now",
    description: `Asks the update server for a new version now, instead of waiting for the next regular check. If
      there is one, the machine installs it as usual, respecting the rollout and its maintenance window.`,
    examples: ["osctl update check"],
  },
  now: {
    summary: "install an update as soon as possible",
    description: `Checks for an update and installs it without waiting for the gradual rollout or the maintenance window.
      Machines still take the reboot lock. The command returns immediately; follow the update with osctl update
      status.`,
    examples: ["osctl update now -n m1"],
  },
  rollback: {
    summary: "reboot into the previous version",
    description: `Reboots a machine into its previous OS version. The machine will not install the current version
      again unless you run osctl update allow. If you are logged in to a cluster and leave out -n, all machines roll
      back.`,
    examples: ["osctl update rollback -n m1"],
  },
  allow: {
    summary: "allow a denied version again",
    description: `Lets a machine install a version that it has denied after a failed update or a rollback. If the
      version is denied for the whole cluster, also run locksmithctl allow VERSION.`,
    examples: ["osctl update allow 2.0.0 -n m1"],
  },
} satisfies Record<string, CommandHelp>;
