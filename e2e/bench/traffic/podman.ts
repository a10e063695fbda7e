import { writeFile } from "node:fs/promises";
import { run } from "@keelson/host/command";
import { tempDir, upstreamPackage } from "@keelson/testkit";
import type { ServiceSite } from "../../harness/service-site.ts";
import { inNetworkOf } from "./machines.ts";

/** Starts a container from an image of the test registry, and returns its process id. */
export type StartContainer = (image: string, flags: readonly string[], command?: readonly string[]) => Promise<string>;

/** Returns the settings with which Podman has a name server, as it has under Compose. It uses runc, because crun refuses hybrid control groups. */
async function configure(directory: string): Promise<string> {
  const [runc, ...helpers] = await Array.fromAsync(["runc", "netavark", "aardvark-dns"], async (name) => {
    const found = await upstreamPackage(name, "bookworm");
    if (!found.ok) throw new Error(found.reason);
    return found.dir;
  });
  return `[engine]
runtime = "${runc}/usr/sbin/runc"
helper_binaries_dir = ${JSON.stringify(helpers.map((root) => `${root}/usr/lib/podman`))}
[network]
network_backend = "netavark"
network_config_dir = "${directory}"
`;
}

/** Runs Podman with a bridge in the network namespace of a machine that is switched off. */
export async function openPodman(
  parts: AsyncDisposableStack,
  cluster: ServiceSite,
  machine: string,
): Promise<StartContainer> {
  const work = parts.use(await tempDir("podman"));
  const program = [
    "podman",
    `--root=${work.join("root")}`,
    `--runroot=${work.join("run")}`,
    "--storage-driver=vfs",
    "--cgroup-manager=cgroupfs",
  ] as const;
  await writeFile(work.join("containers.conf"), await configure(work.join("networks")));
  const options = { timeoutMs: 300_000, env: { ...process.env, CONTAINERS_CONF: work.join("containers.conf") } };
  const podman = async (...args: string[]) =>
    (await run([...inNetworkOf(cluster, machine), ...program, ...args], options)).stdout.trim();
  parts.defer(async () => {
    await podman("rm", "--all", "--force", "--volumes", "--time=0");
  });
  await podman("network", "create", "bench");
  return async (image, flags, command = []) => {
    const name = `${cluster.registry.host}/${image}`;
    await run([...program, "pull", "--quiet", "--tls-verify=false", name], options);
    const limits = ["--pids-limit=0", "--ulimit=nofile=4096", "--ulimit=nproc=4096"];
    const id = await podman("run", "--detach", "--network=bench", ...limits, ...flags, name, ...command);
    return await podman("inspect", "--format={{.State.Pid}}", id);
  };
}
