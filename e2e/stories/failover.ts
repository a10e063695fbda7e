// The shortest story that needs etcd, fleetd and fleetctl together. It runs on processes and on VMs.
import { expect, onTestFinished } from "vitest";
import { TestCluster, type UnitRow } from "../harness/cluster.ts";
import type { Kind } from "../harness/kinds.ts";
import { runProgram } from "../harness/tools.ts";
import { quietUnit } from "../harness/units.ts";

/** A starved machine can be counted as lost, and then a second copy runs until that machine has noticed it. */
const runsOnce = (rows: readonly UnitRow[]): boolean => rows.length === 1 && rows[0]?.active === "active";

/** Starts three machines and a unit, cuts the power of the unit's machine, and checks that the others carry on. */
export async function tellFailover(kind: Kind): Promise<void> {
  const cluster = await TestCluster.start(kind);
  onTestFinished(async ({ task }) => {
    await using _ = cluster;
    if (task.result?.state === "fail") await cluster.keepEvidence("failover");
  });
  // A request to a starved machine can time out. All of these commands are safe to repeat.
  const etcdctl = (name: string, ...args: string[]) =>
    cluster.eventually(`etcdctl ${args[0]}`, () =>
      runProgram("etcdctl", ["--endpoints", cluster.machine(name).etcdUrl, ...args]),
    );
  const file = await cluster.unitFile("hello.service", quietUnit([]));
  await cluster.eventually("fleetctl start", () => cluster.fleetctl(["start", "--no-block", file]));
  const [first] = await cluster.waitForUnits("hello runs", runsOnce);
  if (first === undefined) throw new Error("hello runs on no machine");
  await etcdctl(first.machine, "put", "greeting", "hello");

  await cluster.machine(first.machine).kill();

  const survivors = cluster.running.map((machine) => machine.spec.name);
  const hasMoved = (rows: readonly UnitRow[]) => runsOnce(rows) && rows[0]?.machine !== first.machine;
  const [moved] = await cluster.waitForUnits("hello runs elsewhere", hasMoved);
  expect(moved?.unit).toBe("hello.service");
  expect(survivors).toContain(moved?.machine);
  await cluster.waitForMachines(survivors);
  for (const name of survivors) expect((await etcdctl(name, "get", "greeting")).stdout).toBe("greeting\nhello\n");
}
