// Each hook in `pre_start` is a container of its own that runs to completion before its service starts. That is exactly a job on which the service depends.
import { crc32 } from "@keelson/types";
import type { Node } from "../node.ts";
import type { Project } from "../read/project.ts";

/** The keys that a hook shares with its service. */
const INHERITED = ["volumes", "volumes_from", "secrets", "configs", "network_mode"];
/** A change of these keys does not make Compose create the containers again. */
const UNHASHED = ["deploy", "scale", "depends_on", "profiles", "x-fleet"];

/** Returns the keys of the jobs for the hooks of a service. */
export const nameJobs = (key: string, service: Node): string[] =>
  (service.peek("pre_start")?.items ?? []).map((_, i) => `${key}-pre-start-${i + 1}`);

/** Returns the keys of all services of a file, whatever their profiles, and those of the jobs for their hooks. */
export function listServiceKeys({ root }: Project): string[] {
  return [...(root.peek("services")?.fields ?? [])].flatMap(([key, service]) => [key, ...nameJobs(key, service)]);
}

/** Returns a project that has a job for each hook in `pre_start`. */
export function addPreStartJobs(project: Project): Project {
  const services = new Map(project.services);
  for (const [key, service] of project.services) {
    const hooks = project.leftOut.has(key) ? [] : (service.get("pre_start")?.items ?? []);
    const names = nameJobs(key, service);
    const own = [...(service.peek("depends_on")?.fields ?? [])].filter(([name]) => !names.includes(name));
    const waitFor = (name: string | undefined) => {
      const done = service.withFields({ condition: "service_completed_successfully" });
      return service.with(new Map(name === undefined ? own : [...own, [name, done]]), "depends_on");
    };
    for (const [i, hook] of hooks.entries()) {
      const name = names[i] ?? "";
      if (project.services.has(name)) hook.refuse(`needs the name ${name} for its job: rename that service`);
      else services.set(name, defineJob(service, hook, name, waitFor(names[i - 1])));
    }
    if (hooks.length > 0) service.fields.set("depends_on", waitFor(names.at(-1)));
  }
  return { ...project, services };
}

function defineJob(service: Node, hook: Node, name: string, dependencies: Node): Node {
  if (hook.get("per_replica")?.isTrue) hook.refuse("cannot have per_replica: a hook runs once for all replicas");
  const mounts = service.peek("volumes")?.items ?? [];
  if (mounts.some((mount) => mount.peek("type")?.text === "volume" && mount.peek("source") === undefined))
    hook.refuse("cannot reach an anonymous volume of its service: give the volume a name");
  const pick = (read: (key: string) => Node | undefined, keys: readonly string[]) =>
    Object.fromEntries(keys.map((key) => [key, read(key)]));
  const image = hook.get("image");
  const variables = [service.peek("environment"), hook.get("environment")].flatMap((node) => [...(node?.fields ?? [])]);
  const networks = service.peek("networks");
  const fields = hook.withFields({
    ...pick(
      (key) => service.peek(key),
      image === undefined ? [...INHERITED, "image", "build", "pull_policy"] : INHERITED,
    ),
    ...pick((key) => hook.get(key), ["command", "user", "working_dir", "privileged"]),
    ...(image === undefined ? {} : { image }),
    // Without the aliases and addresses, which belong to the service.
    networks: networks?.with(new Map(networks.fields.keys().map((key) => [key, networks.with(null)]))),
    // With this variable, every change of the service gives the job a new revision, which runs again.
    environment: hook.with(new Map([...variables, ["FLEET_SERVICE_HASH", hook.with(hashService(service))]])),
    deploy: hook.withFields({ mode: "replicated-job", placement: service.peek("deploy")?.peek("placement") }),
    depends_on: dependencies,
  });
  return fields.with(fields.value, name);
}

function hashService(service: Node): string {
  const text = JSON.stringify([...service.fields].filter(([key]) => !UNHASHED.includes(key)));
  return crc32(0, new TextEncoder().encode(text)).toString(16);
}
