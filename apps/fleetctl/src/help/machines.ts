import type { CommandHelp } from "@keelson/cli";
import { GROUPS } from "./groups.ts";

/** Help texts of the commands for machines. */
export const MACHINE_HELP = {
  listMachines: {
    summary: "list the machines that are online",
    group: GROUPS.machines,
    description: `Lists the machines that are online, with their IDs, addresses and metadata. To see offline machines
      and health problems as well, use osctl status.`,
    examples: ["fleetctl list-machines", "fleetctl list-machines --fields=machine,metadata --full"],
  },
  cordon: {
    summary: "stop scheduling new units on a machine",
    group: GROUPS.machines,
    description: `Prevents new replicas and units from being scheduled on a machine. Anything that already runs there
      keeps running. The machine stays cordoned, even after a reboot, until you run fleetctl uncordon.`,
    args: ["name, ID or ID prefix of one machine"],
    examples: ["fleetctl cordon m2"],
  },
  drain: {
    summary: "move units off a machine for maintenance",
    group: GROUPS.machines,
    description: `Cordons a machine and moves its replicas and units to other machines, as fast as their MinAvailable=
      settings allow. Run it before maintenance, and run fleetctl uncordon afterwards.

      A unit that has volumes on the machine, or that fits no other machine, is stopped and waits. Global units keep
      running, but the replicas of global services stop. If the drain times out or you interrupt it, the machine
      accepts units as it did before.

      A service with Migrate=true moves together with its volumes, and stops only if that fails. To retire a machine,
      add --migrate, which first moves all volumes that are in use. If one of these moves fails, the drain is cancelled.`,
    args: ["name, ID or ID prefix of one machine"],
    examples: ["fleetctl drain m2", "fleetctl drain --migrate m2"],
  },
  uncordon: {
    summary: "let a machine accept units again",
    group: GROUPS.machines,
    description: `Ends a cordon or a drain, so that the machine accepts replicas and units again. The replicas of
      services are rebalanced after a few minutes. Other units that have moved away stay where they are.`,
    args: ["name, ID or ID prefix of one machine"],
    examples: ["fleetctl uncordon m2"],
  },
} satisfies Record<string, CommandHelp>;
