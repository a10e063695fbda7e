import type { CommandHelp } from "@keelson/cli";

/** Help texts of the commands that create a cluster and change its members. */
export const CLUSTER_HELP = {
  cluster: {
    summary: "create a cluster, and add or remove machines",
    description: `Creates a cluster and manages its machines, which authenticate each other with certificates (mTLS).
      Every machine can run applications. Servers also store the cluster's state in etcd; workers do not.

      On Debian, start with osctl cluster init on the first server. For Keelson OS, start with osctl cluster create on
      your workstation.`,
    examples: ["osctl cluster init > join.token", "osctl cluster create prod --machines 3"],
  },
  init: {
    summary: "start a new cluster on this machine",
    description: `Makes this machine the first server of a new cluster. Run it as root. Unless you choose --servers 1,
      it prints a token that is valid for 24 hours. Copy the token to the other servers and run osctl join there.

      With --from-backup, the new cluster gets the services, secrets and volumes of a lost one. The backups are only
      read. If the command is interrupted, run it again.`,
    examples: [
      "osctl cluster init > join.token",
      "osctl cluster init --servers 1",
      "osctl cluster init --from-backup prod.backup-key > join.token",
    ],
  },
  create: {
    summary: "write the files for a Keelson OS cluster",
    description: `Prepares a new cluster of Keelson OS machines on your workstation. It writes a Butane configuration
      and a boot file for each machine, a recovery file, and your own admin key. No machine is contacted.

      Next, boot each machine with its .ign file from the secrets subdirectory, and run osctl cluster bootstrap.`,
    args: ["directory in which to write the cluster's files"],
    examples: [
      "osctl cluster create prod --addresses 192.168.122.11,192.168.122.12,192.168.122.13",
      "osctl cluster create prod --maintenance-window 'Sat,Sun 23:00-02:00 UTC'",
    ],
  },
  bootstrap: {
    summary: "form the cluster once its machines have booted",
    description: `Forms the cluster that you prepared with osctl cluster create. It sends the certificate authority
      (CA) to the first machine and then admits the others. You can safely repeat the command, because it skips the
      steps that are already done.

      If the machines use DHCP and their names do not resolve, list their addresses. If the addresses change later,
      run the command again with the new ones.

      With --from-backup, the new cluster gets the services, secrets and volumes of a lost one. This computer needs
      restic for that. If the backups are in a directory, the first machine must have it at the same path.`,
    args: ["current addresses of the machines (default: the addresses or names in the cluster's directory)"],
    examples: ["osctl cluster bootstrap", "osctl cluster bootstrap 192.168.122.11 192.168.122.12 192.168.122.13"],
  },
  add: {
    summary: "prepare a new machine to join",
    description: `Creates a token with which a new machine can join within 24 hours. The machine becomes a server
      unless you add --worker.

      If you have a cluster directory from osctl cluster create, the token and the machine's boot file are written
      there. Otherwise the token is printed: copy it to the machine and run osctl join.`,
    args: ["host name of the new machine"],
    examples: [
      "osctl cluster add m4 --worker > m4.join",
      "osctl cluster add m4 --worker --address 192.168.122.14 --site prod",
    ],
  },
  replace: {
    summary: "replace a machine with a new one",
    description: `Removes a machine as osctl cluster remove does, and then prepares a new machine with the same name
      and role as osctl cluster add does. Use it after a hardware failure, or to reinstall a machine. Volumes are not
      copied. A server cannot replace itself, so run the command elsewhere.`,
    args: ["name of the machine"],
    examples: ["osctl cluster replace m3 > m3.join"],
  },
  remove: {
    summary: "remove a machine from the cluster",
    description: `Moves the units off a machine, removes its etcd member, releases its reboot lock, and revokes its
      key and tokens. This also works if the machine is offline.

      If the machine has volumes, the command lists them and stops, because they may be the only copy of your data.
      Move them with fleetctl drain --migrate, or give them up with --forget-data. The command also lists backups that
      only this machine stores, and requires --forget-data if they are the last copy of a volume.`,
    args: ["name of the machine"],
    examples: ["osctl cluster remove m4 --dry-run", "osctl cluster remove m4"],
  },
  render: {
    summary: "regenerate boot files from the Butane files",
    description: `Regenerates each machine's boot file, secrets/NAME.ign, from its Butane file. Run it if you edit a
      Butane file before the machine's first boot. To change a machine that is already running, use osctl apply.`,
    examples: ["osctl cluster render"],
  },
  recover: {
    summary: "recover from a permanent loss of quorum",
    description: `Makes one surviving server the only member of etcd, so that the cluster works again. Use it only if
      you have permanently lost half or more of the servers. Any writes that had not reached this server are lost. The
      command refuses to run if other servers still have a quorum.

      Afterwards, run osctl cluster replace for each of the other servers, and do not boot their old disks.
      Backups are suspended until you run fleetctl backup resume, because this server may not know the newest ones.`,
    args: ["name of the server whose data to keep"],
    examples: ["osctl cluster recover m1 --dry-run", "osctl cluster recover m1"],
  },
  join: {
    summary: "join this machine to a cluster",
    description: `Joins this machine to a cluster and waits until it is healthy. Run it as root, with a token from
      osctl cluster init, osctl cluster add or osctl token. The token determines whether the machine becomes a server
      or a worker.

      The machines must be able to reach each other on TCP ports 2379, 2380, 49153 and 49154.`,
    args: ["file that contains the token (default: read standard input, or prompt on a terminal)"],
    examples: ["osctl join join.token"],
  },
  leave: {
    summary: "reset this machine after its removal",
    description: `Makes this machine a standalone machine again. Run it as root, after you have run osctl cluster
      remove on another server. It stops the cluster's units here, deletes the machine's keys and renames its etcd
      data. Volumes are kept.

      The machine then runs an empty etcd that only root can reach, as after a new installation.`,
    examples: ["osctl leave --dry-run", "osctl leave"],
  },
} satisfies Record<string, CommandHelp>;
