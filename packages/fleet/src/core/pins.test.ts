import fc from "fast-check";
import { expect, it } from "vitest";
import type { ClusterView, Job, Machine, Pin } from "./model.ts";
import { reconcile } from "./reconcile.ts";
import { apply, job, machine, show } from "./testing/fixtures.ts";

const [A, B] = [machine("a"), machine("b")];
const DATA = "/var/lib/data";
const state = (name = "data") => ["[Service]", `StateDirectory=${name}`];
const pinned = (unit: string, machineId: string) =>
  new Map<string, Pin>([[unit, { machineId, volumes: [DATA], created: [] }]]);
const drained = (one: Machine): Machine => ({ ...one, cordon: "drain" });

it.each<[string, ClusterView, string[]]>([
  [
    "a drain stops it",
    { jobs: [job("db.service", state(), { target: "a" })], machines: [drained(A), B] },
    ["db.service: a -> -", "db.service waits"],
  ],
  [
    "it stays scheduled to a machine that is away, with its peers",
    {
      jobs: [
        job("pod.service", [], { target: "a" }),
        job("db.service", ["MachineOf=pod.service", ...state()], { target: "a" }),
      ],
      machines: [B],
    },
    ["db.service waits", "pod.service waits"],
  ],
  [
    "it waits when its machine no longer fits",
    { jobs: [job("db.service", ["MachineID=b", ...state()], { target: "a" })], machines: [A, B] },
    ["db.service: a -> -", "db.service waits"],
  ],
  [
    "it returns to its pin",
    { jobs: [job("db.service", state())], machines: [A, B], pins: pinned("db.service", "b") },
    ["db.service: - -> b"],
  ],
  [
    "it finds the volume of a destroyed unit",
    { jobs: [job("new.service", state())], machines: [A, B], pins: pinned("old.service", "b") },
    ["new.service: - -> b"],
  ],
  [
    "it waits if its volumes are on different machines",
    {
      jobs: [
        job("db.service", state(), { target: "a" }),
        job("web.service", state("uploads"), { target: "b" }),
        job("dump.service", state("data uploads")),
      ],
      machines: [A, B],
    },
    ["dump.service waits"],
  ],
  [
    "it finds the machine that has all its volumes",
    {
      jobs: [
        job("a.service", state(), { target: "a" }),
        job("b.service", state("data uploads"), { target: "b" }),
        job("dump.service", state("data uploads")),
      ],
      machines: [A, B],
    },
    ["dump.service: - -> b"],
  ],
  [
    "its peer comes to its volume",
    {
      jobs: [job("pod.service", [], { target: "a" }), job("db.service", ["MachineOf=pod.service", ...state()])],
      machines: [A, B],
      pins: pinned("db.service", "b"),
    },
    ["db.service: - -> b", "pod.service: a -> b"],
  ],
  [
    "new units with one volume get one machine",
    { jobs: [job("db.service", state()), job("backup.service", state())], machines: [A, B] },
    ["backup.service: - -> a", "db.service: - -> a"],
  ],
  [
    "units in conflict have copies of their own",
    { jobs: ["1", "2"].map((i) => job(`db@${i}.service`, ["Conflicts=db@*", ...state()])), machines: [A, B] },
    ["db@1.service: - -> a", "db@2.service: - -> b"],
  ],
  [
    "units of an earlier release stay where they run",
    { jobs: ["a", "b"].map((id) => job(`db@${id}.service`, state(), { target: id })), machines: [A, B] },
    [],
  ],
  [
    "it moves with Pin=false",
    {
      jobs: [job("db.service", ["Pin=false", ...state()], { target: "a" })],
      machines: [B],
      pins: pinned("db.service", "a"),
    },
    ["db.service: a -> b"],
  ],
  [
    "it moves if another unit mounts storage on the volume",
    {
      jobs: [
        job("db.service", state(), { target: "a" }),
        job("nfs.service", ["Global=true", "[Service]", `ExecStop=umount ${DATA}`]),
      ],
      machines: [B],
    },
    ["db.service: a -> b"],
  ],
])("a unit with a local volume: %s", (_title, view, want) => {
  expect(show(reconcile(view))).toEqual(want);
});

it("records the machine of a unit that stops, and which volumes were created", () => {
  const pinsOf = (more: Partial<Job>) =>
    reconcile({ jobs: [{ ...job("db.service", state()), target: "a", ...more }], machines: [A] }).pins;
  expect(pinsOf({ desired: "inactive" })).toEqual(pinned("db.service", "a"));
  expect(pinsOf({ isUp: true })?.get("db.service")?.created).toEqual([DATA]);
});

it("never gives a unit with a volume a second machine, whatever happens to machines and units", () => {
  const ids = ["a", "b", "c"];
  const rules = (name: string) =>
    fc.subarray(
      ["MachineOf=u0.service", "Conflicts=u1.service", "Replaces=u2.service"].filter((rule) => !rule.includes(name)),
      { maxLength: 1 },
    );
  const units = fc.tuple(
    ...["u0", "u1", "u2", "u3"].map((name) => fc.tuple(rules(name), fc.constantFrom([], state(), state(name)))),
  );
  const round = fc.record({
    machines: fc.tuple(...ids.map(() => fc.constantFrom("up", "up", "away", "drain"))),
    units: fc.array(fc.constantFrom("launched", "launched", "inactive", "destroyed"), { minLength: 4, maxLength: 4 }),
  });
  fc.assert(
    fc.property(units, fc.array(round, { minLength: 8, maxLength: 16 }), (files, rounds) => {
      const all = files.map((lines, i) => job(`u${i}.service`, lines.flat()));
      const first = new Map<string, string>();
      let view: ClusterView = { jobs: [], machines: [] };
      for (const { machines, units } of rounds) {
        const jobs = all.flatMap((one, i) => {
          const desired = units[i] ?? "destroyed";
          return desired === "destroyed"
            ? []
            : { ...(view.jobs.find(({ name }) => name === one.name) ?? one), desired };
        });
        const alive = ids.flatMap((id, i) =>
          machines[i] === "away" ? [] : machines[i] === "drain" ? drained(machine(id)) : machine(id),
        );
        view = { ...view, jobs, machines: alive };
        view = apply(view, reconcile(view));
        for (const { name, target } of view.jobs.filter(
          (one) => one.requirements.volumes !== undefined && one.target !== undefined,
        ))
          expect(target).toBe(first.getOrInsert(name, target ?? ""));
        for (let i = 0; i < 3; i++) view = apply(view, reconcile(view));
        expect(reconcile(view).decisions).toEqual([]);
      }
    }),
    { numRuns: 300 },
  );
});
