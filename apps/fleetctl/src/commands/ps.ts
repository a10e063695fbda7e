import { spacedTable } from "@keelson/cli";
import { plainText, type UnitStateEntity } from "@keelson/fleet/client";
import { nameInProject, type ReplicaEntity, type ServiceEntity } from "@keelson/services/client";
import type { Context } from "../io.ts";
import { describeSchedule, hasLastRunFailed } from "../job-text.ts";
import { hasLocalProject } from "../local-project.ts";
import { listServicesOf, resolveNames } from "../resolve.ts";

/** The states of Docker that a replica can have. */
export const STATES = ["running", "restarting", "created", "exited"] as const;

export interface PsFlags {
  readonly showsAll: boolean;
  /** Default: all states. */
  readonly states: readonly string[] | undefined;
  readonly format: "table" | "json" | "names" | "services";
  readonly isFull: boolean;
}

interface Status {
  readonly state: (typeof STATES)[number];
  readonly status: string;
  /** Set if it has done its work, and so is listed only on request. */
  readonly isDone?: boolean;
}

function describeReplica(replica: ReplicaEntity, unit: UnitStateEntity | undefined): Status {
  const { condition, isCompleted, exit, reason } = replica;
  if (isCompleted) return { state: "exited", status: "completed", isDone: true };
  if (condition === "ready") return { state: "running", status: "ready" };
  if (condition === "unknown") return { state: "running", status: "unknown: its machine has not reported it" };
  const { systemdActiveState: active, systemdSubState: sub = "" } = unit ?? {};
  const explain = (word: string, why: string | undefined) => (why === undefined ? word : `${word}: ${why}`);
  if (sub.startsWith("auto-restart")) return { state: "restarting", status: explain("restarting", exit) };
  if (active === "failed" || active === "inactive")
    return { state: "exited", status: explain("not running", exit ?? reason) };
  return unit === undefined
    ? { state: "created", status: explain("waiting", reason) }
    : { state: "running", status: explain("not ready", reason) };
}

/** Describes a service without replicas. */
function describeIdle({ stopped, job }: ServiceEntity): Status {
  if (stopped !== undefined) return { state: "exited", status: "stopped" };
  if (job === undefined) return { state: "exited", status: "no replicas" };
  if (hasLastRunFailed(job)) return { state: "exited", status: "its last run has failed" };
  const schedule = describeSchedule(job);
  return { state: "exited", status: schedule === undefined ? "completed" : `job: ${schedule}`, isDone: !schedule };
}

interface Row extends Status {
  readonly service: ServiceEntity;
  readonly name: string;
  readonly machine?: string | undefined;
  readonly image: string | undefined;
}

function listRows(service: ServiceEntity, states: ReadonlyMap<string, UnitStateEntity>): Row[] {
  const { name, image, replicas, stopping, history, job } = service;
  const rows = [
    ...replicas.map(
      (replica): Row => ({
        service,
        name: replica.unit,
        machine: replica.machine,
        image: history.find(({ revision }) => revision === replica.revision)?.image,
        ...(job !== undefined && replica.machine !== undefined
          ? { state: "running", status: "running" }
          : describeReplica(replica, states.get(replica.unit))),
      }),
    ),
    ...stopping.map((unit): Row => ({ service, image, name: unit, state: "running", status: "stopping" })),
  ];
  return rows.length > 0 ? rows : [{ service, image, name, ...describeIdle(service) }];
}

/** Runs `fleetctl ps`. Outside a project's directory it lists all services by default. */
export async function ps(context: Context, args: readonly string[], flags: PsFlags): Promise<number> {
  const { io, client, services } = context;
  const isAll = args.length === 0 && !(await hasLocalProject(context));
  const targets = isAll ? [] : await resolveNames(context, args, { kinds: ["project", "service", "replica"] });
  const chosen = isAll ? await services.services() : [...new Set(targets.flatMap(listServicesOf))];
  const states = new Map((await client.states()).map((state) => [state.name, state]));
  const isNamed = (name: string, service: ServiceEntity) =>
    isAll ||
    targets.some((one) => (one.kind === "replica" ? one.name === name : listServicesOf(one).includes(service)));
  // Scripts use the bare names to learn what runs, as they do with Docker.
  const isBare = flags.format === "names" || flags.format === "services";
  const isShown = ({ state, isDone }: Status) =>
    flags.states?.includes(state) ?? (flags.showsAll || (isBare ? state !== "exited" : isDone !== true));
  const rows = chosen
    .flatMap((service) => listRows(service, states))
    .filter((row) => isNamed(row.name, row.service) && isShown(row))
    .map(({ name, service, machine = "", image = "", state, status }) => ({
      Name: name.replace(/\.service$/, ""),
      Image: flags.isFull || flags.format === "json" ? image : image.replace(/@sha256:.*/, ""),
      Project: service.project,
      Service: nameInProject(service.project, service.name),
      Machine: machine,
      State: state,
      Status: plainText(service.isInMaintenance ? `${status} (maintenance page)` : status),
      Ports: state === "exited" ? "" : service.endpoints.join(", "),
    }));
  if (flags.format === "table") {
    const columns = ["Name", "Image", "Service", "Machine", "Status", "Ports"] as const;
    const cells = rows.map((row) => columns.map((column) => row[column] || "-"));
    io.out(spacedTable([columns.map((column) => column.toUpperCase()), ...cells]));
    return 0;
  }
  const lines = rows.map((row) => ({ json: JSON.stringify(row), names: row.Name, services: row.Service }));
  for (const line of new Set(lines.map((one) => one[flags.format as keyof typeof one]))) io.out(`${line}\n`);
  return 0;
}
