import { spawn } from "node:child_process";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { ClusterError, ControlClient, clusterDirectory, type MachineInfo } from "@keelson/cluster";
import { formatErrorChain } from "@keelson/types";
import { Command } from "commander";
import { exitCodeOf } from "../child.ts";
import { inQuorum, membersOf, probeEtcd } from "../etcd-probe.ts";
import { commandOf } from "../programs.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** The variable that names a tool's server, and its value for a cluster. `osctl` has no server: it gets the profile of a cluster with mTLS. */
const SERVERS = {
  etcdctl: {
    variable: "ETCDCTL_ENDPOINTS",
    of: (machines) =>
      membersOf(machines)
        .map(({ etcdUrl }) => etcdUrl)
        .join(","),
  },
  fleetctl: { variable: "FLEETCTL_ENDPOINT", of: ([machine]) => machine?.fleetUrl ?? "" },
  osctl: undefined,
} satisfies Record<string, { variable: string; of: (machines: readonly MachineInfo[]) => string } | undefined>;

/** Name of a socket that does not exist. */
const NOWHERE = "none.sock";

/** Commands of osctl that store a new key. */
const MAKES_PROFILE = /^(?:cluster create|login|trust adopt)\b/;

type Tool = keyof typeof SERVERS;

/** Creates `keelson etcdctl …`, `fleetctl …` and `osctl …`, which run these tools on the cluster. */
export function passThrough(clusterName: string): Command[] {
  return (Object.keys(SERVERS) as Tool[]).map((tool) =>
    new Command(tool)
      .summary(SERVERS[tool] === undefined ? `run ${tool}` : `run ${tool} on the cluster`)
      .helpOption(false)
      .allowUnknownOption()
      .passThroughOptions()
      .argument("[arguments...]", `arguments of ${tool}`)
      .action(async (args: string[]) => {
        const { env, problem } = await serverOf(tool, args, process.env, clusterName);
        const [node, main] = commandOf(tool);
        const child = spawn(node, [main, ...args], {
          stdio: ["inherit", "inherit", problem === undefined ? "inherit" : "pipe"],
          env: { ...process.env, ...env },
        });
        const [exitCode, errors] = await Promise.all([
          exitCodeOf(child),
          child.stderr === null ? "" : text(child.stderr),
        ]);
        process.exitCode = exitCode;
        // The tool itself can only report that it has not reached the socket.
        process.stderr.write(errors.includes(NOWHERE) ? `keelson: ${problem}\n` : errors);
      }),
  );
}

/**
 * Returns the variable with the cluster's address for a tool, unless its command line or environment names a server. Without a cluster it
 * is a socket that does not exist, since another server may listen at the tool's default address.
 */
async function serverOf(
  tool: Tool,
  args: readonly string[],
  env: Environment,
  clusterName: string,
): Promise<{ readonly env: Environment; readonly problem?: string }> {
  const server = SERVERS[tool];
  if (server === undefined) {
    // The key of another cluster must not end with this cluster's directory.
    if (env["KEELSON_PROFILE"] || MAKES_PROFILE.test(args.join(" "))) return { env: {} };
    const info = await new ControlClient(clusterName).info().catch(() => undefined);
    return { env: info?.variables ?? {} };
  }
  // etcdctl rejects the flag together with its variable.
  if ((env[server.variable] ?? "") !== "" || args.some((word) => /^--?endpoints?(=|$)/.test(word))) return { env: {} };
  try {
    const { machines, variables } = await new ControlClient(clusterName).info();
    const reachable = inQuorum(machines, await Promise.all(machines.map(probeEtcd)));
    if (reachable.length === 0)
      throw new ClusterError(`no machine of cluster ${clusterName} runs: start one with "keelson restart m1"`);
    return { env: { ...variables, [server.variable]: server.of(reachable) } };
  } catch (error) {
    const nowhere = `unix://${join(clusterDirectory(clusterName), NOWHERE)}`;
    return { env: { [server.variable]: nowhere }, problem: formatErrorChain(error) };
  }
}
