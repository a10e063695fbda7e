import type { CommandHelp } from "@keelson/cli";
import { GROUPS } from "./groups.ts";

/** Help texts of the commands for units, some of which also accept services. */
export const UNIT_HELP = {
  status: {
    summary: "show the state of a service or unit",
    group: GROUPS.both,
    description: `For a service, shows its replicas, endpoints, volumes, backups and certificates, and the outcome of its last
      deploy. For a unit, shows its systemd state and its last ten log lines; a global unit is shown for every
      machine. Without a name, lists all problems of the cluster. Start here when something does not work.

      The exit code is 3 if a service has too few ready replicas, keeps crashing or fails most of its requests, if the
      last run of a job failed, or if a unit is not active. Without a name, it is 3 if the cluster has a problem.`,
    args: ["projects, services, replicas or units"],
    examples: ["fleetctl status", "fleetctl status web", "fleetctl status web@1.service"],
  },
  journal: {
    summary: "print the logs of services or units",
    group: GROUPS.both,
    description: `Prints the logs of all replicas of a service, or of individual units, in chronological order. This
      includes lines from machines on which they ran earlier.`,
    args: ["projects, services, replicas or units; wildcards are allowed"],
    examples: ["fleetctl journal -f --lines 100 web", "fleetctl journal --since 2h --grep error 'shop-*'"],
  },
  why: {
    summary: "explain where a service or unit can run",
    group: GROUPS.both,
    description: `Shows where a unit, or each replica of a service, is scheduled, and why the other machines were not
      chosen. Use it when something keeps waiting for a machine.

      The exit code is 4 if a unit is waiting for a machine or its machine refuses it, and 3 if the unit has failed.`,
    args: ["projects, services, replicas or units"],
    examples: ["fleetctl why web"],
  },
  destroy: {
    summary: "stop and remove services or units",
    group: GROUPS.both,
    description: `Stops services or units, removes them from the cluster, and waits until they have stopped. If you
      name a Compose file, or its directory as a path such as ./shop, all of its services are removed.
      Volumes are not deleted: their data stays on the machines.

      With --to-docker, the data of a Compose project is also copied to Docker's volumes and directories, so that
      docker compose up continues with it. Run that as root, on the machine that has the data.`,
    args: ["full names of services or units, or the Compose files of one project"],
    examples: ["fleetctl destroy web", "fleetctl destroy compose.yaml", "fleetctl destroy hello@1.service"],
  },
  restart: {
    summary: "restart a project, services or units",
    group: GROUPS.both,
    description: `Restarts a service by replacing its replicas gradually, as a deploy does. The containers of a
      Compose service keep their files, and a task that has completed runs again. In a project, each service waits for
      those that it depends on, and jobs do not run. A stopped service is started.

      Units are stopped and started one at a time. To restart a global unit, use fleetctl stop and fleetctl start instead.`,
    args: ["projects, services, replicas or units (default: the project in the current directory)"],
    examples: ["fleetctl restart shop", "fleetctl restart --recreate shop-web", "fleetctl restart hello@1.service"],
  },
  move: {
    summary: "move a replica or unit to another machine",
    group: GROUPS.both,
    description: `Stops a replica or unit and starts it on the machine that you name. Units that must run on the same
      machine move with it. If a service has only one replica, you can name the service.

      If the unit has volumes, they are copied while it runs, and it stops only while the last changes are copied. Other
      units that use these volumes move too. The old machine keeps its copy for fleetctl volume undo. Press Ctrl-C to
      cancel the move; --block-attempts does not limit the copying.

      Copying needs a cluster with mTLS. You can also stop the unit and copy the volumes yourself: if the unit is stopped
      or its machine is offline, and the new machine already has all the volumes, those copies are used.`,
    args: ["a service, replica or unit, followed by the name, ID or ID prefix of a machine"],
    examples: ["fleetctl move web@1.service m2", "fleetctl move db m3"],
  },
  listUnits: {
    summary: "list the loaded units and their states",
    group: GROUPS.units,
    description: `Lists the units that are loaded on a machine, including the replicas of services, with the state
      that systemd reports. To see units that have no machine as well, use fleetctl list-unit-files.`,
    examples: ["fleetctl list-units", "fleetctl list-units --no-legend --fields=unit,active"],
  },
  listUnitFiles: {
    summary: "list all units, loaded or not",
    group: GROUPS.units,
    description: `Lists every unit that is stored in the cluster, with its desired state (DSTATE), its current state
      and the machine that it is scheduled to.`,
    examples: ["fleetctl list-unit-files", "fleetctl list-unit-files -o json"],
  },
  cat: {
    summary: "print a unit file",
    group: GROUPS.units,
    description: `Prints a unit file as it is stored in the cluster, which may differ from your local copy. You need
      the admin role.`,
    args: ["name of one unit or replica"],
    examples: ["fleetctl cat web@1.service"],
  },
  submit: {
    summary: "upload units without starting them",
    group: GROUPS.units,
    description: `Stores units in the cluster without scheduling or starting them. Use it to upload a template, such
      as web@.service, from which you can start instances later. A .container file is converted to a .service unit of
      the same name.`,
    args: ["unit files, .container files, or instances of a template"],
    examples: ["fleetctl submit web@.service db.service cache.container"],
  },
  load: {
    summary: "schedule units without starting them",
    group: GROUPS.units,
    description: `Chooses a machine for each unit and loads the unit into systemd there, without starting it. Use it
      for a unit that a timer or a socket will start. Units that are not in the cluster yet are submitted first.`,
    args: ["names of units, unit files or .container files"],
    examples: ["fleetctl load db.service"],
  },
  start: {
    summary: "start a stopped project or service, or units",
    group: GROUPS.both,
    description: `Starts a project or service after fleetctl stop, together with the services that it depends on, and
      waits until the replicas are ready.

      Also starts systemd units in the cluster, and waits until they are active. Units are submitted and
      scheduled first if necessary.

      If you have changed a file, add --replace. The instances of a template are then replaced one at a time, or all
      at once with --no-block. For load balancing and automatic rollbacks, use fleetctl deploy instead.`,
    args: ["projects, services, units, or unit or .container files (default: the project in the current directory)"],
    examples: [
      "fleetctl start shop",
      "fleetctl start web@{1..3}.service",
      "fleetctl start --replace --block-attempts 10 web.service",
      "fleetctl start web@{1..3}.container",
    ],
  },
  stop: {
    summary: "stop a project, services or units",
    group: GROUPS.both,
    description: `Stops services, each before those that it depends on. They keep their data and their number of
      replicas, and stay stopped until you start, restart or deploy them. Scheduled jobs do not run meanwhile.

      Units stay loaded, so fleetctl start starts them again on the same machines. You can also name the replica of a
      running job to end that run, or a replica that has volumes in order to copy its data.`,
    args: ["projects, services or units (default: the project in the current directory)"],
    examples: ["fleetctl stop shop", "fleetctl stop shop-worker", "fleetctl stop hello@1.service"],
  },
  unload: {
    summary: "stop units and take them off their machines",
    group: GROUPS.units,
    description: `Stops units and unloads them from their machines. Their unit files stay in the cluster, so you can
      start them again later. To remove the unit files too, use fleetctl destroy.`,
    args: ["names of units"],
    examples: ["fleetctl unload hello@1.service"],
  },
} satisfies Record<string, CommandHelp>;
