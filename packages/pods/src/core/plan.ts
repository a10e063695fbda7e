import * as z from "zod";
import { PlanError } from "../errors.ts";
import { absolute, appPlan, id32, name, strings } from "./app-plan.ts";
import { sharedNamespaces } from "./namespaces.ts";
import { NETWORK_NAME } from "./network-config.ts";
import { timezonePlan } from "./timezone.ts";
import { userNamespace } from "./user-namespace.ts";

/**
 * Version of the format. Other versions are refused. Services keep their pods for years, so a field that is added must be optional: plans of
 * earlier releases stay valid.
 */
export const PLAN_VERSION = 1;

const volume = z.discriminatedUnion("kind", [
  z.strictObject({
    kind: z.literal("host"),
    name,
    source: absolute,
    readOnly: z.boolean(),
    recursive: z.boolean(),
    /** Whether the volume's files have the user IDs that the container sees, instead of those on the machine. */
    isMapped: z.boolean().optional(),
    /** Whether the machine can make the directory read-only together with what is mounted below it. */
    isLockable: z.boolean().optional(),
    /** Whether later mounts pass from the machine to the container, or both ways. */
    propagation: z.enum(["rslave", "rshared"]).optional(),
  }),
  z.strictObject({
    kind: z.literal("empty"),
    name,
    mode: z.int().min(0).max(0o7777),
    uid: id32,
    gid: id32,
    readOnly: z.boolean(),
    /** Whether the volume starts with the content, owner and mode that the image has at its first mount point. */
    isFromImage: z.boolean().optional(),
  }),
  z.strictObject({
    kind: z.literal("tmpfs"),
    name,
    options: z.array(z.string().regex(/^[a-z_]+(=[0-9A-Za-z%]+)?$/)),
    isOwnedByUser: z.boolean(),
    readOnly: z.boolean(),
  }),
]);

const network = z.discriminatedUnion("kind", [
  z.strictObject({ kind: z.literal("host") }),
  z.strictObject({ kind: z.literal("none") }),
  z.strictObject({
    kind: z.literal("cni"),
    networks: z
      .array(
        z.strictObject({
          name: z.string().regex(NETWORK_NAME),
          interface: z.string().regex(/^eth\d$/),
          args: z.array(z.string()),
          cniVersion: z.string(),
          plugins: z.array(z.record(z.string(), z.unknown())).min(1),
        }),
      )
      .min(1),
    ports: z.array(
      z.strictObject({
        containerPort: z.int().min(1).max(65_535),
        protocol: z.enum(["tcp", "udp", "sctp"]),
        hostPort: z.int().min(1).max(65_535),
        hostIp: z.string().optional(),
      }),
    ),
  }),
]);

const uuid = z.string().regex(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/);

const podPlan = z.strictObject({
  version: z.literal(PLAN_VERSION),
  uuid,
  name: z.string().optional(),
  hostname: z.string().min(1).max(64),
  apps: z.array(appPlan).max(32),
  volumes: z.array(volume),
  network,
  /** The pod that owns the network, if the unit joins that of another one. */
  networkOf: uuid.optional(),
  timezone: timezonePlan.optional(),
  dns: z.strictObject({ mode: z.enum(["host", "none", "list"]), resolvConf: z.string() }),
  hosts: z.array(z.strictObject({ ip: z.string(), name: z.string() })),
  /** Whether `hosts` has the entries of the machine's /etc/hosts. */
  hasHostsOfMachine: z.boolean().optional(),
  sysctls: strings,
  users: userNamespace.optional(),
  /** Namespaces of the machine that the apps use. */
  sharedNamespaces: sharedNamespaces.optional(),
});

/** A pod as data. All of its files and units are derived from the plan. */
export type PodPlan = z.infer<typeof podPlan>;
/** A volume of a pod. */
export type VolumePlan = PodPlan["volumes"][number];
/** A pod's network. */
export type NetworkPlan = PodPlan["network"];

/** Maximum length of a plan, in characters. */
export const PLAN_LENGTH_MAX = 16 * 1024 * 1024;

/** Parses a plan. @throws PlanError with the invalid field */
export function parsePlan(text: string): PodPlan {
  if (text.length > PLAN_LENGTH_MAX) throw new PlanError(`the plan is longer than ${PLAN_LENGTH_MAX} characters`);
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (cause) {
    throw new PlanError("the plan is not JSON", {}, { cause });
  }
  return checkPlan(json);
}

/** Checks a plan's schema and the references between its parts. @throws PlanError */
export function checkPlan(json: unknown): PodPlan {
  // Most commands read one plan. Compiling the schema would take longer than that.
  const result = podPlan.safeParse(json, { jitless: true });
  if (!result.success) {
    const [issue] = result.error.issues;
    throw new PlanError(`the plan is not valid: ${issue?.path.join(".") ?? ""}: ${issue?.message ?? "?"}`);
  }
  const plan = result.data;
  const names = plan.apps.map((each) => each.name);
  const twice = names.find((each, i) => names.indexOf(each) !== i);
  if (twice !== undefined) throw new PlanError(`the plan is not valid: two apps are called ${twice}`);
  for (const each of plan.apps) {
    const lost = each.mounts.find((mount) => !plan.volumes.some((candidate) => candidate.name === mount.volume));
    if (lost !== undefined)
      throw new PlanError(`the plan is not valid: app ${each.name} mounts ${lost.volume}, which is no volume`);
  }
  return plan;
}

/** Encodes a plan with a fixed order of keys. */
export function formatPlan(plan: PodPlan): string {
  return `${JSON.stringify(plan, null, 2)}\n`;
}
