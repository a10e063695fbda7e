import { type Command, Option } from "commander";
import { ingress } from "./commands/ingress.ts";
import { exportKey, importKey, listSecrets, rekey, removeSecrets, setSecret } from "./commands/secrets.ts";
import { history, rollback, scale } from "./commands/services.ts";
import type { Add, Flags } from "./commands.ts";

const text = (value: Flags[string]) => (typeof value === "string" ? value : undefined);
const blocking = (flags: Flags) => ({ isBlocking: flags["block"] !== false });
const blocks = (command: Command) =>
  command.option("--no-block", "return without waiting; the cluster completes the deploy");
const prints = (command: Command) =>
  command.addOption(new Option("-o, --output <form>", "output format").choices(["text", "json"]).default("text"));

/** Adds the commands for services, secrets and the ingress, with their flags and help. */
export function addServiceCommands(add: Add, program: Command): void {
  blocks(
    add(
      "deploy <files...>",
      "deploy services without downtime",
      "Makes a service of each .container or .service file, or replaces its replicas one at a time. A revision that does not become ready is reverted. Files with relative paths are sent along.\n\nExamples:\n  fleetctl deploy db.container web.container\n  fleetctl deploy --image registry.example/shop/web:2 web.container",
      // Loaded only here, because most commands do not need it.
      async (c, a, f) =>
        await (await import("./commands/deploy.ts")).deploy(c, a, {
          ...blocking(f),
          isDryRun: f["dryRun"] === true,
          mayRevert: f["revert"] !== false,
          isResolving: f["resolveImage"] !== false,
          image: text(f["image"]),
          range: text(f["serviceRange"]),
        }),
    )
      .option("--dry-run", "check the files and print what would change")
      .option("--image <ref>", "replace Image= of the only file, or of those with the same repository")
      .option("--no-revert", "leave a failed replica in place, to examine it")
      .option("--no-resolve-image", "do not ask the registry for the digest of a tag")
      .option(
        "--service-range <cidr>",
        "the /12 for the addresses of services, at the first deploy (default: 240.0.0.0/12)",
      ),
  );
  prints(
    add(
      "history <service>",
      "list the revisions of a service",
      "Lists the last ten revisions of a service.\n\nExample:\n  fleetctl history web",
      (c, [name = ""], f) => history(c, name, f["output"] === "json"),
    ),
  );
  blocks(
    add(
      "rollback <service-and-revision...>",
      "deploy an earlier revision again",
      "Deploys an earlier revision with today's secrets, replicas and hosts. Default: the previous one that was deployed.\n\nExamples:\n  fleetctl rollback web\n  fleetctl rollback web 5",
      (c, a, f) => rollback(c, a, blocking(f)),
    ),
  );
  blocks(
    add(
      "scale <service=replicas...>",
      "change the number of replicas",
      "Changes the number of replicas, until a file with Replicas= is deployed.\n\nExample:\n  fleetctl scale web=5 worker=0",
      (c, a, f) => scale(c, a, blocking(f)),
    ),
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
          isJson: f["output"] === "json",
        }),
    )
      .option("--machines <list>", "ingress machines, by name or id; empty for the servers")
      .option("--trust <cidrs>", "load balancers whose X-Forwarded headers are kept; empty for none")
      .option("--acme <url>", "order certificates from this ACME directory, and accept its terms of service; or off")
      .option("--email <address>", "contact for the ACME account")
      .option("--acme-ca <file>", "CA bundle of a private ACME server"),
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
