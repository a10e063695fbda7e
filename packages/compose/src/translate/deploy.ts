import { parseSize, quoteWord } from "@keelson/unit";
import type { Node } from "../node.ts";
import { GUARD_KEYS } from "./ingress/guard.ts";
import { hasGap } from "./ingress/labels.ts";
import { literal, nameOf, type Output } from "./output.ts";
import { translateRestart } from "./restart.ts";

/** Ids of the cluster's machines, by name. */
export type Machines = ReadonlyMap<string, string>;

/** Reports whether an item of `BasicAuth` or `AllowIP` has nothing but quotes, a host, or a user without a hash. */
const lacksValue = ({ text }: Node): boolean => /^[\s"']*(?:[^\s:]*[a-z][^\s:]*:?)?[\s"']*$/i.test(text);

/** In a unit file, an empty value also discards the values before it. */
const hasEmptyItem = ({ items }: Node): boolean =>
  items.length === 0 || items.some((item) => hasGap(item) || lacksValue(item));

/** Translates `x-fleet`, which has keys of [X-Fleet], and `depends_on`, and decides whether the service is a job. */
export function translateLifecycle(out: Output): void {
  const { service, project } = out;
  out.add("X-Fleet", "Project", project.name, service);
  for (const [key, node] of service.get("x-fleet")?.fields ?? []) {
    if (!/^\w+$/.test(key) || key === "Project")
      node.refuse("is not a key of x-fleet; for the project use name: or -p");
    else if (GUARD_KEYS.some((one) => one === key) && hasEmptyItem(node))
      node.refuse("is empty or incomplete: is a variable not set? To make the service public, remove the key");
    else if (key === "TimeoutStartSec") out.add("Service", key, node.text, node);
    else if (key === "BackupCommand" || key === "RestoreCheck") out.add("X-Fleet", key, formatCommand(node), node);
    else for (const item of node.items) out.add("X-Fleet", key, item.text, item);
  }
  for (const [name, node] of service.get("depends_on")?.fields ?? []) {
    const [condition, isRequired] = [node.get("condition"), node.get("required")?.isTrue ?? true];
    node.ignore("restart", "the name of a service outlasts its deploys");
    if (!/^service_(?:started|healthy|completed_successfully)$/.test(condition?.text ?? ""))
      condition?.refuse("must be service_started, service_healthy or service_completed_successfully");
    if (project.leftOut.has(name)) continue;
    if (condition?.text === "service_started") out.afterStart.push(nameOf(name));
    if (project.services.has(name)) out.add("Unit", "After", `${nameOf(name)}.service`, node);
    else if (isRequired)
      project.report.refuse(node.origin, `depends_on names ${name}, which is not defined or needs --profile`);
  }
  out.policy = translateRestart(out, isJob(out));
}

/** Turns a command, which is a string or a list of words, into one line of a unit file. */
function formatCommand(node: Node): string {
  const { items } = node;
  if (items.some(({ origin }) => origin.hasVariables))
    node.warn(
      "is stored unencrypted, including the values of its variables; to read a password from the environment of the container, write sh -c '... $$NAME'",
    );
  if (Array.isArray(node.value)) return items.map(({ text }) => quoteWord(literal(text))).join(" ");
  return literal(items[0]?.text.trim() ?? "");
}

function isJob(out: Output): boolean {
  const { service, project } = out;
  const isAwaited = project.services
    .values()
    .some(
      (other) =>
        other.peek("depends_on")?.peek(service.origin.key)?.peek("condition")?.text ===
        "service_completed_successfully",
    );
  return isAwaited || service.get("deploy", "mode")?.text === "replicated-job" || out.last("Schedule") !== undefined;
}

/** Translates Swarm's `deploy`, and the keys of a service with the same meaning. */
export function translateDeploy(out: Output, machines: Machines): void {
  const { service } = out;
  const deploy = service.get("deploy") ?? service.with(null);
  const set = (key: string, node: Node | undefined, value = node?.text) => {
    if (node !== undefined && value && out.last(key) === undefined) out.add("X-Fleet", key, value, node);
  };
  const [mode, update, endpoint] = ["mode", "update_config", "endpoint_mode"].map((key) => deploy.get(key));
  if (mode?.text === "global") set("Global", mode, "true");
  else if (!/^replicated(?:-job)?$/.test(mode?.text ?? ""))
    mode?.refuse("must be replicated, replicated-job or global");
  for (const node of [deploy.get("replicas"), service.get("scale")]) set("Replicas", node);
  const order = update?.get("order");
  if (!/^(?:start|stop)-first$/.test(order?.text ?? "")) order?.refuse("must be start-first or stop-first");
  set("Surge", order, String(order?.text === "start-first"));
  update?.get("parallelism")?.warn("has no effect: set Parallelism in x-fleet instead");
  update?.get("monitor")?.warn("has no effect: set MinReadySec in x-fleet instead");
  update?.ignore("delay", "the next replicas are replaced as soon as the others are ready");
  update?.ignore("max_failure_ratio", "the cluster decides by itself when a deploy has failed");
  if (update?.get("failure_action")?.text !== "rollback")
    update?.ignore("failure_action", "a failed deploy is reverted, unless it has --no-revert");
  if (endpoint?.text !== "vip") endpoint?.warn(`has no effect: single replicas have names such as 1.${out.name}`);
  deploy.ignore("rollback_config", "a revert goes like a deploy");
  deploy.get("labels");
  const placement = deploy.get("placement");
  for (const constraint of placement?.get("constraints")?.items ?? []) translateConstraint(out, constraint, machines);
  for (const [i, spread] of (placement?.get("preferences")?.items ?? []).map((item) => item.get("spread")).entries()) {
    const key = /^(?:node|engine)\.labels\.(.+)/.exec(spread?.text ?? "")?.[1];
    if (i === 0 && key !== undefined) set("Spread", spread, key);
    else spread?.warn("has no effect: replicas are spread over one label, and then over machines");
  }
  const perNode = placement?.get("max_replicas_per_node");
  if (perNode?.text === "1" && out.last("MachineID") === undefined && mode?.text !== "global")
    set("Conflicts", perNode, "%p@*");
  else perNode?.warn("has no effect: replicas are spread evenly over the machines that fit");
  translateResources(out, deploy.get("resources"));
}

function translateConstraint(out: Output, node: Node, machines: Machines): void {
  const [, subject = "", operator, value = ""] = /^([\w.-]+)\s*([=!]=)\s*(.+)$/.exec(node.text.trim()) ?? [];
  const label = /^(?:node|engine)\.labels\.(.+)/.exec(subject)?.[1];
  const id = subject === "node.id" ? value : machines.get(value);
  const remedy = "give machines metadata, and write node.labels.KEY == VALUE";
  if (/^node\.(?:role|platform\.\w+)$/.test(subject))
    node.warn(`has no effect with ${subject}: a volume pins its service by itself; otherwise ${remedy}`);
  else if (operator !== "==" || (label === undefined && !/^node\.(?:id|hostname)$/.test(subject)))
    node.refuse(`cannot have ${node.text}: ${remedy}`);
  else if (label !== undefined) out.add("X-Fleet", "MachineMetadata", `${label}=${value}`, node);
  else if (id === undefined)
    node.refuse(`names ${value}, which is no machine of the cluster (see: fleetctl list-machines)`);
  else out.add("X-Fleet", "MachineID", id, node);
}

function translateResources(out: Output, resources: Node | undefined): void {
  const { service } = out;
  // 0 means no limit.
  const first = (...nodes: (Node | undefined)[]) => nodes.find((node) => node !== undefined && Number(node.text) !== 0);
  const bytes = (node: Node | undefined) =>
    node && String(parseSize(node.text) ?? node.refuse("must be a size such as 512M") ?? "");
  const limit = first(resources?.get("limits", "memory"), service.get("mem_limit"));
  const [quota, period] = [first(service.get("cpu_quota")), service.get("cpu_period")];
  out.text("Memory", limit, bytes(limit));
  out.flag("cpus", quota, String(Number(quota?.text) / Number(period?.text ?? 100_000)));
  out.flag("cpus", first(resources?.get("limits", "cpus"), service.get("cpus")));
  out.text("PidsLimit", first(resources?.get("limits", "pids"), service.get("pids_limit")));
  const [memory, cpus] = ["memory", "cpus"].map((key) => first(resources?.get("reservations", key)));
  const soft = first(memory, service.get("mem_reservation"));
  out.flag("memory-reservation", soft, bytes(soft));
  for (const key of ["devices", "generic_resources"])
    resources
      ?.get("reservations", key)
      ?.refuse("cannot be reserved: name the files in the devices of the service, and choose machines by a label");
  // As in Swarm, a limit alone reserves nothing.
  const from = memory ?? cpus ?? limit;
  if (from !== undefined && out.last("Reserve") === undefined)
    out.add("X-Fleet", "Reserve", `memory=${bytes(memory) || 0} cpu=${cpus?.text ?? 0}`, from);
}
