import type { ContainerPlan } from "./container.ts";
import { containerSettings, SHARING_MOUNTS } from "./container-settings.ts";
import type { PodPlan } from "./plan.ts";
import { podContainer } from "./pod-container.ts";
import { script } from "./start-files.ts";
import { netServiceName, serviceName, sliceName, type UnitSetting } from "./unit-names.ts";

/** A transient service, started with `systemd-run`. It leaves no unit file. */
export interface UnitPlan {
  readonly name: string;
  readonly description: string;
  readonly settings: readonly UnitSetting[];
  readonly argv: readonly [string, ...string[]];
}

/** The pod's units in the order in which they start. */
export interface PodUnits {
  readonly slice: string;
  /** Service that owns the network of a pod with several apps. */
  readonly net?: UnitPlan;
  /** Service of each app, in the order of the plan. */
  readonly apps: readonly UnitPlan[];
}

/** Derives a pod's units from its plan. `podDirectory` is the path of the pod's directory while it runs. */
export function renderUnits(plan: PodPlan, podDirectory: string): PodUnits {
  const slice = sliceName(plan);
  const containers = plan.apps.map((app) => podContainer(plan, app, podDirectory));
  const isShared = plan.network.kind === "cni" && plan.apps.length > 1;
  const net = isShared ? { net: netUnit(plan, podDirectory, slice) } : {};
  return { slice, ...net, apps: containers.map((container) => appUnit(plan, container, podDirectory, slice)) };
}

function netUnit(plan: PodPlan, podDirectory: string, slice: string): UnitPlan {
  return {
    name: netServiceName(plan.uuid),
    description: `network of pod ${plan.uuid}`,
    settings: [
      ["Slice", slice],
      ["Type", "oneshot"],
      ["RemainAfterExit", "yes"],
      ["CollectMode", "inactive-or-failed"],
      ["PrivateNetwork", "yes"],
      ["ExecStopPost", `-${script("rt-net")} del ${podDirectory}`],
      ["SyslogIdentifier", "rkt-net"],
      ["TimeoutStartSec", "2min"],
    ],
    argv: [script("rt-net"), "add", podDirectory],
  };
}

function appUnit(plan: PodPlan, container: ContainerPlan, podDirectory: string, slice: string): UnitPlan {
  const { name, image, namespaces } = container;
  const command = [script("rt-exec"), podDirectory, name] as const;
  return {
    name: serviceName(plan.uuid, name),
    description: `${name} of pod ${plan.name ?? plan.uuid} (${image.name})`.replaceAll(/[^ -~]/g, "?"),
    settings: [
      ["Slice", slice],
      ...containerSettings(container),
      ...(namespaces.network === "service"
        ? [["ExecStartPre", `${script("rt-net")} add ${podDirectory}`] as const]
        : []),
      ["ExecStop", `-${script("rt-kill")} ${podDirectory} ${name}`],
      ["ExecStopPost", `-${script("rt-stop")} ${podDirectory} ${name}`],
      ["SyslogIdentifier", name],
      ["LogExtraFields", `CONTAINER_NAME=${plan.name ?? name}`],
      ["CollectMode", "inactive-or-failed"],
    ],
    argv: container.propagation === "rshared" ? [...SHARING_MOUNTS, ...command] : command,
  };
}

/** Returns the command line that starts a unit. Without `--no-block`, systemd-run waits until the service is active. */
export function systemdRunArguments(unit: UnitPlan): [string, ...string[]] {
  return [
    "systemd-run",
    "--quiet",
    `--unit=${unit.name}`,
    `--description=${unit.description}`,
    ...unit.settings.map(([key, value]) => `--property=${key}=${value}`),
    "--",
    ...unit.argv,
  ];
}
