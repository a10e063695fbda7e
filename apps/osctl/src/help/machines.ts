import type { CommandHelp } from "@keelson/cli";

const OVER_SSH = `With --ssh, it replaces the Linux on a rented server with a machine of your cluster, and keeps the
      server's network settings. It changes no disk until the new kernel has reached the network. If the connection
      is lost, repeat the command to pick the installation up again.`;

/** The help text of the client package's `osctl install`. */
export const REMOTE_INSTALL_HELP: CommandHelp = {
  summary: "install Keelson OS on a server, over SSH",
  description: `Installs Keelson OS. The command shows what it will erase, and asks for confirmation first.

      ${OVER_SSH}`,
  examples: [
    "osctl install --ssh root@203.0.113.7 --machine m1",
    "osctl install --ssh root@203.0.113.8 --machine m2 serial=S4X1 serial=S4X2",
  ],
};

/** Help texts of the commands that control, configure and install machines. */
export const MACHINE_HELP = {
  restart: {
    summary: "restart a systemd service",
    description: `Restarts a systemd service on one machine at a time, and stops at the first failure. By default, it
      covers every machine that runs the service. It refuses to restart etcd if the cluster would lose its quorum. To
      restart a deployed application, use fleetctl restart.`,
    args: ["a systemd service, socket, timer or path unit"],
    examples: ["osctl restart etcd", "osctl restart fleetd -n m2"],
  },
  reboot: {
    summary: "drain and reboot machines, one at a time",
    description: `Reboots the machines that you name with -n, one at a time. Each machine takes the cluster's reboot
      lock and moves its units elsewhere first. The command waits until a machine is healthy again before it
      continues, and stops at the first failure. A service with a volume is down while its machine reboots.`,
    examples: ["osctl reboot -n m2", "osctl reboot -n all"],
  },
  shutdown: {
    summary: "drain machines and power them off",
    description: `Moves the units off the machines that you name with -n, and powers the machines off one at a time.
      It refuses to shut down a server that etcd needs for its quorum. You cannot power a machine back on with osctl.`,
    examples: ["osctl shutdown -n m4"],
  },
  exec: {
    summary: "run a program on machines as root",
    description: `Runs a program as root and prints its output. Unless you choose machines with -n, it runs on all of
      them at once. There is no terminal and no shell, so use sh -c for pipes and wildcards. The exit code is the
      highest one from any machine.

      To run a command inside an application's container, use fleetctl exec.`,
    args: ["the program and its arguments; put -- before them"],
    examples: ["osctl exec -n m1 -- uname -r", "osctl exec -- sh -c 'du -sh /var/log/*'"],
  },
  debug: {
    summary: "run a container with your tools on a machine",
    description: `Starts a privileged container that shares the machine's network and processes. The machine's file
      system is at /host, and is writable. The container is removed when its command exits or the connection breaks.
      osctl exits with the command's exit code, or with 254 if the container could not be started.

      You need the role admin. The command also works while the cluster has no quorum.`,
    args: [
      "name of the machine",
      "container image that contains your tools",
      "the program and its arguments; put -- before them (default: the image's command)",
    ],
    examples: [
      "osctl debug m1 docker.io/nicolaka/netshoot",
      "osctl debug m1 docker.io/nicolaka/netshoot -- tcpdump -U -w - port 80 > web.pcap",
    ],
  },
  read: {
    summary: "print a file from machines",
    description: `Prints a file from each machine, with the machine's name before every line. If you name a single
      machine with -n, the content is printed unchanged, so you can redirect it to make a copy.`,
    args: ["path of the file on the machines"],
    examples: ["osctl read -n m1 /etc/os-release"],
  },
  list: {
    summary: "list a directory on machines",
    description: `Lists the contents of a directory on each machine. To print one of the files, use osctl read.`,
    args: ["path of the directory on the machines"],
    examples: ["osctl list -n m1 /etc/keelson"],
  },
  apply: {
    summary: "apply a configuration to Keelson OS machines",
    description: `Changes a running Keelson OS machine to match a Butane or Ignition file, the same kind of file as
      for its first boot. On a terminal, it shows the changes and asks for confirmation. Without a terminal, it does
      not ask.

      If you are logged in to a cluster, the file's name selects the machine: m2.bu changes m2. The change is made on
      trial, which means that the machine undoes it unless osctl can still reach the machine afterwards. If you are
      not logged in and do not use -n, the command changes this machine and needs root.

      The exit code is 1 for a failure and 2 for an invalid command line. With --check, it is 0 if the machine matches
      its configuration, 1 if it differs, and 2 if the check failed.`,
    examples: [
      "osctl apply --dry-run prod/m2.bu",
      "osctl apply prod/m2.bu",
      "osctl apply --check",
      "osctl apply --try=5m machine.bu",
    ],
  },
  install: {
    summary: "install Keelson OS on a local disk, or on a server over SSH",
    description: `Installs Keelson OS on a disk of this machine, usually after you have booted it from the ISO or by
      PXE. All data on that disk is lost, except for the partitions that you name with --keep. The command shows its
      plan and asks for confirmation first. With two disks, the system is mirrored on both.

      Run it without arguments to list the disks.

      ${OVER_SSH}`,
    examples: [
      "osctl install",
      "osctl install /dev/sda --config m1.ign",
      "osctl install 'size>100G,transport=nvme' --config http://HOST/m1.ign",
      "osctl install serial=S4X1 --config m1.bu --keep data",
      "osctl install serial=S4X1 serial=S4X2 --config m1.ign",
      "osctl install --ssh root@203.0.113.7 --machine m1",
    ],
  },
} satisfies Record<string, CommandHelp>;
