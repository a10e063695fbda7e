// Docker starts from its own files, which may be older than what was deployed since. Going back must not restore a
// revoked password. So the files here are compared with the cluster, and Docker's containers and files with the files
// here.
import { posix } from "node:path";
import { nameOf, type Project } from "@keelson/compose";
import { readComposeSpecs, readDefinitions, readProject } from "@keelson/deploy";
import { type Definition, serviceName } from "@keelson/services/definition";
import { formatErrorChain } from "@keelson/types";
import { isBelow, isWithin } from "@keelson/volumes/copy";
import { readOrigin } from "../deploy/origin.ts";
import type { Findings } from "./findings.ts";
import { checkSame, locateHere } from "./same-files.ts";
import type { Comparison, Return } from "./situation.ts";
import type { Copy } from "./transfer.ts";

/** Returns what a deploy of the files would send for some services, but with the images that are deployed. */
async function define({ context, options, project }: Return, targets: readonly string[]): Promise<Definition[]> {
  if (targets.length === 0) return [];
  const { io, env, client, services } = context;
  const host = { ...io, warn: () => {} };
  const deployed = readProject(host, env, { ...options, targets, skipsDockerTools: true });
  const existing = await services.services();
  const origin = await readOrigin(context, deployed, existing, true);
  const features = await client.features();
  const specs = await readComposeSpecs(deployed, () => client.machines(), existing, features, origin);
  const { definitions } = await readDefinitions(host, [], {
    existing,
    composeSpecs: specs.filter(({ stem }) => targets.some((key) => nameOf(key) === nameOf(stem))),
    image: undefined,
    isResolving: false,
    findRunning: async (key, name) => {
      const service = existing.find((one) => one.name === serviceName(project.name, nameOf(key)));
      const image = service?.image ?? name;
      return { image, imageConfig: service?.history.findLast((one) => one.image === image)?.imageConfig };
    },
  });
  return definitions;
}

/** Refuses files that differ from what the cluster runs. Returns their services, or none if they cannot be read. */
export async function checkDeployed(situation: Return, findings: Findings): Promise<Definition[]> {
  const { context, project, docker, services, forgetData } = situation;
  const consent = `${project.name}:settings`;
  const refuse = (problem: string) => {
    if (forgetData.includes(consent)) return;
    findings.refuse(
      `${problem}. Docker would start with these files, so get the ones that were deployed, with the same variables, or deploy these first. To use them anyway, add --forget-data ${consent}`,
    );
  };
  const isDeployed = (key: string) =>
    services.some(({ name, phase }) => name === serviceName(project.name, nameOf(key)) && phase !== "destroying");
  const keys = [...project.services.keys()];
  const absent = keys.filter((key) => !isDeployed(key) && docker.containers.some(({ service }) => service === key));
  const definitions: Definition[] = [];
  try {
    // They are read apart, because services with the same image name would get the same image.
    const deployed = await define(situation, keys.filter(isDeployed));
    definitions.push(...deployed, ...(await define(situation, absent)));
    if (deployed.length === 0) return definitions;
    const planned = await context.services.deploy({ services: deployed, isDryRun: true });
    const changes = planned.changes.filter(({ kind, isSame = kind === "unchanged" }) => !isSame);
    const list = changes.map(({ name, cause }) => `${name} (${cause})`).join(", ");
    if (list !== "") refuse(`a deploy of the files here would change ${list}`);
  } catch (error) {
    context.io.signal.throwIfAborted();
    const reasons = formatErrorChain(error).replaceAll("\n", "; ");
    refuse(`the files here cannot be compared with what is deployed: ${reasons}`);
  }
  return definitions;
}

/** Returns the files from which Compose takes services, variables, secrets and configs. */
function listInputs({ inputs, root }: Project): string[] {
  const defined = ["secrets", "configs"].flatMap((key) => [...(root.peek(key)?.fields.values() ?? [])]);
  const paths = defined.map((item) => item.peek("file")?.filePath).filter((path) => path !== undefined);
  return [...inputs, ...paths].map((path) => posix.resolve(path));
}

/** Refuses if `docker compose up` would read other files than those here, now or after the copies have arrived. */
export async function checkProjectFiles(comparison: Comparison, copies: readonly Copy[], findings: Findings) {
  const { project, docker } = comparison;
  const container = docker.containers.find(({ isOneOff }) => !isOneOff);
  if (container?.directory === undefined) return;
  const { directory, files } = container;
  const composeFiles = files.map((path) => posix.resolve(directory, path));
  for (const file of composeFiles) await checkSame(comparison, file, locateHere(project, container, file), findings);
  const here = posix.resolve(project.directory);
  for (const input of new Set(listInputs(project))) {
    const theirs = isBelow(input, here) ? posix.join(directory, posix.relative(here, input)) : input;
    // No copy replaces the Compose files themselves.
    if (composeFiles.includes(theirs)) continue;
    const copy = copies.findLast(({ to }) => isWithin(theirs, to));
    const ours = copy === undefined ? input : copy.from + theirs.slice(copy.to.length);
    await checkSame(comparison, theirs, ours, findings);
  }
}
