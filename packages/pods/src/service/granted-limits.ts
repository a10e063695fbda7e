// crun does not start a container whose resource limit the kernel refuses. That happens above fs.nr_open, and above the machine's own limits
// if the machine is itself a container. Files usually ask for far more than they need, so the container gets the machine's limit instead.
import { run } from "@keelson/host/command";
import type { AppRequest, PodRequest } from "../core/request.ts";
import { UNLIMITED } from "../core/rlimits.ts";

type Limit = AppRequest["rlimits"][number];

/** Lowers the resource limits of a request that this machine cannot grant, and warns about each. */
export async function withGrantedLimits(request: PodRequest, warn: (message: string) => void): Promise<PodRequest> {
  const apps = request.apps.map(async (app) => ({
    ...app,
    rlimits: await Promise.all(app.rlimits.map((limit) => grant(limit, warn))),
  }));
  return { ...request, apps: await Promise.all(apps) };
}

async function grant(limit: Limit, warn: (message: string) => void): Promise<Limit> {
  const name = limit.type.replace("RLIMIT_", "").toLowerCase();
  const { stdout } = await run(["prlimit", "--noheadings", "--output=HARD", `--${name}`]);
  const own = stdout.trim() === "unlimited" ? UNLIMITED : Number(stdout);
  if (limit.hard <= own) return limit;
  // Only an attempt is reliable: in a user namespace, root has CAP_SYS_RESOURCE but still cannot raise a limit.
  const wanted = limit.hard === UNLIMITED ? "unlimited" : limit.hard;
  if ((await run(["prlimit", `--${name}=:${wanted}`, "true"], { check: false })).exitCode === 0) return limit;
  warn(`this machine does not allow the ulimit ${name}=${wanted}, so the container gets ${own}`);
  return { ...limit, soft: Math.min(limit.soft, own), hard: own };
}
