import type { CommandHelp } from "@keelson/cli";

/** Help texts of the commands for tokens, users and logins. */
export const ACCESS_HELP = {
  token: {
    summary: "create, list and revoke join tokens",
    description: `Prints a token with which a machine can join the cluster. Pass it to osctl join as a file, or
      provision it as /etc/keelson/join.env. By default, the token admits one worker and expires after an hour. Keep
      it secret until then.`,
    examples: ["osctl token > join.token", "osctl token --uses 10 --for 2d > workers.token"],
  },
  tokenList: {
    summary: "list the valid tokens",
    description: `Lists the machine and user tokens that can still be used, with their IDs and expiry times. The
      secret part of a token is not shown.`,
    examples: ["osctl token list"],
  },
  tokenRevoke: {
    summary: "revoke a token",
    description: `Revokes a token that has leaked or is no longer needed. To remove a machine or user that has already
      used the token, run osctl cluster remove or osctl user remove.`,
    args: ["an ID from osctl token list, or the token itself"],
    examples: ["osctl token revoke ID"],
  },
  user: {
    summary: "add, list and remove users",
    description: `Manages who can access the cluster. Each user has one role, and a separate key on each computer from
      which they log in.`,
    examples: ["osctl user add ann --role read > ann.token"],
  },
  userAdd: {
    summary: "create a login token for a user",
    description: `Prints a single-use token that the user passes to osctl login. Create another token for each
      additional computer. To change the role of an existing user, remove the user first.

      The read role can view states, logs and metrics. The operate role can also restart, scale and roll back
      services, and reboot and update machines. The admin role can do everything, including deploying, and is
      equivalent to root on all machines.`,
    args: ["name of the user"],
    examples: [
      "osctl user add ann --role admin > ann.token",
      "osctl user add prometheus --role read --days 365 > prometheus.token",
    ],
  },
  userRemove: {
    summary: "revoke a user's access",
    description: `Revokes a user's keys and unused tokens, and closes their open connections. If the user has only
      lost one computer, revoke that computer's key with --key.`,
    args: ["name of the user"],
    examples: ["osctl user remove ann"],
  },
  userList: {
    summary: "list the users and their keys",
    description: `Lists each user's role and key IDs, and who added the user.`,
    examples: ["osctl user list"],
  },
  login: {
    summary: "log in to a cluster from this computer",
    description: `Creates a key on this computer and registers it with a cluster, using a token from osctl user add.
      You only need to log in once, because your certificate is renewed automatically. If this is your only
      cluster, fleetctl uses it too. The command prints the KEELSON_PROFILE setting that chooses it for all tools.

      If all admin keys are lost, use --recovery to log in with the cluster's recovery file.`,
    args: ["file that contains your token, or - for standard input"],
    examples: ["osctl login ann.token", "osctl login --recovery prod.recovery --server 192.168.122.11"],
  },
  env: {
    summary: "print connection settings for upstream tools",
    description: `Prints shell commands that set the endpoints and certificate paths for the upstream versions of
      etcdctl and fleetctl. Keelson's own versions only need KEELSON_PROFILE.`,
    examples: ['eval "$(osctl env)"'],
  },
} satisfies Record<string, CommandHelp>;
