import { describe, expect, it } from "vitest";
import type { Choice } from "../choose.ts";
import { type Attempt, EMPTY_MEMORY, encodeMemory, type Memory, parseMemory } from "../memory.ts";
import { describeAgent } from "../status.ts";
import type { Agent, AgentEvent, BootFacts, Effect, OpEvent, Policy, Step } from "./model.ts";
import { startAgent } from "./start.ts";
import { stepAgent, whyNot, whyNotAllow } from "./step.ts";

const POLICY: Policy = {
  isEnabled: true,
  machine: "m1",
  steadyMs: 300_000,
  retryMinMs: 1_000,
  retryMaxMs: 60_000,
  failuresMax: 3,
  abandonMs: 600_000,
  gateDeadlineMs: 300_000,
  preflightDeadlineMs: 60_000,
  needsLock: true,
};
const target = (n: number) => ({ version: `${n}.0.0`, commit: String(n).repeat(64) });
const deployed = (n: number) => ({ ...target(n), deployment: `d${n}` });
const BOOT: BootFacts = { bootId: "boot-1", booted: deployed(1), previous: deployed(0), isTrial: false };
const NOW = { nowS: 1_000, roll: 0 };
const offer = (n: number): AgentEvent => ({ type: "graph", choice: { kind: "update", target: target(n) } });
const GREEN: OpEvent = { type: "gate", isGreen: true, reason: "" };
const RED: OpEvent = { type: "gate", isGreen: false, reason: "fleetd: silent" };

/** Runs an agent through events and keeps what it wanted done. Results of effects get the present `op`. */
class Script {
  agent: Agent;
  effects: readonly Effect[];

  constructor(first: Step) {
    this.agent = first.agent;
    this.effects = first.effects;
  }

  on(...events: readonly (AgentEvent | OpEvent)[]): this {
    for (const event of events) {
      const full = { op: this.agent.op, ...event } as AgentEvent;
      const { agent, effects } = stepAgent(this.agent, full, NOW);
      this.agent = agent;
      this.effects = effects;
    }
    return this;
  }

  /** `state (note): effect effect`, waits in seconds. */
  get shown(): string {
    const { phase } = this.agent;
    const note = "note" in phase && phase.note !== undefined ? ` (${phase.note})` : "";
    const effects = this.effects.map((e) => (e.do === "wait" ? `wait ${e.ms / 1_000}s` : e.do));
    return `${phase.state}${note}: ${effects.join(" ")}`.trim();
  }

  get step(): string | undefined {
    return this.agent.memory.attempt?.step;
  }
}

const start = (boot: Partial<BootFacts> = {}, memory: Memory = EMPTY_MEMORY, policy: Partial<Policy> = {}) =>
  new Script(startAgent({ ...POLICY, ...policy }, { ...BOOT, ...boot }, { memory }, NOW));
const idle = () => start().on(GREEN, { type: "released" }, { type: "graph", choice: { kind: "none" } });
const held = () =>
  start()
    .on(GREEN, { type: "released" }, offer(2))
    .on({ type: "pulled" }, { type: "staged", deployment: "d2" }, { type: "locked" });
const attempt = (step: Attempt["step"], changes: Partial<Attempt> = {}): Memory => ({
  ...EMPTY_MEMORY,
  attempt: {
    kind: "update",
    target: target(2),
    from: target(1),
    deployment: "d2",
    step,
    bootId: "boot-0",
    startedAt: 900,
    reboots: 1,
    ...changes,
  },
});

describe("a good update", () => {
  it("is saved before each irreversible step", () => {
    const script = start();
    const seen = [script.shown];
    const events: (AgentEvent | OpEvent)[] = [
      GREEN,
      { type: "released" },
      offer(2),
      { type: "pulled" },
      { type: "staged", deployment: "d2" },
      { type: "lock-waiting", what: "window", note: "opens at 3" },
      { type: "locked" },
      { type: "cleared", verdict: { kind: "clear" } },
      GREEN,
      { type: "finalized" },
    ];
    for (const event of events)
      seen.push(`${script.on(event).shown}${script.step === undefined ? "" : ` [${script.step}]`}`);
    expect(seen).toEqual([
      "starting: resume-lock run-gate",
      "starting: release-lock",
      "checking: ask-graph",
      "pulling: pull",
      "pulling: stage",
      "waiting-for-lock: take-lock wait 300s",
      "waiting-for-window (opens at 3):",
      "finalizing: clear",
      "finalizing: run-gate",
      "finalizing: finalize [locked]",
      "rebooting: reboot wait 600s [armed]",
    ]);
    const after = start(
      { booted: deployed(2), previous: deployed(1), isTrial: true, bootId: "boot-2" },
      script.agent.memory,
    );
    const then = [`${after.shown} [${after.step}]`];
    for (const event of [GREEN, { type: "marked-good" }, { type: "released" }] as OpEvent[]) {
      then.push(`${after.on(event).shown}${after.step === undefined ? "" : ` [${after.step}]`}`);
    }
    expect(then).toEqual([
      "verifying: resume-lock run-gate [verifying]",
      "verifying: mark-good [verifying]",
      "good: release-lock [good]",
      "idle: clean-up wait 1s",
    ]);
    expect(after.agent.memory.history).toMatchObject([{ what: "updated", from: target(1), to: target(2) }]);
  });
});

describe("idle", () => {
  it.each<[string, Choice, string]>([
    ["nothing new", { kind: "none" }, "idle: wait 300s"],
    [
      "unknown",
      { kind: "unknown" },
      "idle (the update server does not know the version that runs here; publish it in this stream, or a higher version): wait 300s",
    ],
    ["a dead end", { kind: "deadend", reason: "eol" }, "idle (this version is a dead end: eol): wait 300s"],
    [
      "older only",
      { kind: "downgrade", version: "0" },
      "idle (only the older 0 is offered, and updates.allow_downgrade is not set): wait 300s",
    ],
    [
      "denied",
      { kind: "denied", denied: [{ ...target(2), reason: "bad", machine: "m9", at: 1 }] },
      "idle (2.0.0 is denied (m9: bad)): wait 300s",
    ],
  ])("%s", (_title, choice, want) => {
    expect(start().on(GREEN, { type: "released" }, { type: "graph", choice }).shown).toBe(want);
  });

  it("saves nothing before the lock is held", () => {
    expect(idle().agent.memory).toBe(EMPTY_MEMORY);
    expect(idle().on({ type: "tick" }, { type: "graph-failed", reason: "x" }).agent.memory).toBe(EMPTY_MEMORY);
  });

  it("increases the delay between requests to an unreachable server", () => {
    const script = start().on(GREEN, { type: "released" });
    const waits = [1, 2, 3, 4].map(() => {
      script.on({ type: "graph-failed", reason: "dead" });
      const shown = script.shown;
      script.on({ type: "tick" });
      return /wait (\d+)s/.exec(shown)?.[1];
    });
    expect(waits).toEqual(["1", "2", "4", "8"]);
  });

  it("sends no requests when updates are disabled, but still runs the health gate", () => {
    const script = start({}, EMPTY_MEMORY, { isEnabled: false }).on(GREEN, { type: "released" });
    expect(script.shown).toBe("idle (updates are disabled):");
    expect(script.on({ type: "tick" }).shown).toBe("idle (updates are disabled):");
  });
});

describe("during an update", () => {
  it("retries failures with increasing delays, then abandons the release", () => {
    const script = idle().on({ type: "tick" }, offer(2));
    const failed: OpEvent = { type: "pull-failed", reason: "no space", isFinal: false };
    const seen = [];
    for (let i = 0; i < 3; i++) {
      seen.push(script.on(failed).shown);
      if (i < 2) script.on({ type: "tick" });
    }
    expect(seen).toEqual([
      "available (no space): wait 1s",
      "available (no space): wait 2s",
      "abandoned (no space): wait 300s",
    ]);
    expect(script.agent.memory.history).toMatchObject([{ what: "abandoned", to: target(2), reason: "no space" }]);
    expect(script.on({ type: "tick" }).shown).toBe("abandoned (no space): ask-graph wait 300s");
    expect(script.on(offer(2)).shown).toBe("abandoned (no space):");
    expect(script.on({ type: "tick" }).shown).toBe("checking: ask-graph");
  });

  it("does not retry after an invalid signature", () => {
    const script = idle().on({ type: "tick" }, offer(2), { type: "pull-failed", reason: "signature", isFinal: true });
    expect(script.shown).toBe("abandoned (signature): wait 300s");
  });

  it.each([
    ["available", false],
    ["abandoned", true],
  ])("installs the release that replaces one that cannot be installed (%s)", (state, isFinal) => {
    const failed = () =>
      idle().on({ type: "tick" }, offer(2), { type: "pull-failed", reason: "object missing", isFinal });
    expect(failed().agent.phase.state).toBe(state);
    expect(failed().on({ type: "tick" }).effects).toContainEqual({ do: "ask-graph", isEager: false });
    const replaced = failed().on({ type: "tick" }, offer(3));
    expect(replaced.shown).toBe("pulling: pull");
    expect(replaced.agent.phase).toMatchObject({ candidate: { target: target(3), failures: 0 } });
    expect(failed().on({ type: "tick" }, { type: "graph", choice: { kind: "none" } }).shown).toBe("idle: wait 300s");
  });

  it("ignores late results of abandoned effects", () => {
    const script = idle().on({ type: "tick" }, offer(2));
    const { op } = script.agent;
    script.on({ type: "pull-failed", reason: "x", isFinal: false }, { type: "tick" });
    expect(script.on({ type: "pulled", op }).shown).toBe("pulling:");
  });

  it("reacts to a newer version, a denial or a withdrawal while it waits for the lock", () => {
    const waiting = () =>
      idle().on({ type: "tick" }, offer(2), { type: "pulled" }, { type: "staged", deployment: "d2" });
    expect(waiting().on({ type: "tick" }).shown).toBe("waiting-for-lock: ask-graph wait 300s");
    expect(waiting().on(offer(2)).shown).toBe("waiting-for-lock:");
    expect(waiting().on(offer(3)).shown).toBe("pulling: cancel-lock pull");
    expect(waiting().on({ type: "graph", choice: { kind: "none" } }).shown).toBe("idle: cancel-lock wait 300s");
    expect(waiting().on({ type: "graph-failed", reason: "x" }).shown).toBe("waiting-for-lock:");
    const denied = [{ ...target(2), reason: "bad", machine: "m9", at: 1, scope: "cluster" as const }];
    const told = waiting().on({ type: "graph", choice: { kind: "denied", denied } });
    expect(told.shown).toBe("idle (2.0.0 is denied (m9: bad)): cancel-lock wait 300s");
    expect(told.agent.memory.denied).toEqual(denied);
  });

  it("releases the lock and looks for another release when other machines have denied the target", () => {
    const denial = { ...target(2), reason: "bad", machine: "m9", at: 1 };
    const script = held().on({ type: "cleared", verdict: { kind: "denied", denial } });
    expect(script.shown).toBe("idle (2.0.0 is denied (m9: bad)): release-lock wait 1s");
    expect(script.agent.memory.denied).toEqual([denial]);
  });

  it("releases the lock without an update when the health checks cannot be run", () => {
    const script = held().on({ type: "cleared", verdict: { kind: "clear" } }, RED);
    expect(script.shown).toBe("staged (this machine is unhealthy: fleetd: silent): release-lock wait 300s");
    expect(script.agent.memory.attempt).toBeUndefined();
  });

  it("goes on despite older failures, and excuses them on both versions", () => {
    const failures = ["systemd/ssh.service"];
    const script = held().on({ type: "cleared", verdict: { kind: "clear" } }, { ...RED, failures });
    expect(script.shown).toBe("finalizing: finalize");
    const memory = parseMemory(encodeMemory(script.on({ type: "finalized" }).agent.memory));
    const gate = expect.objectContaining({ do: "run-gate", excused: failures });
    expect(start({ booted: deployed(2), isTrial: true, bootId: "boot-2" }, memory).effects).toContainEqual(gate);
    expect(start({ bootId: "boot-2" }, memory).on({ type: "shared" }).effects).toContainEqual(gate);
  });

  it.each([
    ["at its start", () => start()],
    ["after a rollback", () => start({}, attempt("failed")).on({ type: "shared" })],
  ])("an agent that is unhealthy %s keeps the lock until it finds a newer release", (_title, begin) => {
    const script = begin().on(RED);
    expect(script.shown).toMatch(/unhealthy.*: wait \ds ask-graph$/);
    expect(script.on({ type: "graph", choice: { kind: "none" } }).effects).toEqual([]);
    expect(script.on({ type: "tick" }, offer(3)).shown).toBe("pulling: cancel-lock pull");
    expect(script.agent.memory.attempt).toBeUndefined();
  });

  it("needs the denials of other machines only with a shared lock", () => {
    const unknown: OpEvent = { type: "cleared", verdict: { kind: "unknown", reason: "etcd" } };
    expect(held().on(unknown).shown).toBe(
      "staged (the denials of other machines are unknown: etcd): release-lock wait 2s",
    );
    const alone = start({}, EMPTY_MEMORY, { needsLock: false }).on(GREEN, { type: "released" }, offer(2));
    alone.on({ type: "pulled" }, { type: "staged", deployment: "d2" }, { type: "locked" }, unknown);
    expect(alone.shown).toBe("finalizing: run-gate");
  });

  it("postpones the update when the lock is lost before the reboot", () => {
    const script = held().on({ type: "cleared", verdict: { kind: "clear" } }, GREEN);
    expect(script.step).toBe("locked");
    expect(script.on({ type: "lock-lost", reason: "lease" }).shown).toBe(
      "staged (the reboot lock was lost: lease): release-lock wait 1s",
    );
    expect(script.step).toBeUndefined();
  });

  it("releases the lock when the reboot is refused", () => {
    const script = held().on({ type: "cleared", verdict: { kind: "clear" } }, GREEN, { type: "finalized" });
    expect(script.on({ type: "reboot-failed", reason: "held no more" }).shown).toBe(
      "staged (could not reboot: held no more): release-lock wait 1s",
    );
  });
});

describe("after a boot", () => {
  const trial: Partial<BootFacts> = { bootId: "boot-2", booted: deployed(2), previous: deployed(1), isTrial: true };
  const old: Partial<BootFacts> = { bootId: "boot-2" };

  it("is shown as on trial until the version is marked good, and not again when a newer one is offered", () => {
    const script = start(trial, attempt("armed"));
    const events: (AgentEvent | OpEvent)[] = [
      GREEN,
      { type: "marked-good" },
      { type: "released" },
      { type: "tick" },
      offer(3),
    ];
    const seen = [undefined, ...events].map((event) => {
      const { agent } = event === undefined ? script : script.on(event);
      return [agent.phase.state, describeAgent(agent).booted.onTrial];
    });
    expect(seen).toEqual([
      ["verifying", true],
      ["verifying", true],
      ["good", false],
      ["idle", false],
      ["checking", false],
      ["pulling", false],
    ]);
  });

  it.each<[string, Partial<BootFacts>, Memory, string]>([
    ["on the new version", trial, attempt("armed"), "verifying: resume-lock run-gate"],
    ["power lost after arming: it boots the new version", trial, attempt("locked"), "verifying: resume-lock run-gate"],
    ["second try of the new version", trial, attempt("verifying"), "verifying: resume-lock run-gate"],
    ["marked good before the agent died", { ...trial, isTrial: false }, attempt("verifying"), "good: release-lock"],
    [
      "still on the new version after a failed gate",
      trial,
      attempt("failed", { reason: "r" }),
      "verifying: resume-lock go-back",
    ],
    ["marked good, lock not released", { ...trial, isTrial: false }, attempt("good"), "good: release-lock"],
    ["a trial without a saved attempt", trial, EMPTY_MEMORY, "verifying: resume-lock run-gate"],
    ["no saved attempt", old, EMPTY_MEMORY, "starting: resume-lock run-gate"],
    ["power lost before the boot entry was written", old, attempt("locked"), "starting: resume-lock run-gate"],
    [
      "the agent restarted while it held the lock",
      old,
      attempt("locked", { bootId: "boot-2" }),
      "waiting-for-lock: take-lock wait 300s",
    ],
    [
      "the agent restarted before the reboot came",
      old,
      attempt("armed", { bootId: "boot-2" }),
      "waiting-for-lock: take-lock wait 300s",
    ],
    [
      "armed, but the boot menu chose the old one",
      { ...old, armed: target(2) },
      attempt("armed"),
      "waiting-for-lock: take-lock wait 300s",
    ],
    [
      "armed, but the boot menu chose the old one three times",
      { ...old, armed: target(2) },
      attempt("armed", { reboots: 3 }),
      "rolled-back: resume-lock share-denial",
    ],
    [
      "the new version panicked",
      { ...old, rolledBack: { ...target(2), reason: "kernel panic" } },
      attempt("armed"),
      "rolled-back: resume-lock share-denial",
    ],
    [
      "the gate of the new version failed",
      old,
      attempt("failed", { reason: "health gate: x" }),
      "rolled-back: resume-lock share-denial",
    ],
    [
      "rolled back, then the agent restarted",
      old,
      attempt("rolled-back", { reason: "y" }),
      "rolled-back: resume-lock share-denial",
    ],
    [
      "a rollback without a saved attempt",
      { ...old, rolledBack: { ...target(2), reason: "panic" } },
      EMPTY_MEMORY,
      "rolled-back: resume-lock share-denial",
    ],
    [
      "an operator chose the denied one in the menu",
      { ...trial, isTrial: false },
      attempt("rolled-back"),
      "starting: resume-lock run-gate",
    ],
    ["an operator left a good version by the boot menu", old, attempt("good"), "starting: resume-lock run-gate"],
  ])("%s", (_title, boot, memory, want) => expect(start(boot, memory).shown).toBe(want));

  it("saves the reason of a failed gate before the rollback, and keeps the lock", () => {
    const script = start(trial, attempt("armed")).on(RED);
    expect(script.shown).toBe("verifying (health gate: fleetd: silent): go-back");
    expect(script.agent.memory.attempt).toMatchObject({ step: "failed", reason: "health gate: fleetd: silent" });
    expect(script.on({ type: "went-back" }).shown).toBe("rebooting: reboot wait 600s");
    expect(script.effects[0]).toMatchObject({ needsLock: false });
  });

  it("saves a state file that can be read after the rollback, however much the failed checks printed", () => {
    const reason = "a line of output\n".repeat(1_000);
    const script = start(trial, attempt("armed")).on({ type: "gate", isGreen: false, reason });
    const saved = parseMemory(encodeMemory(script.agent.memory)).attempt;
    expect(saved).toMatchObject({ step: "failed", reason: expect.stringMatching(/^health gate: a line of output/) });
    // The previous version may be 0.1.0, which reads up to 4,096 characters.
    expect(saved?.reason).toHaveLength(2_000);
  });

  it("leaves the rollback to the boot loader when the boot entry cannot be written", () => {
    const script = start(trial, attempt("armed")).on(RED);
    const failed: OpEvent = { type: "go-back-failed", reason: "I/O" };
    expect(script.on(failed, { type: "tick" }, failed, { type: "tick" }, failed).shown).toBe(
      "rebooting: reboot wait 600s",
    );
  });

  it("after a rollback denies the version locally, then everywhere, and releases the lock when healthy", () => {
    const script = start(old, attempt("failed", { reason: "health gate: x" }));
    expect(script.agent.memory.denied).toEqual([
      { ...target(2), reason: "health gate: x", machine: "m1", at: 1_000, scope: "machine" },
    ]);
    const seen = [];
    for (const event of [
      { type: "share-failed", reason: "etcd" },
      { type: "tick" },
      { type: "shared" },
      RED,
      { type: "tick" },
      GREEN,
      { type: "released" },
    ] as const) {
      seen.push(script.on(event).shown);
    }
    expect(seen).toEqual([
      "rolled-back (the denial cannot be shared: etcd): wait 1s",
      "rolled-back (the denial cannot be shared: etcd): share-denial",
      "rolled-back: run-gate",
      "rolled-back (back, but this machine is unhealthy: fleetd: silent): wait 1s ask-graph",
      "rolled-back (back, but this machine is unhealthy: fleetd: silent): run-gate",
      "rolled-back: release-lock",
      "idle (rolled back from 2.0.0: health gate: x): wait 1s",
    ]);
    expect(script.agent.memory.history).toHaveLength(1);
  });

  it("adds no second entry to the history after a restart", () => {
    const first = start(old, attempt("failed", { reason: "x" }));
    const again = start(old, first.agent.memory);
    expect(again.agent.memory.history).toEqual(first.agent.memory.history);
    expect(again.agent.memory.denied).toEqual(first.agent.memory.denied);
  });
});

describe("without etcd", () => {
  const failed: OpEvent = { type: "release-failed", reason: "no etcd" };
  const good = (needsLock: boolean) =>
    start({ booted: deployed(2) }, attempt("good"), { needsLock }).on(failed, { type: "tick" });
  const back = (needsLock: boolean) =>
    start({}, attempt("rolled-back", { isShared: true }), { needsLock }).on(GREEN, failed, { type: "tick" });

  it.each([
    ["good", good],
    ["rolled-back", back],
  ])("a machine that reboots without the lock installs the next release although it is %s", (state, make) => {
    const script = make(false);
    expect(script.effects.map((effect) => effect.do)).toEqual(["release-lock", "ask-graph"]);
    expect(script.on({ type: "graph", choice: { kind: "none" } }).agent.phase.state).toBe(state);
    expect(script.on(offer(3)).shown).toBe("pulling: pull");
    expect(script.step).toBeUndefined();
  });

  it.each([good, back])("a machine that needs the lock only releases it", (make) => {
    const script = make(true);
    expect(script.effects.map((effect) => effect.do)).toEqual(["release-lock"]);
    const { state } = script.agent.phase;
    expect(script.on(offer(3)).agent.phase.state).toBe(state);
  });
});

describe("unreadable state file", () => {
  const unreadable = (boot: Partial<BootFacts> = {}) =>
    new Script(startAgent(POLICY, { ...BOOT, ...boot }, { unreadable: "state.json is broken" }, NOW));
  it("stops updates until the operator's command", () => {
    const script = unreadable().on(GREEN, { type: "released" });
    expect(script.shown).toBe("idle (state.json is broken):");
    expect(script.on({ type: "tick" }).shown).toBe("idle (state.json is broken):");
    expect(whyNot(script.agent, "check")).toBe("state.json is broken; osctl update now starts with an empty state");
    expect(script.on({ type: "command", command: "now" }).shown).toBe("checking: ask-graph");
    expect(script.agent.held).toBeUndefined();
  });

  it("still denies a version that was rolled back to all machines before it releases the lock", () => {
    const script = unreadable({ bootId: "boot-2", rolledBack: { ...target(2), reason: "kernel panic" } });
    const seen = [script.shown];
    for (const event of [{ type: "shared" }, GREEN, { type: "released" }] as const) seen.push(script.on(event).shown);
    expect(seen).toEqual([
      "rolled-back: resume-lock share-denial",
      "rolled-back: run-gate",
      "rolled-back: release-lock",
      "idle (rolled back from 2.0.0: kernel panic):",
    ]);
  });

  it("still marks a healthy trial good, but does not roll back a failed one", () => {
    const trial = { booted: deployed(2), isTrial: true };
    expect(unreadable(trial).on(GREEN).shown).toBe("verifying: mark-good");
    expect(unreadable(trial).on(RED).shown).toBe(
      "verifying (this machine is unhealthy: fleetd: silent; state.json is broken): wait 8s",
    );
  });
});

describe("a version that is allowed again", () => {
  const own = { ...target(2), reason: "x", machine: "m1", at: 1, scope: "machine" as const };
  const others = { ...target(3), reason: "y", machine: "m1", at: 1, scope: "cluster" as const };
  const remembers = (...denied: Memory["denied"]): Memory => ({ ...EMPTY_MEMORY, denied });
  const none: Choice = { kind: "none" };

  it("ends the saved denial of the cluster, but not that of an own failure", () => {
    const checking = () => start({}, remembers(own, others)).on(GREEN, { type: "released" });
    expect(checking().on({ type: "graph", choice: none, shared: [] }).agent.memory.denied).toEqual([own]);
    const still = [{ ...others, commit: "" }];
    expect(checking().on({ type: "graph", choice: none, shared: still }).agent.memory.denied).toEqual([own, others]);
    // etcd did not answer.
    expect(checking().on({ type: "graph", choice: none }).agent.memory.denied).toEqual([own, others]);
  });

  it("recognizes an own failure in a state file of 0.1.0 by the history", () => {
    const { scope: _, ...first } = own;
    const { scope: __, ...second } = others;
    const history = [{ at: 1, what: "rolled-back", from: target(1), to: target(2), seconds: 1 }] as const;
    const script = start({}, { ...remembers(first, second), history }).on(GREEN, { type: "released" });
    expect(script.on({ type: "graph", choice: none, shared: [] }).agent.memory.denied).toEqual([first]);
  });

  it("is installed after `allow` on the machine where it failed", () => {
    const script = start({}, remembers(own)).on(GREEN, { type: "released" }, { type: "graph", choice: none });
    expect(whyNotAllow(script.agent, "3.0.0")).toBe("3.0.0 is not denied on this machine");
    expect(whyNotAllow(held().agent, "2.0.0")).toBe("the agent is finalizing; see osctl update status");
    expect(script.on({ type: "allow", version: "3.0.0" }).shown).toBe("idle:");
    expect(script.on({ type: "allow", version: "2.0.0" }).shown).toBe("checking: ask-graph");
    expect(script.agent.memory.denied).toEqual([]);
    // The answer to a request from before the command.
    const denied = script.on({ type: "graph", choice: { kind: "denied", denied: [own] }, shared: [] });
    expect(denied.agent.memory.denied).toEqual([]);
  });

  it("does not start an update by `allow` when updates are disabled", () => {
    const script = start({}, remembers(own), { isEnabled: false }).on(GREEN, { type: "released" });
    expect(script.on({ type: "allow", version: "2.0.0" }).shown).toBe("idle (updates are disabled):");
    expect(script.agent.memory.denied).toEqual([]);
  });

  it("is not denied again because the boot loader still reports its earlier rollback", () => {
    const rolledBack = { ...target(2), reason: "kernel panic" };
    const history = [{ at: 1, what: "rolled-back", from: target(1), to: target(2), seconds: 1 }] as const;
    expect(start({ rolledBack }, { ...EMPTY_MEMORY, history }).shown).toBe("starting: resume-lock run-gate");
    // The power was cut before the new trial was written, and after it.
    const locked = { ...attempt("locked"), history };
    expect(start({ rolledBack, bootId: "boot-2" }, locked).shown).toBe("starting: resume-lock run-gate");
    const armed = { ...attempt("armed"), history };
    expect(start({ rolledBack, bootId: "boot-2" }, armed).shown).toBe("rolled-back: resume-lock share-denial");
  });
});

describe("commands", () => {
  it("`now` requests eagerly, skips the reboot window, and shortens the health check", () => {
    const script = idle().on({ type: "command", command: "now" });
    expect(script.effects).toEqual([{ do: "ask-graph", isEager: true }]);
    script.on(offer(2), { type: "pulled" }, { type: "staged", deployment: "d2" });
    expect(script.effects[0]).toMatchObject({ do: "take-lock", ignoreWindow: true });
    script.on({ type: "locked" }, { type: "cleared", verdict: { kind: "clear" } });
    expect(script.effects).toMatchObject([{ do: "run-gate", deadlineMs: 15_000 }]);
    expect(script.on(RED).shown).toBe("finalizing: finalize");
  });

  it("`now` on an unhealthy machine releases the lock from before the restart", () => {
    const script = start().on(RED, { type: "command", command: "now" });
    expect(script.shown).toBe("checking: cancel-lock ask-graph");
  });

  it("`now` ends the wait for the reboot window", () => {
    const script = idle().on({ type: "tick" }, offer(2), { type: "pulled" }, { type: "staged", deployment: "d2" });
    script.on({ type: "lock-waiting", what: "window" }, { type: "command", command: "now" });
    expect(script.shown).toBe("waiting-for-lock: cancel-lock take-lock wait 300s");
  });

  it("`rollback` acquires the lock, rolls back, and denies the version on this machine only", () => {
    const script = idle().on({ type: "command", command: "rollback" });
    expect(script.shown).toBe("waiting-for-lock: take-lock wait 300s");
    expect(script.on({ type: "locked" }, GREEN).shown).toBe("finalizing: finalize");
    expect(script.agent.memory.attempt).toMatchObject({
      kind: "rollback",
      target: target(0),
      from: target(1),
      step: "locked",
    });
    expect(script.on({ type: "finalized" }).shown).toBe("rebooting: reboot wait 600s");
    const after = start({ booted: deployed(0), isTrial: true, bootId: "boot-2" }, script.agent.memory);
    after.on(GREEN, { type: "marked-good" }, { type: "released" });
    expect(after.agent.memory.history).toMatchObject([{ what: "reverted", from: target(1), to: target(0) }]);
    expect(after.agent.memory.denied).toMatchObject([{ ...target(1), reason: "rolled back by an operator" }]);
  });

  it.each<[string, Agent, "check" | "now" | "rollback", string | undefined]>([
    ["busy", held().agent, "check", "the agent is finalizing; see osctl update status"],
    [
      "no older deployment",
      start({ previous: undefined } as unknown as BootFacts).agent,
      "rollback",
      "there is no older deployment to go back to",
    ],
    ["idle", idle().agent, "now", undefined],
    [
      "before the health gate has ended",
      start().agent,
      "check",
      "it is not known yet whether this machine is healthy; osctl update now checks for an update anyway",
    ],
    ["unhealthy", start().on(RED).agent, "check", undefined],
    ["unhealthy, but with a command", start().on(RED).agent, "now", undefined],
  ])("%s: refused or not", (_title, agent, name, want) => expect(whyNot(agent, name)).toBe(want));
});

it("boots a new boot loader, and is healthy again, before it releases the lock", () => {
  const booted = deployed(2);
  const trial = start({ booted, isTrial: true }, attempt("armed", { excused: ["own"] }));
  expect(trial.on(GREEN, { type: "marked-good", hasNewLoader: true }).shown).toBe("rebooting: reboot wait 600s");
  const saved = parseMemory(encodeMemory(trial.agent.memory));
  // A restart of the agent does not replace the reboot.
  expect(start({ booted }, saved).shown).toBe("rebooting: reboot wait 600s");

  const after = start({ booted, bootId: "boot-2" }, saved);
  expect(after.effects).toMatchObject([{ do: "resume-lock" }, { do: "run-gate", excused: ["own"] }]);
  expect(after.on(RED).shown).not.toContain("release-lock");
  expect(after.on({ type: "tick" }, GREEN).shown).toBe("good: release-lock");
  expect(after.on({ type: "released" }).step).toBeUndefined();
});

describe("a disk that is missing after an update", () => {
  const goBack = (failures: readonly string[]) =>
    start({ booted: deployed(2), isTrial: true, bootId: "boot-2" }, attempt("armed")).on({ ...RED, failures }).agent
      .memory;
  const rolledBack = { ...target(2), reason: "the health gate failed" };

  it.each([
    ["is not blamed on the version if the old one lacks it, too", ["conditions/RaidDegraded"], true, false],
    ["is blamed on the version if the rollback brings it back", ["conditions/RaidDegraded"], false, true],
    ["does not excuse another failure", ["conditions/RaidDegraded", "fleetd"], true, true],
  ])("%s", (_, failures, lacksDisk, isDenied) => {
    const boot = { bootId: "boot-3", rolledBack, lacksDisk };
    const back = start(boot, parseMemory(encodeMemory(goBack(failures))));
    expect(back.agent.memory.denied.length > 0).toBe(isDenied);
    // The agent may start again while the boot loader still reports the rollback.
    expect(start(boot, back.agent.memory).agent.memory.denied.length > 0).toBe(isDenied);
  });
});
