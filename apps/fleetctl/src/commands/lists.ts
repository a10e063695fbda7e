import { tabTable } from "@keelson/cli";
import { ApiError, hashOfUnit, type MachineEntity, type UnitEntity, type UnitStateEntity } from "@keelson/fleet/client";
import type { ServiceEntity } from "@keelson/services/client";
import { formatErrorChain } from "@keelson/types";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { hasLastRunFailed } from "../job-text.ts";
import { formatMetadata, machineIdLegend, machineLegend } from "../legend.ts";
import { descriptionOf, isGlobal } from "../names.ts";
import { describePhase } from "../service-text.ts";

/** Flags of the list commands. */
export interface ListFlags {
  readonly full: boolean;
  readonly legend: boolean;
  readonly fields: string;
  readonly output: string;
}

type Field<T> = (item: T, isFull: boolean, machines: readonly MachineEntity[]) => string;
type Fields<T> = Readonly<Record<string, Field<T>>>;

const orDash = (text: string | undefined) => (text === undefined || text === "" ? "-" : text);
const shortHash = (hash: string, isFull: boolean) => orDash(isFull ? hash : hash.slice(0, 7));

export const MACHINE_FIELDS: Fields<MachineEntity> = {
  machine: (machine, isFull) => machineIdLegend(machine.id, isFull),
  ip: (machine) => orDash(machine.primaryIP),
  metadata: (machine) => formatMetadata(machine.metadata),
  name: (machine) => orDash(machine.name),
  cordon: (machine) => formatMetadata(machine.cordon),
};

/** The columns of upstream's fleetctl. */
export const MACHINE_COLUMNS = "machine,ip,metadata";

export const STATE_COLUMNS = "unit,machine,active,sub";

export const STATE_FIELDS: Fields<UnitStateEntity> = {
  unit: (state) => state.name,
  machine: (state, isFull, machines) =>
    state.machineID === "" ? "-" : machineLegend(state.machineID, machines, isFull),
  load: (state) => orDash(state.systemdLoadState),
  active: (state) => orDash(state.systemdActiveState),
  sub: (state) => orDash(state.systemdSubState),
  health: (state) => orDash(state.health),
  hash: (state, isFull) => shortHash(state.hash, isFull),
};

const target: Field<UnitEntity> = (unit, isFull, machines) => {
  if (isGlobal(unit)) return "global";
  return unit.machineID === undefined ? "-" : machineLegend(unit.machineID, machines, isFull);
};

export const UNIT_FIELDS: Fields<UnitEntity> = {
  unit: (unit) => unit.name,
  hash: (unit, isFull) => shortHash(hashOfUnit(unit), isFull),
  dstate: (unit) => orDash(unit.desiredState),
  state: (unit) => (isGlobal(unit) ? "-" : orDash(unit.currentState)),
  target,
  tmachine: target,
  desc: (unit) => orDash(descriptionOf(unit)),
  global: (unit) => String(isGlobal(unit)),
};

export const SERVICE_FIELDS: Fields<ServiceEntity> = {
  service: ({ name }) => name,
  ready: ({ ready, wanted, job }) => (job === undefined ? `${ready}/${wanted}` : "job"),
  revision: ({ revision }) => String(revision),
  state: (service) => {
    const [phase, { job, replicas }] = [describePhase(service), service];
    if (phase !== "deployed") return phase;
    return hasLastRunFailed(job) ? "run-failed" : replicas.some(({ isCompleted }) => isCompleted) ? "completed" : phase;
  },
  endpoints: ({ endpoints }) => orDash(endpoints.join(",")),
  image: ({ image }, isFull) => orDash(isFull ? image : image?.split("@")[0]),
  address: ({ address }) => address,
};

/** `fleetctl list-machines`: people also get the names and cordons of the machines. Scripts, which ask for columns or no legend, get upstream's table. */
export async function listMachines({ io, client }: Context, flags: ListFlags): Promise<number> {
  const columns = columnsOf(flags, MACHINE_FIELDS);
  try {
    const machines = await client.machines();
    const isNamed = machines.some(({ name = "" }) => name !== "");
    if (flags.legend && flags.fields === MACHINE_COLUMNS && isNamed) columns.push("name");
    if (flags.legend && flags.fields === MACHINE_COLUMNS && machines.some(({ cordon }) => cordon !== undefined)) {
      columns.push("cordon");
    }
    print(io, machines, columns, MACHINE_FIELDS, flags, machines);
    return 0;
  } catch (error) {
    io.err(`Error retrieving list of active machines from fleet API (${formatErrorChain(error)})`);
    if (error instanceof ApiError && error.status === 0) return 1;
    io.err("Possible issues:");
    io.err("  etcd is unhealthy and/or lost quorum");
    io.err("  connection cannot be established to any etcd servers");
    return 1;
  }
}

/** `fleetctl list-units`: one line for each unit and machine that has it. People also get the health of units that have checks. */
export async function listUnits(context: Context, flags: ListFlags): Promise<number> {
  const isForPeople = flags.legend && flags.fields === STATE_COLUMNS;
  const more = (states: readonly UnitStateEntity[]) =>
    isForPeople && states.some(({ health }) => health !== undefined) ? ["health"] : [];
  return await list(context, flags, STATE_FIELDS, () => context.client.states(), more);
}

/** Runs `fleetctl list-unit-files`. */
export async function listUnitFiles(context: Context, flags: ListFlags): Promise<number> {
  if (flags.fields.split(",").includes("tmachine")) {
    context.io.err('WARNING: The "tmachine" field is deprecated. Use "target" instead');
  }
  return await list(context, flags, UNIT_FIELDS, () => context.client.units());
}

/** Prints a list with the flags of the list commands. `more` returns further columns. */
export async function list<T>(
  { io, client }: Context,
  flags: ListFlags,
  fields: Fields<T>,
  fetch: () => Promise<T[]>,
  more: (items: readonly T[]) => string[] = () => [],
): Promise<number> {
  const columns = columnsOf(flags, fields);
  try {
    const [items, machines] = await Promise.all([fetch(), client.machines().catch(ifUnanswered([]))]);
    print(io, items, [...columns, ...more(items)], fields, flags, machines);
    return 0;
  } catch (error) {
    throw new CommandError(`Error retrieving list of units from repository: ${formatErrorChain(error)}`);
  }
}

function columnsOf<T>(flags: ListFlags, fields: Fields<T>): string[] {
  if (flags.output !== "text" && flags.output !== "json") {
    throw new CommandError(`unknown output ${JSON.stringify(flags.output)}: text or json`);
  }
  if (flags.fields === "") throw new CommandError("Must define output format");
  const columns = flags.fields.split(",");
  const bad = columns.find((column) => !Object.hasOwn(fields, column));
  if (bad !== undefined) throw new CommandError(`Invalid key in output format: ${JSON.stringify(bad)}`);
  return columns;
}

function print<T>(
  io: Context["io"],
  items: readonly T[],
  columns: readonly string[],
  fields: Fields<T>,
  flags: ListFlags,
  machines: readonly MachineEntity[],
): void {
  if (flags.output === "json") {
    io.out(`${JSON.stringify(items, null, 2)}\n`);
    return;
  }
  const rows = items.map((item) => columns.map((column) => fields[column]?.(item, flags.full, machines) ?? "-"));
  io.out(tabTable(flags.legend ? [columns.map((column) => column.toUpperCase()), ...rows] : rows));
}
