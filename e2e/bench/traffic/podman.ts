import { run } from "@keelson/host/command";
import { tempDir, upstreamPackage } from "@keelson/testkit";
import type { ServiceSite } from "../../harness/service-site.ts";
import { inNetworkOf } from "./machines.ts";

/** Starts a container from an image of the test registry. */
export type StartContainer = (
  image: string,
  flags: readonly string[],
  command?: readonly string[],
) => Promise<{ readonly pid: string; readonly address: string }>;

/** Runs Podman with its default bridge in the network namespace of a machine that is switched off. It uses runc, because crun refuses hybrid control groups. */
export async function openPodman(
  parts: AsyncDisposableStack,
  cluster: ServiceSite,
  machine: string,
): Promise<StartContainer> {
  const runc = await upstreamPackage("runc", "bookworm");
  if (!runc.ok) throw new Error(runc.reason);
  const work = parts.use(await tempDir("podman"));
  const program = [
    "podman",
    `--root=${work.join("root")}`,
    `--runroot=${work.join("run")}`,
    `--runtime=${runc.binary("runc")}`,
    "--storage-driver=vfs",
    "--cgroup-manager=cgroupfs",
  ] as const;
  const options = { timeoutMs: 300_000 };
  const podman = async (...args: string[]) =>
    (await run([...inNetworkOf(cluster, machine), ...program, ...args], options)).stdout.trim();
  parts.defer(async () => {
    await podman("rm", "--all", "--force", "--volumes", "--time=0");
  });
  return async (image, flags, command = []) => {
    const name = `${cluster.registry.host}/${image}`;
    await run([...program, "pull", "--quiet", "--tls-verify=false", name], options);
    const limits = ["--pids-limit=0", "--ulimit=nofile=4096", "--ulimit=nproc=4096"];
    const id = await podman("run", "--detach", ...limits, ...flags, name, ...command);
    const found = await podman("inspect", "--format={{.State.Pid}} {{.NetworkSettings.IPAddress}}", id);
    const [pid = "", address = ""] = found.split(" ");
    return { pid, address };
  };
}
