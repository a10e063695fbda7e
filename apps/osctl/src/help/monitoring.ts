import type { CommandHelp } from "@keelson/cli";

/** Help texts of the commands that show the state of machines. */
export const MONITORING_HELP = {
  status: {
    summary: "show the health of the cluster",
    description: `Shows each machine's address, version, role and etcd state, and any problem that it has. Start here
      to check a cluster. CERT is the time until the machine's certificate expires, and AGE is the age of its OS
      version.

      Unless you select machines, it also reports problems with services, certificates and backups. The exit code is 1
      if there is a problem, or if a machine does not answer. Warnings do not change the exit code.`,
    examples: ["osctl status", "osctl status --cve CVE-2026-1234"],
  },
  services: {
    summary: "list the machines' systemd services",
    description: `Lists the systemd services that are running or have failed on each machine, such as etcd and fleetd,
      with their memory use and number of restarts. To list the applications that you have deployed, use fleetctl
      list-services.`,
    examples: ["osctl services -n m1"],
  },
  top: {
    summary: "show load, memory and the busiest processes",
    description: `Shows the current load and memory use of each machine, and the ten processes that use the most CPU.
      Use it to find out why a machine is slow.`,
    examples: ["osctl top -n m1"],
  },
  disks: {
    summary: "show disk usage",
    description: `Shows the size and usage of each machine's file systems, and how many errors they have reported.
      For a machine with a mirrored system disk, it also shows the state of both disks.`,
    examples: ["osctl disks"],
  },
  network: {
    summary: "show addresses, routes and listening ports",
    description: `Shows each machine's IP addresses and routes, and which programs listen on which ports. Use it to
      track down a connection problem or a port conflict.`,
    examples: ["osctl network -n m1"],
  },
  clock: {
    summary: "check the machines' clocks",
    description: `Shows how far each machine's clock is ahead of this computer's clock, and whether it is synchronized
      with a time server. A wrong clock can make valid certificates appear to have expired.`,
    examples: ["osctl clock"],
  },
  logs: {
    summary: "print the machines' system logs",
    description: `Prints the systemd journals of the machines, merged in chronological order. Times are in this
      computer's time zone. The journals include earlier boots. For the logs of a deployed application, use fleetctl
      journal.`,
    args: ['a systemd unit, or "kernel" for kernel messages (default: the whole journal)'],
    examples: ["osctl logs etcd --since 1h", "osctl logs kernel -n m2 -f", "osctl logs -n m2 --boot -1"],
  },
  console: {
    summary: "serve the cluster's dashboard locally",
    description: `Serves the cluster's dashboard on this computer and prints a URL to open in your browser. The
      dashboard uses your certificate, so it can do only what your role allows. Press Ctrl-C to stop it.`,
    examples: ["osctl console --port 8080"],
  },
  supportBundle: {
    summary: "collect diagnostics for a bug report",
    description: `Writes an archive that you can attach to a bug report. It contains the state of the machines and
      recent logs of the kernel, etcd, fleetd and updated. It leaves out private keys, and the files, variables and
      logs of your units.`,
    args: ["archive to write (default: bundle.tar.gz)"],
    examples: ["osctl support-bundle"],
  },
} satisfies Record<string, CommandHelp>;
