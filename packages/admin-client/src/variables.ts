// For fleetctl, etcdctl and locksmithctl. Without a cluster nothing else is loaded, so that they start as fast as before.
import { accessSync, constants, existsSync, readFileSync } from "node:fs";
import { parseEnv } from "node:util";
import { formatErrorChain } from "@keelson/types";
import { clusterNames, type Environment, MACHINE_VARIABLES, PRIVATE_ETCD, TOOLS, type Tool } from "./places.ts";

const FLEET_SOCKET = "/var/run/fleet.sock";

/** Words of command lines that need no connection. */
const OFFLINE = /^(?:help|version|completion|login|--?help|--?version|-h)$/;

/**
 * Returns the environment of a tool with the connection to the cluster that `KEELSON_PROFILE` or `KEELSON_CREDENTIAL` names. For root on a machine that is the
 * machine's own cluster, or its private etcd. Flags and variables of the caller take precedence. Ends the program if the named cluster cannot be used: its default would be another etcd.
 */
export async function withCluster(
  name: keyof typeof TOOLS,
  env: Environment,
  argv: readonly string[],
): Promise<Environment> {
  const tool = TOOLS[name];
  if (argv.length === 0 || OFFLINE.test(argv[0] ?? "")) return env;
  if (!env["KEELSON_PROFILE"] && !env["KEELSON_CREDENTIAL"]) {
    if (isGiven(tool, tool.endpoint, env, argv)) return env;
    const own = completed(tool, ofMachine(tool, env, argv), env, argv);
    if (name !== "fleetctl" || isGiven(tool, tool.endpoint, own, []) || !prefersProfile(env, argv)) return own;
  }
  try {
    const { AdminClient } = await import("./client.ts");
    // These take one endpoint, which must be up.
    const isSingle = name === "fleetctl" || /(?:^| )snapshot save(?: |$)/.test(argv.join(" "));
    const isOrdered = name === "fleetctl" && argv.some((word) => word === "push" || word === "deploy");
    const client = await AdminClient.open(env, new AbortController().signal, { mayBeStale: !isSingle, isOrdered });
    const variables = client.variables({ isSingle });
    return { FLEETCTL_PROJECT: variables["FLEETCTL_PROJECT"], ...completed(tool, variables, env, argv) };
  } catch (error) {
    process.stderr.write(`Error: ${formatErrorChain(error)}\n`);
    process.exit(1);
  }
}

/** Without a fleetd on this computer that it may use, fleetctl takes the user's only profile, as osctl does. Several profiles are an error. */
function prefersProfile(env: Environment, argv: readonly string[]): boolean {
  const flags = argv.includes("--") ? argv.slice(0, argv.indexOf("--")) : argv;
  if (clusterNames(env).length === 0 || flags.some((word) => /^(?:--help|-h|--print)$/.test(word))) return false;
  try {
    accessSync(FLEET_SOCKET, constants.W_OK);
    return false;
  } catch {
    // Root on a server whose fleetd is stopped must not end up in another cluster.
    return (!existsSync(PRIVATE_ETCD) && !existsSync(MACHINE_VARIABLES)) || process.getuid?.() !== 0;
  }
}

/** Adds a tool's variables for which the caller has given neither the variable nor its flag. */
export function completed(tool: Tool, variables: Environment, env: Environment, argv: readonly string[]): Environment {
  const { endpoint, files } = tool;
  const groups = [[endpoint], [files.ca], [files.cert, files.key]];
  const missing = groups.filter((names) => !names.some((name) => isGiven(tool, name, env, argv))).flat();
  const added = missing.map((name) => tool.prefix + name).filter((name) => variables[name] !== undefined);
  return { ...env, ...Object.fromEntries(added.map((name) => [name, variables[name]])) };
}

function isGiven({ prefix }: Tool, name: string, env: Environment, argv: readonly string[]): boolean {
  const flag = name.toLowerCase().replaceAll("_", "-");
  return (
    Boolean(env[prefix + name]) || argv.some((word) => word.replace(/=.*/s, "").replace(/^--?/, "-") === `-${flag}`)
  );
}

function ofMachine(tool: Tool, env: Environment, argv: readonly string[]): Environment {
  // Other users cannot open the socket, and a caller with certificates means the port that its operator has opened.
  const isForSocket =
    process.getuid?.() === 0 && !Object.values(tool.files).some((name) => isGiven(tool, name, env, argv));
  return readVariables(MACHINE_VARIABLES) ?? (isForSocket ? readVariables(PRIVATE_ETCD) : undefined) ?? {};
}

function readVariables(path: string): Environment | undefined {
  try {
    return parseEnv(readFileSync(path, "utf8"));
  } catch {
    return undefined;
  }
}
