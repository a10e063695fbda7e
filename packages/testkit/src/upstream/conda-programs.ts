import { existsSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { withFileLock } from "../file-lock.ts";
import { runProcess } from "../process-handle.ts";
import { upstreamCache } from "./upstream-package.ts";

/** The directory with the programs of some packages; or why they are not available, which a skipped test prints. */
export type CondaPrograms =
  { readonly ok: true; readonly bin: string } | { readonly ok: false; readonly reason: string };

/** Installs packages of conda-forge that Debian lacks into the cache, under `name`. It needs micromamba, and the network only the first time. */
async function condaPrograms(name: string, packages: readonly string[]): Promise<CondaPrograms> {
  const root = join(dirname(upstreamCache("trixie")), "conda-forge");
  const prefix = join(root, name);
  const complete = join(prefix, ".keelson-complete");
  await mkdir(root, { recursive: true });
  return await withFileLock(join(root, ".lock"), async (): Promise<CondaPrograms> => {
    if (!existsSync(complete)) {
      await rm(prefix, { recursive: true, force: true });
      const words = ["create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", ...packages];
      const result = await runProcess("micromamba", words, { timeoutMs: 900_000 }).catch(() => undefined);
      if (result === undefined) return { ok: false, reason: `${name} comes from conda-forge: install micromamba` };
      if (result.code !== 0)
        return { ok: false, reason: `micromamba failed: ${result.stderr.trim().split("\n").at(-1)}` };
      await writeFile(complete, "");
    }
    return { ok: true, bin: join(prefix, "bin") };
  });
}

/** Returns upstream's kubelet, kubeadm, control plane and kubectl. */
export async function kubernetesPrograms(): Promise<CondaPrograms> {
  const packages = ["server", "node", "client"].map((part) => `kubernetes-${part}=1.34`);
  return await condaPrograms("kubernetes-1.34", packages);
}

/** Returns upstream's CoreDNS. */
export async function corednsProgram(): Promise<CondaPrograms> {
  return await condaPrograms("coredns", ["coredns"]);
}

/** Returns the Go compiler. */
export async function goProgram(): Promise<CondaPrograms> {
  return await condaPrograms("go-1.26", ["go-nocgo=1.26"]);
}

/** Returns PostgreSQL 18. */
export async function postgresPrograms(): Promise<CondaPrograms> {
  return await condaPrograms("postgresql-18", ["postgresql=18"]);
}

/** Returns a program that is alone in the package of its name. */
export async function condaProgram(
  name:
    | "actionlint"
    | "docker-compose"
    | "gitea"
    | "nomad"
    | "ntfy"
    | "prometheus"
    | "rclone"
    | "syft"
    | "traefik"
    | "trivy",
): Promise<CondaPrograms> {
  return await condaPrograms(name, [name]);
}
