import { type Command, Option } from "commander";
import { events } from "./commands/events.ts";
import { exec } from "./commands/exec.ts";
import { ingress } from "./commands/ingress.ts";
import { runJob } from "./commands/jobs.ts";
import { configureNetwork } from "./commands/network.ts";
import { exportKey, importKey, listSecrets, rekey, removeSecrets, setSecret } from "./commands/secrets.ts";
import { history, rollback, scale } from "./commands/services.ts";
import type { Add, Flags } from "./commands.ts";
import { SINCE_HELP } from "./since.ts";

const text = (value: Flags[string]) => (typeof value === "string" ? value : undefined);
const repeated = (value: string, earlier?: string) => (earlier === undefined ? value : `${earlier},${value}`);
const blocking = (flags: Flags) => ({ isBlocking: flags["block"] !== false });
const blocks = (command: Command) =>
  command.option("--no-block", "return without waiting; the cluster completes the deploy");
const forgetData = () =>
  new Option(
    "--forget-data <volume>",
    "go ahead without the data in this volume; its files stay on the machine",
  ).argParser(repeated);
const prints = (command: Command) =>
  command.addOption(new Option("-o, --output <form>", "output format").choices(["text", "json"]).default("text"));

/** Adds the commands for services, secrets and the ingress, with their flags and help. */
export function addServiceCommands(add: Add, program: Command): void {
  blocks(
    add(
      "deploy <files...>",
      "deploy services without downtime",
      "Makes a service of each .container or .service file and of each service in a Compose file, or replaces its replicas, a tenth of them at a time. A revision that does not become ready is reverted. Files with relative paths are sent along.\n\nExamples:\n  fleetctl deploy compose.yaml compose.prod.yaml\n  fleetctl deploy db.container web.container\n  fleetctl deploy --image registry.example/shop/web:2 web.container",
      // Loaded only here, because most commands do not need it.
      async (c, a, f) =>
        await (await import("./commands/deploy.ts")).deploy(c, a, {
          ...blocking(f),
          isDryRun: f["dryRun"] === true,
          mayRevert: f["revert"] !== false,
          isResolving: f["resolveImage"] !== false,
          image: text(f["image"]),
          range: text(f["serviceRange"]),
          compose: {
            name: text(f["projectName"]),
            profiles: text(f["profile"])?.split(","),
            envFiles: text(f["envFile"])?.split(","),
          },
          forgetData: text(f["forgetData"])?.split(","),
          isPruning: f["prune"] === true,
          isPrinting: f["print"] === true,
        }),
    )
      .option("--dry-run", "check the files and print what would change")
      .option("--image <ref>", "replace Image= of the only file, or of those with the same repository")
      .option(
        "-p, --project-name <name>",
        "name of the Compose project (default: that in the file, or of its directory)",
      )
      .option("--profile <name>", "also deploy the services of this Compose profile", repeated)
      .option("--env-file <path>", "variables for the Compose file (default: .env)", repeated)
      .option("--prune", "destroy the services of the project that the Compose file no longer has")
      .addOption(forgetData())
      .option("--print", "only print the .container files of a Compose file")
      .option("--no-revert", "leave a failed replica in place, to examine it")
      .option("--no-resolve-image", "do not ask the registry for the digest of a tag")
      .option(
        "--service-range <cidr>",
        "the /12 for the addresses of services, at the first deploy (default: a free one, such as 10.176.0.0/12)",
      ),
  );
  prints(
    add(
      "history <service>",
      "list the revisions of a service",
      "Lists the last ten revisions of a service, and the last runs of a job.\n\nExample:\n  fleetctl history web",
      (c, [name = ""], f) => history(c, name, f["output"] === "json"),
    ),
  );
  blocks(
    add(
      "rollback <service-and-revision...>",
      "deploy an earlier revision again",
      "Deploys an earlier revision with today's secrets, replicas and hosts. Default: the previous one that was deployed.\n\nExamples:\n  fleetctl rollback web\n  fleetctl rollback web 5",
      (c, a, f) => rollback(c, a, { ...blocking(f), forgetData: text(f["forgetData"])?.split(",") }),
    ).addOption(forgetData()),
  );
  blocks(
    add(
      "scale <service=replicas...>",
      "change the number of replicas",
      "Changes the number of replicas, until a file with Replicas= is deployed.\n\nExample:\n  fleetctl scale web=5 worker=0",
      (c, a, f) => scale(c, a, blocking(f)),
    ),
  );
  add(
    "run <job>",
    "run a job now",
    "Runs a service with Type=oneshot, prints its output, and exits with its status.\n\nExample:\n  fleetctl run backup",
    (c, [name = ""], f) => runJob(c, name, blocking(f)),
  ).option("--no-block", "return without waiting");
  add(
    "exec <service-and-command...>",
    "run a command in a replica",
    "Runs a command in a replica of a service, or in a unit, with its variables, and exits with its status. Standard input is passed on. On a terminal the command gets one. It needs the role admin.\n\nExamples:\n  fleetctl exec db -- psql -U postgres\n  fleetctl exec web@2 -- sh -c 'cat > /tmp/notes' < notes",
    (c, a, f) =>
      exec(c, a, {
        user: text(f["user"]),
        machine: text(f["machine"]),
        hasTerminal: f["tty"] === undefined ? undefined : f["tty"] === true,
      }),
  )
    .option("-u, --user <user>", "user in the container")
    .option("--machine <id>", "machine of the replica, by name, id or prefix")
    .option("-t, --tty", "give the command a terminal")
    .option("-T, --no-tty", "give it none")
    .addOption(new Option("-i, --interactive").hideHelp());
  prints(
    add(
      "events [names...]",
      "list what has happened in the cluster",
      "Lists the last 1,000 events: deploys, runs of jobs, units that move or fail, machines that come and go. Names of services, units or machines select some.\n\nExamples:\n  fleetctl events --since 8h\n  fleetctl events -f web",
      (c, a, f) =>
        events(c, a, { since: text(f["since"]), isFollowing: f["follow"] === true, isJson: f["output"] === "json" }),
    )
      .option("-f, --follow", "print new events as they happen")
      .option("--since <time>", SINCE_HELP),
  );
  addSecrets(
    add,
    program
      .command("secret")
      .summary("manage the secrets of services")
      .description(
        "Manages the secrets of services. They are encrypted in etcd.\n\nExample:\n  fleetctl secret set db-password < password.txt",
      ),
  );
  addNetworking(add);
}

function addNetworking(add: Add): void {
  prints(
    add(
      "network",
      "show or configure the packet filter of the machines",
      "Shows the address range of services, and what the machines' packet filter blocks. Flags change the settings.\n\nExample:\n  fleetctl network --metadata block --routing block",
      (c, _, f) =>
        configureNetwork(c, {
          metadata: text(f["metadata"]),
          routing: text(f["routing"]),
          isJson: f["output"] === "json",
        }),
    )
      .option("--metadata <action>", "block or allow access of containers to the cloud's metadata service")
      .option("--routing <action>", "block or allow packets that other hosts route through a machine"),
  );
  prints(
    add(
      "ingress",
      "show or configure the ingress",
      "Shows the machines that serve Host= and Listen=, and their certificates. Flags change the settings.\n\nExample:\n  fleetctl ingress --acme https://ca.example/directory --email ops@example.com",
      (c, _, f) =>
        ingress(c, {
          machines: text(f["machines"]),
          trust: text(f["trust"]),
          acme: text(f["acme"]),
          email: text(f["email"]),
          acmeCa: text(f["acmeCa"]),
          acmeProfile: text(f["acmeProfile"]),
          eabKid: text(f["eabKid"]),
          eabSecret: text(f["eabSecret"]),
          proxyProtocol: text(f["proxyProtocol"]),
          renew: text(f["renew"]),
          isJson: f["output"] === "json",
        }),
    )
      .option("--machines <list>", "ingress machines, by name or id; empty for the servers")
      .option("--trust <cidrs>", "load balancers whose X-Forwarded headers are kept; empty for none")
      .option("--proxy-protocol <cidrs>", "load balancers that send the PROXY protocol; empty for none")
      .option("--acme <url>", "order certificates from this ACME directory, and accept its terms of service; or off")
      .option("--email <address>", "contact for the ACME account")
      .option("--acme-ca <file>", "CA bundle of a private ACME server")
      .option("--acme-profile <name>", "certificate profile of the CA, such as shortlived; empty for its default")
      .option("--eab-kid <id>", "key identifier for external account binding, which some CAs require")
      .option("--eab-secret <name>", "secret that contains the HMAC key for external account binding")
      .option("--renew <hosts>", "order new certificates for these hosts now"),
  );
}

function addSecrets(add: Add, parent: Command): void {
  blocks(
    add(
      "set <name>",
      "set a secret from standard input",
      "Sets a secret from standard input, and deploys the services that use it.\n\nExample:\n  fleetctl secret set db-password < password.txt",
      (c, [name = ""], f) => setSecret(c, name, blocking(f)),
      parent,
    ),
  );
  prints(
    add(
      "list",
      "list the secrets",
      "Lists the secrets and the services that use them.\n\nExample:\n  fleetctl secret list",
      (c, _, f) => listSecrets(c, f["output"] === "json"),
      parent,
    ),
  ).alias("ls");
  add(
    "rm <names...>",
    "remove secrets",
    "Removes secrets that no service uses.\n\nExample:\n  fleetctl secret rm db-password",
    removeSecrets,
    parent,
  );
  add(
    "export-key",
    "print the cluster key",
    "Prints the key with which a snapshot of etcd restores secrets and files on new machines.\n\nExample:\n  (umask 077; fleetctl secret export-key > cluster.key)",
    exportKey,
    parent,
  );
  add(
    "import-key <file>",
    "give a restored cluster its key",
    "Gives a cluster that was restored on new machines its key: from export-key, or from the recovery file of the earlier cluster.\n\nExamples:\n  fleetctl secret import-key cluster.key\n  fleetctl secret import-key prod.recovery < passphrase.txt",
    importKey,
    parent,
  );
  add(
    "rekey",
    "rotate the cluster key",
    "Creates a cluster key for new values, which servers that are away do not get, and rotates the key of the proxies.\n\nExample:\n  fleetctl secret rekey",
    (c, _, f) => rekey(c, f["forget"] === true),
    parent,
  ).option("--forget", "also if the present key is lost; all secrets must then be set, and all files deployed, again");
}
