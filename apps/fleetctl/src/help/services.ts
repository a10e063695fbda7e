import type { CommandHelp } from "@keelson/cli";
import { GROUPS } from "./groups.ts";

/** Help texts of the commands for services, secrets and the ingress. */
export const SERVICE_HELP = {
  deploy: {
    summary: "deploy or update services",
    group: GROUPS.services,
    description: `Deploys an application. Each service in a Compose file, and each .container or .service file,
      becomes a service in the cluster. Files that they refer to by relative paths are uploaded with them. To update
      the application, run the same command again.

      An update replaces the replicas gradually, by default a tenth of them at a time, and is reverted if the new
      revision does not become ready. A service with a volume is briefly down, because its old version has to stop
      before the new one starts. The cluster finishes the deploy even if you interrupt this command.

      A service with build is built by your own Docker or Podman, and its image is uploaded into the cluster, so you
      need no registry.

      With --from-docker, a project that runs under Docker Compose moves to the machine on which you run the command.
      Its data is copied while Docker still serves. If the deploy fails, Docker's containers run again. The cluster
      cannot finish a takeover by itself, so repeat the command if it was interrupted.

      Before a new image or a job can change the data in volumes that have backups, the cluster backs them up.

      The exit code is 1 if the deploy was refused or reverted, and 3 if it failed and no working revision is running.`,
    args: ["Compose files, a directory that contains one, or .container and .service files"],
    examples: [
      "fleetctl deploy --atomic .",
      "fleetctl deploy --from-docker .",
      "fleetctl deploy --service web compose.yaml",
      "fleetctl deploy --dry-run compose.yaml compose.prod.yaml",
      "fleetctl deploy db.container web.container",
      "fleetctl deploy --image registry.example/shop/web:2 web.container",
    ],
  },
  listServices: {
    summary: "list the deployed services",
    group: GROUPS.services,
    description: `Lists the services that were deployed with fleetctl deploy, with the number of ready replicas, the
      revision and the endpoints of each. A service from a Compose file is named PROJECT-SERVICE, such as shop-web.
      Use that name in other commands.`,
    examples: ["fleetctl list-services", "fleetctl list-services --fields=service,image --full"],
  },
  history: {
    summary: "list the revisions of a service or project",
    group: GROUPS.services,
    description: `Lists the last ten revisions of a service and what changed in each. Use it to choose a revision for
      fleetctl rollback. For a job, it also lists the recent runs.

      For a project, it lists the releases. Each deploy or rollback makes one, with the revisions and settings of all
      services.`,
    args: ["name of the service or project"],
    examples: ["fleetctl history web", "fleetctl history shop"],
  },
  rollback: {
    summary: "return a service or project to an earlier state",
    group: GROUPS.services,
    description: `Deploys an earlier revision of a service again, with the settings that it had. By default, this undoes
      the last deploy that changed the service. Restarts, scaling and new secrets do not count as deploys.

      The service keeps its number of replicas, its host names, and the current values of fleetctl secret set. The data
      in its volumes is not rolled back. A rollback never lifts a restriction such as BasicAuth= or AllowIP=, and never
      opens a port that is closed.

      If you name a project, all of its services return to an earlier release in one atomic deploy, including those
      that --prune has destroyed. Jobs such as migrations do not run again.`,
    args: ["name of a service or project, optionally followed by a revision or release number from fleetctl history"],
    examples: ["fleetctl rollback web", "fleetctl rollback web 5", "fleetctl rollback shop"],
  },
  scale: {
    summary: "change the number of replicas",
    group: GROUPS.services,
    description: `Sets the number of replicas of one or more services. The number stays in effect until you
      deploy a file that sets the number of replicas itself. To stop a service for a while, use fleetctl stop.`,
    args: ["name of a service and a number from 0 to 255, such as web=3"],
    examples: ["fleetctl scale web=5 worker=0"],
  },
  run: {
    summary: "run a job, or a command in a new container",
    group: GROUPS.services,
    description: `Runs a job now, prints its output, and exits with the job's exit code. A job is a deployed service
      with Type=oneshot, such as a backup or a database migration. The job keeps running if you interrupt this
      command.

      With a command, it starts a new container with the image, variables, secrets and volumes of any service, like
      docker compose run. The command gets your standard input, output and error unchanged, or your terminal. If you
      interrupt fleetctl, the command is stopped. The container gets no traffic, and is removed afterwards.`,
    args: ["name of a job, or of a service followed by -- and a command"],
    examples: [
      "fleetctl run backup",
      "fleetctl run db -- pg_dump -h db -U postgres > dump.sql",
      "fleetctl run -f . web -- rake db:setup",
    ],
  },
  exec: {
    summary: "run a command in a replica or unit",
    group: GROUPS.both,
    description: `Runs a command in a replica of a service, or in a unit, with the same environment variables as the
      application. Use it to open a shell or a database client. If you name a service, a ready replica is preferred.
      You need the admin role.

      The command receives your standard input, and fleetctl exits with the command's exit code.`,
    args: ["a service, replica or unit, followed by -- and the command"],
    examples: ["fleetctl exec db -- psql -U postgres", "fleetctl exec web@2 -- sh -c 'cat > /tmp/notes' < notes"],
  },
  events: {
    summary: "list recent events in the cluster",
    group: GROUPS.both,
    description: `Lists what has happened in the cluster: deploys, job runs, units that moved or failed, and machines
      that joined or left. Use it to find out what changed when a problem began. The cluster keeps the last 1,000
      events.`,
    args: ["projects, services, units or machines whose events to show; wildcards are allowed (default: all)"],
    examples: ["fleetctl events --since 8h", "fleetctl events -f web"],
  },
  secret: {
    summary: "manage passwords and other secrets",
    group: GROUPS.services,
    description: `Manages the passwords, keys and other secrets that services use. Secrets are stored in etcd,
      encrypted with the cluster key. None of these commands prints the value of a secret.`,
    examples: ["fleetctl secret set db-password < password.txt"],
  },
  secretSet: {
    summary: "create or change a secret",
    description: `Reads a value of up to 1 MiB from standard input and stores it as a secret. Services that use the
      secret are then redeployed with the new value. A trailing newline becomes part of the value, so use printf
      instead of echo.`,
    args: ["name of the secret"],
    examples: [
      "fleetctl secret set db-password < password.txt",
      'printf %s "$PASSWORD" | fleetctl secret set db-password',
    ],
  },
  secretList: {
    summary: "list the secrets",
    description: `Lists the secrets, when each was last changed, and which services use it. Values are not shown.`,
    examples: ["fleetctl secret list"],
  },
  secretRm: {
    summary: "remove secrets",
    description: `Removes secrets from the cluster. You cannot remove a secret while a service uses it.`,
    args: ["names of the secrets"],
    examples: ["fleetctl secret rm db-password"],
  },
  secretExportKey: {
    summary: "print the cluster key for a backup",
    description: `Prints the cluster key, which decrypts the secrets and uploaded files in an etcd snapshot. To
      restore a snapshot on new machines, you need either this key or the cluster's recovery file. Keep it in a safe
      place outside the cluster.`,
    examples: ["(umask 077; fleetctl secret export-key > cluster.key)"],
  },
  secretImportKey: {
    summary: "import the cluster key after a restore",
    description: `Imports the key of the original cluster after you have restored its snapshot on new machines, so
      that the secrets and uploaded files can be decrypted again. If you use a recovery file, pass its passphrase on
      standard input.`,
    args: ["the output of fleetctl secret export-key, or the original cluster's recovery file"],
    examples: ["fleetctl secret import-key cluster.key", "fleetctl secret import-key prod.recovery < passphrase.txt"],
  },
  secretRekey: {
    summary: "rotate the cluster key",
    description: `Creates a new cluster key for the values that you store from now on, and rotates the key that the
      proxies use. Servers that are offline do not receive the new key. The command then lists the secrets, so that
      you can see which ones to change.

      Run it after you remove a server from a cluster without mTLS. A cluster with mTLS rotates the key automatically.`,
    examples: ["fleetctl secret rekey"],
  },
  network: {
    summary: "show or change the network protections",
    group: GROUPS.services,
    description: `Shows the address range of services, and the state of two protections in the machines' packet
      filter. One keeps containers away from the cloud's metadata service, which hands out credentials. The other
      stops outside hosts from using a machine as a router.

      The first deploy in an empty cluster turns both protections on. Without flags, this command changes nothing.`,
    examples: ["fleetctl network", "fleetctl network --metadata block --routing block"],
  },
  maintenance: {
    summary: "show a maintenance page in place of services",
    group: GROUPS.services,
    description: `With "on", the ingress answers all requests for these services with status 503 and a page. With "off", it
      passes them on again. You can also name a project. The replicas keep running, other services can still call them,
      and the page stays through deploys.`,
    examples: ["fleetctl maintenance on shop --page back-soon.html --allow 192.0.2.7", "fleetctl maintenance off shop"],
  },
  ingress: {
    summary: "show or configure the ingress and HTTPS",
    group: GROUPS.services,
    description: `The ingress accepts traffic from outside the cluster and routes it to services that have Host= or
      Listen=. By default, it runs on the cluster's servers. Without flags, this command shows the ingress machines
      and the state of each certificate.

      Use --acme to get HTTPS certificates automatically from a certificate authority (CA) such as Let's Encrypt. The
      flags --email, --acme-ca, --acme-profile, --eab-kid and --eab-secret must be given together with --acme.`,
    examples: [
      "fleetctl ingress",
      "fleetctl ingress --acme https://ca.example/directory --email ops@example.com",
      "fleetctl ingress --renew shop.example.com",
    ],
  },
} satisfies Record<string, CommandHelp>;
