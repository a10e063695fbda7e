import fc from "fast-check";
import { expect, it } from "vitest";
import { dependentsOf } from "./dependents.ts";
import type { Answer, Operation, Unit, UnitEvent, WantedUnit } from "./model.ts";
import { isPreparing, isRunning, isSettled, newUnit, stepUnit } from "./step.ts";

const NAMES = ["db.service", "web.service", "log.service"] as const;
type Name = (typeof NAMES)[number];
const TEXTS: Readonly<Record<Name, string>> = {
  "db.service": "",
  "web.service": "[Unit]\nRequires=db.service\n",
  "log.service": "[Unit]\nPartOf=web.service\n",
};

const TEXT_LIST = NAMES.map((name) => ({ name, raw: TEXTS[name] }));
const dependents = (name: Name) => dependentsOf(name, TEXT_LIST) as Name[];

/** How an operation ends. It `is lost` when it is carried out, but its answer does not arrive. */
type Outcome = "works" | "is refused" | "is lost" | "fails";

/** A unit in the unit manager. */
interface Held {
  hash: string;
  activeState: "active" | "inactive" | "failed";
  /** Whether it has ended since the last start: by itself, or with a unit that is removed or has missed it. */
  hasEnded: boolean;
}

/** One machine: the states of its units, the operations that are under way, and the unit manager that carries them out. */
class Machine {
  readonly held = new Map<Name, Held>();
  readonly #operations = new Map<Name, Operation>();
  /** Dependents that were down at the last search. One that starts in the moment before the stop is not started again. */
  readonly #missed = new Map<Name, Name[]>();
  #units = new Map<Name, Unit>();
  #queue: (readonly [Name, UnitEvent])[] = [];

  get isIdle(): boolean {
    return this.#operations.size === 0 && [...this.#units.values()].every(isSettled);
  }

  want(wanted: ReadonlyMap<Name, WantedUnit>): void {
    for (const name of NAMES) this.#queue.push([name, { type: "want", wanted: wanted.get(name) }]);
    this.#sendAll({ type: "plan" });
  }

  /** Ends an operation. */
  finish(name: Name, outcome: Outcome): void {
    const operation = this.#operations.get(name);
    if (operation === undefined || operation.do === "await") return;
    this.#operations.delete(name);
    const answer: Answer =
      outcome === "is refused" ? { type: "failed", problem: "no" } : this.#carryOut(name, operation);
    const held = this.held.get(name);
    if (outcome === "fails" && operation.do === "start" && held !== undefined) {
      Object.assign(held, { activeState: "failed", hasEnded: true });
    }
    this.#send(name, outcome === "is lost" ? { type: "failed" } : answer);
  }

  /** Ends the process of a unit. */
  end(name: Name): void {
    const held = this.held.get(name);
    if (held?.activeState !== "active") return;
    Object.assign(held, { activeState: "failed", hasEnded: true });
    this.#send(name, { type: "status", status: this.#statusOf(name), isForgotten: false });
  }

  /** Kills fleetd and starts it again. Of each operation that was under way it is open whether the manager received it. */
  restart(wanted: ReadonlyMap<Name, WantedUnit>, isReceived: boolean): void {
    if (isReceived) for (const [name, operation] of this.#operations) this.#carryOut(name, operation);
    this.#operations.clear();
    this.#units = new Map([...this.#units].map(([name, { memory }]) => [name, newUnit(name, memory)]));
    for (const name of NAMES) this.#send(name, { type: "want", wanted: wanted.get(name) });
    this.#list();
    this.#sendAll({ type: "resume" });
  }

  #list(): void {
    for (const name of NAMES) {
      const hash = this.held.get(name)?.hash;
      const status = this.#statusOf(name);
      const isForgotten = status.activeState === "inactive" && this.#units.get(name)?.memory.isUnconfirmed === true;
      const listed = { type: "listed", status, hash: hash ?? "", isOutdated: false, isForgotten } as const;
      this.#queue.push([name, hash === undefined ? { type: "unlisted" } : listed]);
    }
    for (const name of NAMES) this.#queue.push([name, { type: "plan" }]);
  }

  #carryOut(name: Name, operation: Operation): Answer {
    const held = this.held.get(name);
    switch (operation.do) {
      case "load":
        this.held.set(name, { activeState: "inactive", hasEnded: false, ...held, hash: operation.raw });
        break;
      case "unload":
        this.held.delete(name);
        for (const other of dependents(name)) {
          const stopped = this.held.get(other);
          if (stopped?.activeState === "inactive") stopped.hasEnded = true;
        }
        break;
      case "start":
        if (held === undefined) throw new Error(`${name} is started without being loaded`);
        Object.assign(held, { activeState: "active", hasEnded: false });
        return { type: "started", result: "done" };
      case "stop":
        for (const other of [name, ...dependents(name)]) {
          const stopped = this.held.get(other);
          if (stopped === undefined || (other !== name && stopped.activeState !== "active")) continue;
          stopped.activeState = "inactive";
          const isMissed = this.#missed.get(name)?.includes(other) === true;
          if (isMissed || (other !== name && this.#units.get(name)?.work?.target === undefined))
            stopped.hasEnded = true;
        }
        break;
      case "prepare":
      case "install":
        return { type: "done" };
      case "find-dependents": {
        const isUp = (other: Name) => this.#operations.get(other)?.do === "start" || isRunning(this.#statusOf(other));
        this.#missed.set(
          name,
          dependents(name).filter((other) => !isUp(other)),
        );
        return { type: "dependents", running: dependents(name).filter(isUp) };
      }
      case "await":
      case "pause":
    }
    return { type: "done" };
  }

  #statusOf(name: Name) {
    const activeState = this.held.get(name)?.activeState ?? "inactive";
    return { name, loadState: "loaded", activeState, subState: "" } as const;
  }

  #sendAll(event: UnitEvent): void {
    for (const name of NAMES) this.#queue.push([name, event]);
    this.#drain();
  }

  #send(name: Name, event: UnitEvent): void {
    this.#queue.push([name, event]);
    this.#drain();
  }

  #drain(): void {
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) this.#handle(...next);
    for (const [name, operation] of this.#operations) {
      if (operation.do !== "await" || operation.units.some((other) => isPreparing(this.#units.get(other as Name))))
        continue;
      this.#operations.delete(name);
      return this.#send(name, { type: "done" });
    }
  }

  #handle(name: Name, event: UnitEvent): void {
    const { unit, effects, operation } = stepUnit(this.#units.get(name) ?? newUnit(name), event);
    this.#units.set(name, unit);
    if (operation !== undefined) {
      expect(this.#operations.get(name), `operation of ${name} that is under way`).toBeUndefined();
      this.#operations.set(name, operation);
    }
    expect(unit.work?.now, `operation that ${name} waits for`).toBe(this.#operations.get(name));
    if (effects.some((effect) => effect.do === "list")) this.#list();
    if (effects.some((effect) => effect.do === "look")) {
      this.#queue.push([name, { type: "status", status: this.#statusOf(name), isForgotten: false }]);
    }
    for (const effect of effects) {
      if (effect.do === "restart")
        for (const other of effect.units) this.#queue.push([other as Name, { type: "restart" }]);
    }
  }
}

type Action =
  | { do: "want"; name: Name; state: WantedUnit["state"] | undefined; version: number }
  | { do: "finish"; name: Name; outcome: Outcome }
  | { do: "end"; name: Name }
  | { do: "restart"; isReceived: boolean };

const name = fc.constantFrom(...NAMES);
const state = fc.constantFrom("launched", "loaded", undefined);
const outcome = fc.constantFrom<Outcome[]>("works", "works", "is refused", "is lost", "fails");
const action = fc.oneof<fc.WeightedArbitrary<Action>[]>(
  { weight: 2, arbitrary: fc.record({ do: fc.constant("want"), name, state, version: fc.nat(1) }) },
  { weight: 4, arbitrary: fc.record({ do: fc.constant("finish"), name, outcome }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("end"), name }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("restart"), isReceived: fc.boolean() }) },
);

const want = (wanted: WantedUnit["state"] | undefined, version = 0, name: Name = "db.service"): Action => ({
  do: "want",
  name,
  state: wanted,
  version,
});
const finish = (how: Outcome, name: Name = "db.service"): Action => ({ do: "finish", name, outcome: how });
const WORKS = finish("works");
const RUNS = [want("launched"), WORKS, WORKS];
const BOTH_RUN = [...RUNS, want("launched", 0, "web.service"), ...Array(2).fill(finish("works", "web.service"))];
/** Orders that once went wrong: an answer is lost or fleetd is killed, and the desired state changes. */
const KNOWN: [Action[]][] = [
  [[want("launched"), want(undefined), finish("is lost")]],
  [[want("launched"), WORKS, finish("is lost"), want("loaded")]],
  [[want("loaded"), WORKS, want(undefined), WORKS, want("launched"), finish("is lost")]],
  [[...RUNS, want(undefined), want("launched"), { do: "restart", isReceived: true }]],
  [[...RUNS, want("launched", 1), WORKS, WORKS, want("launched"), finish("is lost")]],
  [[want("launched"), WORKS, want("launched", 1), finish("is refused"), want("launched")]],
  [[...BOTH_RUN, want("loaded"), WORKS, WORKS, want("launched"), finish("is lost")]],
];

it("after any order of events the units are as the registry wants them, and no operation begins twice", () => {
  fc.assert(
    fc.property(fc.array(action, { maxLength: 60, size: "max" }), (actions) => {
      const machine = new Machine();
      const wanted = new Map<Name, WantedUnit>();
      for (const one of actions) {
        if (one.do === "finish") machine.finish(one.name, one.outcome);
        else if (one.do === "end") machine.end(one.name);
        else if (one.do === "restart") machine.restart(wanted, one.isReceived);
        else {
          const raw = `${TEXTS[one.name]}# ${one.version}`;
          if (one.state === undefined) wanted.delete(one.name);
          else wanted.set(one.name, { state: one.state, hash: raw, raw });
          machine.want(new Map(wanted));
        }
      }
      for (let i = 0; i < 60 && !machine.isIdle; i++) for (const name of NAMES) machine.finish(name, "works");
      expect(machine.isIdle, "all work ends").toBe(true);
      for (const name of NAMES) {
        const held = machine.held.get(name);
        const want = wanted.get(name);
        expect([name, held?.hash]).toEqual([name, want?.hash]);
        // A unit stays down together with one that it needs, and when its process has ended by itself.
        const needed = NAMES.filter((other) => dependents(other).includes(name));
        const mayRun = needed.every((other) => wanted.get(other)?.state === "launched") && held?.hasEnded === false;
        const allowed = [want?.state === "launched", want?.state === "launched" && mayRun];
        expect(allowed).toContain(held?.activeState === "active");
      }
    }),
    { numRuns: Number(process.env["FLEET_RUNS"] ?? 500), examples: KNOWN },
  );
});
