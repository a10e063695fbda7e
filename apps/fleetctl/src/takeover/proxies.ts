// The ingress replaces a proxy that is left out, and takes its settings from the files here. So those files must be the
// ones that the proxy has, and the ingress must be able to serve all of its sites.
import { findDockerTools } from "@keelson/compose";
import type { Findings } from "./findings.ts";
import type { DockerContainer } from "./inventory.ts";
import { listSuccessions } from "./matching.ts";
import { listReadFiles } from "./read-files.ts";
import { checkSame, isOfSystem } from "./same-files.ts";
import type { Comparison, Situation } from "./situation.ts";

const FIND_AUTHORITY = `find -H "$1" '(' -name ca.crt -o -name '*.ca.crt' ')' -print -quit 2>/dev/null || :`;

/** Returns the containers that the cluster leaves out, and that take connections. */
function listProxies({ project, docker }: Comparison): DockerContainer[] {
  const keys = findDockerTools(project);
  const tools = docker.containers.filter(({ service, isOneOff }) => keys.has(service) && !isOneOff);
  return tools.filter(({ ports, usesHostNetwork }) => ports.length > 0 || usesHostNetwork);
}

/** Returns the containers whose settings the cluster takes from the files. */
export function listTranslated(comparison: Comparison): DockerContainer[] {
  const successors = listSuccessions(comparison.replicas, comparison.docker.containers);
  return [...new Set([...successors.map(({ container }) => container), ...listProxies(comparison)])];
}

export async function checkProxies(situation: Situation, findings: Findings): Promise<void> {
  checkWarnings(situation, findings);
  await checkProxyFiles(situation, findings);
  for (const proxy of listProxies(situation)) {
    await checkAuthority(situation, proxy, findings);
    checkHttps(situation, proxy, findings);
    checkOtherSites(situation, proxy, findings);
  }
}

/** An ordinary deploy only warns if it drops a route, or cannot see a restriction. */
function checkWarnings({ project, forgetData }: Situation, findings: Findings): void {
  const consent = `${project.name}:routes`;
  const { risks, losses } = project.report;
  for (const warning of forgetData.includes(consent) ? [] : [...risks, ...losses])
    findings.refuse(`${warning}. To take the project over as it is, add --forget-data ${consent}`);
}

/** Refuses in both directions if a proxy has other files than those here. They may contain a revoked password. */
export async function checkProxyFiles(comparison: Comparison, findings: Findings): Promise<void> {
  for (const { name, service, mounts } of listProxies(comparison)) {
    const ours = listReadFiles(comparison.project, service, { includesWritable: true });
    for (const { source, target, isVolume } of mounts) {
      if (source === undefined || isVolume || isOfSystem(source) || isOfSystem(target)) continue;
      const path = ours.get(target);
      if (path !== undefined) await checkSame(comparison, source, path, findings);
      else
        findings.refuse(`${name} mounts ${source}, but the file does not. Add that mount, or recreate the container`);
    }
  }
}

/** The translation cannot look into a volume. */
async function checkAuthority({ site }: Situation, { name, mounts }: DockerContainer, findings: Findings) {
  const source = mounts.find(({ target, isVolume }) => isVolume && target === "/etc/nginx/certs")?.source;
  if (source !== undefined && (await site.docker.run(FIND_AUTHORITY, [source])) !== "")
    findings.refuse(
      `${name} has a CA for client certificates in ${source}, which the ingress does not check. Write BasicAuth or AllowIP in the x-fleet of each service that needs it, and remove that CA`,
    );
}

function checkHttps({ hasCertificates, forgetData }: Situation, proxy: DockerContainer, findings: Findings): void {
  const consent = `${proxy.service}:https`;
  const mayServeHttps = proxy.usesHostNetwork || proxy.ports.some(({ port }) => port === 443);
  if (mayServeHttps && hasCertificates !== true && !forgetData.includes(consent))
    findings.refuse(
      `${proxy.name} may serve HTTPS, but the ingress has no certificates. Turn on ACME first (see: fleetctl ingress --help). If plain HTTP is enough, add --forget-data ${consent}`,
    );
}

/** A proxy in the server's network, or on the default bridge, reaches containers with which it shares no named network. */
function checkOtherSites({ docker, forgetData }: Situation, proxy: DockerContainer, findings: Findings): void {
  if (!proxy.usesHostNetwork && !proxy.attachments.some(({ name }) => name === "bridge")) return;
  for (const { name } of docker.others.filter((other) => other.isRunning && wantsRequests(other)))
    if (!forgetData.includes(`${name}:routes`))
      findings.refuse(
        `${proxy.name} may also serve ${name}, which would stay with Docker and get no more requests. Add it to this project, or stop it. If it does not need the proxy, add --forget-data ${name}:routes`,
      );
}

function wantsRequests({ process: { Labels, Env } }: DockerContainer): boolean {
  const hasLabels = Object.keys(Labels ?? {}).some((label) => label.startsWith("traefik."));
  const hasHost = (Env ?? []).some((variable) => variable.startsWith("VIRTUAL_HOST"));
  return hasHost || (hasLabels && Labels?.["traefik.enable"] !== "false");
}
