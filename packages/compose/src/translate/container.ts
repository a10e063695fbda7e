import { quoteWord } from "@keelson/unit";
import type { Node } from "../node.ts";
import { translateImage } from "./build.ts";
import { translateHooks } from "./hooks.ts";
import type { Output } from "./output.ts";
import { literal } from "./output.ts";

/** Keys whose text, or each of whose items, is the value of a key of [Container]. */
const KEYS = {
  user: "User",
  working_dir: "WorkingDir",

  stop_signal: "StopSignal",
  shm_size: "ShmSize",
  cap_add: "AddCapability",
  cap_drop: "DropCapability",
  group_add: "GroupAdd",
  tmpfs: "Tmpfs",
  dns_opt: "DNSOption",
  userns_mode: "UserNS",
};
/** The same for flags of `PodmanArgs=`. */
const FLAGS = {
  device_cgroup_rules: "device-cgroup-rule",
  cgroup: "cgroupns",
  cpu_shares: "cpu-shares",
  cpuset: "cpuset-cpus",
  memswap_limit: "memory-swap",
  oom_score_adj: "oom-score-adj",
};
const IGNORED = {
  annotations: "no program reads them here",
  attach: "a deploy prints no logs (see: fleetctl journal)",
  "develop pull_refresh_after": "a new version is a deploy",
  platform: "each machine pulls the image for its own CPU",
  "domainname mac_address": "the network of the project sets it",
  "cgroup_parent mem_swappiness oom_kill_disable blkio_config storage_opt cpu_count cpu_percent cpu_rt_runtime cpu_rt_period isolation":
    "systemd manages the control group",
};
const REFUSED = {
  gpus: "name the files of the GPU in devices",
  "uts credential_spec provider models use_api_socket": "remove it",
};

/** Translates the keys that describe the container itself. */
export function translateContainer(out: Output): void {
  const { service } = out;
  const [pull, runtime, grace] = ["pull_policy", "runtime", "stop_grace_period"].map((key) => service.get(key));
  translateImage(out);
  for (const [name, key] of Object.entries(KEYS))
    for (const item of service.get(name)?.items ?? []) out.text(key, item);
  for (const item of service.get("security_opt")?.items ?? []) {
    // A deploy sends the file that this key names.
    const profile = /^seccomp[=:](?!unconfined$)([^/].*)/.exec(item.text)?.[1];
    if (profile === undefined) out.flag("security-opt", item);
    else out.text("SeccompProfile", item, profile);
  }
  for (const [name, flag] of Object.entries(FLAGS))
    for (const item of service.get(name)?.items ?? []) out.flag(flag, item);
  for (const [names, reason] of Object.entries(IGNORED)) service.ignore(names, reason);
  for (const [names, remedy] of Object.entries(REFUSED))
    for (const name of names.split(" ")) service.get(name)?.refuse(`is not supported: ${remedy}`);
  for (const name of ["init", "read_only", "privileged"])
    if (service.get(name)?.isTrue === true) out.flag(name.replace("_", "-"), service.get(name), "true");
  for (const name of ["pid", "ipc"]) {
    if (service.get(name)?.text.includes(":") === true)
      service.get(name)?.refuse("cannot be that of another container, which may be on another machine: remove it");
    else out.flag(name, service.get(name));
  }
  if (pull?.text === "never") out.text("Pull", pull);
  else if (pull?.text === "missing" || pull?.text === "if_not_present") out.text("Pull", pull, "missing");
  else if (pull?.text !== "always" && pull?.text !== "build")
    pull?.warn("has no effect: each deploy asks the registry, unless it has --no-resolve-image");
  out.isAlwaysPulled = /^(?:always|refresh|daily|weekly|every_\w+)$/.test(pull?.text ?? "missing");
  if (!/^(?:|runc|crun)$/.test(runtime?.text ?? ""))
    runtime?.refuse("is not supported: remove it, and name the files of a GPU in devices");
  out.text("StopTimeout", grace, grace && String(Math.ceil(grace.durationMs / 1_000)));
  for (const [name, node] of service.get("sysctls")?.fields ?? []) out.words("Sysctl", node, [`${name}=${node.text}`]);
  for (const [name, node] of service.get("ulimits")?.fields ?? [])
    out.text("Ulimit", node, `${name}=${joined(node, "soft", "hard")}`);
  for (const node of service.get("devices")?.items ?? [])
    out.words("AddDevice", node, [joined(node, "source", "target", "permissions")]);
  const hostname = service.get("hostname");
  // The templates of Swarm that systemd has specifiers for.
  const specifiers: Readonly<Record<string, string>> = {
    "Node.Hostname": "%H",
    "Node.ID": "%m",
    "Task.Slot": "%i",
    "Service.Name": "%p",
  };
  if (hostname?.text)
    out.add(
      "Container",
      "HostName",
      literal(hostname.text).replaceAll(/\{\{ *\.(\w+\.\w+) *\}\}/g, (text, name: string) => specifiers[name] ?? text),
      hostname,
    );
  translateCommand(out);
  translateStreams(out);
  translateHooks(out);
  translateHealth(out);
  checkLabelFile(service);
}

function translateStreams(out: Output): void {
  const { service } = out;
  const [hasTerminal, isOpen] = ["tty", "stdin_open"].map((key) => service.get(key)?.isTrue);
  if (out.last("Type") === "oneshot") service.ignore("tty stdin_open", "a job has no terminal and no input");
  else if (hasTerminal || isOpen) out.input = hasTerminal ? "terminal" : "open";
  const driver = service.peek("logging")?.peek("driver");
  // The output may be too sensitive for a log.
  if (driver?.text === "none") out.text("LogDriver", service.get("logging"), "none");
  else service.ignore("logging", "the output goes to the journal (see: fleetctl journal)");
}

/** The file might restrict a route that the other labels publish. */
function checkLabelFile(service: Node): void {
  const labels = [service, service.peek("deploy")].flatMap((node) => [...(node?.peek("labels")?.fields.keys() ?? [])]);
  if (labels.some((label) => /^traefik\./i.test(label)))
    service.get("label_file")?.refuse("is not read, and may restrict a route of Traefik: move its labels into labels");
  else service.ignore("label_file", "only labels in the Compose file itself are translated");
}

/** Returns the short syntax of a value that may have a long one. */
const joined = (node: Node, ...keys: string[]): string =>
  node.value instanceof Map ? keys.flatMap((key) => node.get(key)?.text ?? []).join(":") : node.text;

function translateCommand(out: Output): void {
  const [entrypoint, command] = [out.service.get("entrypoint"), out.service.get("command")];
  const words = [entrypoint, command].flatMap((node) => node?.items ?? []);
  if (entrypoint !== undefined) {
    if (words[0]?.text === "") words.shift();
    out.entrypointWords = Math.max(0, words.length - (command?.items.length ?? 0));
    if (words.length === 0) entrypoint.refuse("is empty, so command must name the program");
    else out.text("Entrypoint", entrypoint, JSON.stringify([words.shift()?.text]));
  } else if (words.length === 0) command?.warn("has no effect, since it is empty: the command of the image runs");
  if (words.length > 0)
    out.add(
      "Container",
      "Exec",
      words.map((word) => quoteWord(out.conceal(word))).join(" "),
      command ?? entrypoint ?? out.service,
    );
}

function translateHealth(out: Output): void {
  const check = out.service.get("healthcheck");
  if (check === undefined) return;
  const [test, retries, interval, timeout, period] = ["test", "retries", "interval", "timeout", "start_period"].map(
    (key) => check.get(key),
  );
  const early = check.get("start_interval");
  const words =
    typeof test?.value === "string" ? ["CMD-SHELL", test.text] : (test?.items.map(({ text }) => text) ?? []);
  if (check.get("disable")?.isTrue === true || words[0] === "NONE") return out.text("HealthCmd", check, "none");
  if (out.last("Type") === "oneshot") return check.warn("has no effect in a job");
  for (const [key, node] of Object.entries({
    HealthInterval: interval,
    HealthTimeout: timeout,
    HealthStartupTimeout: test && timeout,
    HealthStartPeriod: period,
  }))
    if (node !== undefined && node.durationMs > 0) out.text(key, node, `${Math.ceil(node.durationMs)}ms`);
  if (retries?.text !== "0") out.text("HealthRetries", retries);
  if (test === undefined || words.length === 0) return early?.warn("has no effect without test");
  if (words[0] !== "CMD" && words[0] !== "CMD-SHELL") return test.refuse("must begin with CMD, CMD-SHELL or NONE");
  const args = typeof test.value === "string" ? [test] : test.items.slice(1);
  const command = `["${[words[0], ...args.map((arg) => out.conceal(arg, JSON.stringify(arg.text).slice(1, -1)))].join('","')}"]`;
  out.add("Container", "HealthCmd", command, test);
  // Others reach the service only after the first success, which must not take a whole interval.
  out.add("Container", "HealthStartupCmd", command, test);
  out.text(
    "HealthStartupInterval",
    early ?? test,
    `${Math.ceil(early?.durationMs || Math.min(3_000, interval?.durationMs || 3_000))}ms`,
  );
  // With Notify=, systemd would run post_start only after the check has passed, which may need it.
  if (!out.hooks.has("post_start")) out.text("Notify", test, "healthy");
  // Until Docker would call the container unhealthy, and five minutes for the pull.
  const checksMs = (period?.durationMs ?? 0) + (interval?.durationMs ?? 30_000) * (Number(retries?.text) || 3);
  if (out.last("TimeoutStartSec") === undefined)
    out.add("Service", "TimeoutStartSec", String(300 + Math.ceil(checksMs / 1_000)), check);
}
