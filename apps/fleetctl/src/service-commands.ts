import { describeCommand } from "@keelson/cli";
import { type Command, Option } from "commander";
import { events } from "./commands/events.ts";
import { exec } from "./commands/exec.ts";
import { ingress } from "./commands/ingress.ts";
import { runJob } from "./commands/jobs.ts";
import { configureNetwork } from "./commands/network.ts";
import { runCommand } from "./commands/one-off.ts";
import { exportKey, importKey, listSecrets, rekey, removeSecrets, setSecret } from "./commands/secrets.ts";
import { history, rollback, scale } from "./commands/services.ts";
import type { Add } from "./commands.ts";
import { type Flags, prints, repeated, text } from "./flags.ts";
import { SERVICE_HELP } from "./help/services.ts";
import { SINCE_HELP } from "./help/since.ts";
import { type NameKind, takesNames } from "./name-list.ts";

const blocking = (flags: Flags) => ({ isBlocking: flags["block"] !== false });
const blocks = (command: Command) =>
  command.option("--no-block", "return without waiting; the cluster completes the deploy");
const forgetData = () =>
  new Option(
    "--forget-data <volume>",
    "continue even though the service will no longer see the data in this volume; no files are deleted (repeatable)",
  ).argParser(repeated);
const NO_BACKUP = [
  "--no-backup",
  "skip the backup that precedes a change that could alter the data in volumes",
] as const;
const START_EMPTY = ["--start-empty", "start with empty volumes even though Docker has data of the project"] as const;

/** Adds the commands for services, secrets and the ingress, with their flags and help. */
export function addServiceCommands(add: Add, program: Command): void {
  const addFor =
    (...kinds: NameKind[]): Add =>
    (...args) =>
      takesNames(add(...args), kinds);
  blocks(
    add(
      "deploy <files...>",
      SERVICE_HELP.deploy,
      // Loaded only here, because most commands do not need it.
      async (c, a, f) =>
        await (await import("./commands/deploy.ts")).deploy(c, a, {
          ...blocking(f),
          isDryRun: f["dryRun"] === true,
          mayRevert: f["revert"] !== false,
          isAtomic: f["atomic"] === true,
          only: text(f["service"])?.split(","),
          isResolving: f["resolveImage"] !== false,
          isBuilding: f["build"] === true,
          image: text(f["image"]),
          range: text(f["serviceRange"]),
          compose: {
            name: text(f["projectName"]),
            profiles: text(f["profile"])?.split(","),
            envFiles: text(f["envFile"])?.split(","),
            skipsDockerTools: f["withoutDockerTools"] === true,
          },
          forgetData: text(f["forgetData"])?.split(","),
          isPruning: f["prune"] === true,
          isRenewing: f["renewAnonVolumes"] === true,
          skipsBackup: f["backup"] === false,
          isPrinting: f["print"] === true,
          mayStartEmpty: f["startEmpty"] === true,
          isFromDocker: f["fromDocker"] === true,
          ssh: text(f["ssh"]),
        }),
    )
      .option("--dry-run", "check the files and show what would change, restart and pause, without deploying")
      .option("--atomic", "revert all services without volumes if one fails, or crashes within 45 s after the rollout")
      .option("--service <name>", "deploy only this service of the Compose file (repeatable)", repeated)
      .option("--build", "build the services that have both build and image, instead of pulling their images")
      .option(
        "--image <ref>",
        "deploy this image instead; with several services, it applies to those that use the same image repository",
      )
      .option(
        "-p, --project-name <name>",
        "name of the Compose project (default: the name in the file, or else the name of its directory)",
      )
      .option("--profile <name>", "also deploy the services in this Compose profile (repeatable)", repeated)
      .option(
        "--env-file <path>",
        "read the Compose file's variables from this file (repeatable; default: .env)",
        repeated,
      )
      .option(
        "--without-docker-tools",
        "leave out the services that only serve Docker, such as Traefik, nginx-proxy and Watchtower",
      )
      .option("--prune", "destroy the project's services that are no longer in the Compose file")
      .option(
        "--renew-anon-volumes",
        "fill anonymous volumes, and those that images declare, afresh from the images; their files are kept as old copies",
      )
      .addOption(forgetData())
      .option(...NO_BACKUP)
      .option("--from-docker", "take over the project from Docker Compose, with its data and images; needs root")
      .option("--ssh <address>", "with --from-docker: the other server on which Docker runs, as [USER@]HOST[:PORT]")
      .option(...START_EMPTY)
      .option("--print", "print the Compose file as .container files, without deploying")
      .option("--no-revert", "do not revert a failed deploy, so that you can examine the failed replica")
      .option("--no-resolve-image", "use image tags as they are, without asking the registry for their digests")
      .option(
        "--service-range <cidr>",
        "/12 network for service addresses; can only be set at the first deploy (default: an unused range, such as 10.176.0.0/12)",
      ),
  );
  prints(
    addFor("project", "service")("history <service>", SERVICE_HELP.history, (c, [name = ""], f) =>
      history(c, name, f["output"] === "json"),
    ),
  );
  blocks(
    addFor("project", "service")("rollback <service-and-revision...>", SERVICE_HELP.rollback, (c, a, f) =>
      rollback(c, a, {
        ...blocking(f),
        forgetData: text(f["forgetData"])?.split(","),
        skipsBackup: f["backup"] === false,
        isForced: f["force"] === true,
      }),
    )
      .option("--force", "start the earlier code even if it does not fit the present migrations, paths or volumes")
      .addOption(forgetData())
      .option(...NO_BACKUP),
  );
  blocks(addFor("service")("scale <service=replicas...>", SERVICE_HELP.scale, (c, a, f) => scale(c, a, blocking(f))));
  addFor("service")("run <service-and-command...>", SERVICE_HELP.run, async (c, a, f) => {
    const [paths, envFiles] = [text(f["file"])?.split(","), text(f["envFile"])?.split(",")];
    const name = text(f["projectName"]);
    const flags = { ...blocking(f), hasTerminal: f["tty"] === undefined ? undefined : f["tty"] === true };
    if ((paths ?? name ?? envFiles) === undefined)
      return await (a.length > 1 ? runCommand(c, a, flags) : runJob(c, a[0] ?? "", flags));
    const { runFromFile } = await import("./commands/run-from-file.ts");
    return await runFromFile(
      c,
      a,
      { paths: paths ?? ["."], name, envFiles, mayStartEmpty: f["startEmpty"] === true },
      flags,
    );
  })
    .option(
      "-f, --file <path>",
      "take the service from this Compose file or directory, not from the cluster (repeatable)",
      repeated,
    )
    .option("-p, --project-name <name>", "name of the Compose project; implies --file .")
    .option(
      "--env-file <path>",
      "read the Compose file's variables from this file; implies --file . (repeatable)",
      repeated,
    )
    .option(...START_EMPTY)
    .option("-t, --tty", "give the command a terminal (default: only if standard input and output are terminals)")
    .option("-T, --no-tty", "do not give the command a terminal")
    .option("--no-block", "request the run and return without waiting for it");
  takesNames(
    add("exec <service-and-command...>", SERVICE_HELP.exec, (c, a, f) =>
      exec(c, a, {
        user: text(f["user"]),
        machine: text(f["machine"]),
        hasTerminal: f["tty"] === undefined ? undefined : f["tty"] === true,
      }),
    ),
    ["service", "replica", "unit"],
  )
    .option("-u, --user <user>", "run the command as this user in the container")
    .option("--machine <id>", "use the replica on this machine (name, ID or ID prefix)")
    .option("-t, --tty", "allocate a terminal (default: only if standard input and output are terminals)")
    .option("-T, --no-tty", "do not allocate a terminal")
    .addOption(new Option("-i, --interactive").hideHelp());
  prints(
    addFor(
      "project",
      "service",
      "replica",
      "unit",
    )("events [names...]", SERVICE_HELP.events, (c, a, f) =>
      events(c, a, { since: text(f["since"]), isFollowing: f["follow"] === true, isJson: f["output"] === "json" }),
    )
      .option("-f, --follow", "print new events as they happen")
      .option("--since <time>", SINCE_HELP),
  );
  addSecrets(add, describeCommand(program.command("secret"), SERVICE_HELP.secret));
  addNetworking(add);
}

function addNetworking(add: Add): void {
  takesNames(
    add("maintenance <state> <services...>", SERVICE_HELP.maintenance, async (c, args, f) =>
      (await import("./commands/maintenance.ts")).setMaintenance(c, args, {
        page: text(f["page"]),
        allow: text(f["allow"]),
      }),
    ),
    ["project", "service"],
  )
    .option("--page <file>", "HTML file to show in place of the default page")
    .option("--allow <cidrs>", "comma-separated networks of clients that still reach the service");
  prints(
    add("network", SERVICE_HELP.network, (c, _, f) =>
      configureNetwork(c, {
        metadata: text(f["metadata"]),
        routing: text(f["routing"]),
        isJson: f["output"] === "json",
      }),
    )
      .option("--metadata <action>", "whether containers can reach the cloud's metadata service: block or allow")
      .option("--routing <action>", "whether other hosts can route packets through a machine: block or allow"),
  );
  prints(
    add("ingress", SERVICE_HELP.ingress, (c, _, f) =>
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
        accessLog: text(f["accessLog"]),
        floatingAddress: text(f["floatingAddress"]),
        isJson: f["output"] === "json",
      }),
    )
      .option(
        "--machines <list>",
        "comma-separated names or IDs of the machines that run the ingress; '' selects the servers",
      )
      .option(
        "--trust <cidrs>",
        "comma-separated networks of load balancers whose X-Forwarded headers are trusted; '' clears the list",
      )
      .option(
        "--proxy-protocol <cidrs>",
        "comma-separated networks of load balancers that use the PROXY protocol; '' clears the list",
      )
      .option(
        "--access-log <state>",
        "whether each request is written to the journal of its ingress machine: on or off",
      )
      .option(
        "--floating-address <address>",
        "an unused IPv4 address that one of the ingress machines always holds; 'off' removes it",
      )
      .option(
        "--acme <url>",
        "order certificates from this ACME directory and accept its terms of service; 'off' stops ordering",
      )
      .option("--email <address>", "contact address for the ACME account")
      .option("--acme-ca <file>", "PEM certificates with which to verify a private ACME server")
      .option(
        "--acme-profile <name>",
        "certificate profile to request, such as shortlived; '' selects the CA's default",
      )
      .option("--eab-kid <id>", "key identifier for external account binding, which some CAs require")
      .option("--eab-secret <name>", "secret that contains the HMAC key for external account binding")
      .option("--renew <hosts>", "order new certificates for these comma-separated hosts now"),
  );
}

function addSecrets(add: Add, parent: Command): void {
  blocks(add("set <name>", SERVICE_HELP.secretSet, (c, [name = ""], f) => setSecret(c, name, blocking(f)), parent));
  prints(add("list", SERVICE_HELP.secretList, (c, _, f) => listSecrets(c, f["output"] === "json"), parent)).alias("ls");
  add("rm <names...>", SERVICE_HELP.secretRm, removeSecrets, parent);
  add("export-key", SERVICE_HELP.secretExportKey, exportKey, parent);
  add("import-key <file>", SERVICE_HELP.secretImportKey, importKey, parent);
  add("rekey", SERVICE_HELP.secretRekey, (c, _, f) => rekey(c, f["forget"] === true), parent).option(
    "--forget",
    "continue even if the current key is lost; you must then set all secrets and deploy all files again",
  );
}
