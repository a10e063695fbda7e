import { expect, it } from "vitest";
import { nextStep, parseStrategy, type RebootView } from "./strategy.ts";

const OPEN = { isOpen: true, opensAtMs: 1_000, closesAtMs: 9_000 };
const CLOSED = { isOpen: false, opensAtMs: 7_000, closesAtMs: 9_000 };
const view = (changes: Partial<RebootView>): RebootView => ({
  strategy: "etcd-lock",
  window: undefined,
  jitterMs: 0,
  nowMs: 5_000,
  isHolding: false,
  unreachableMs: 0,
  patienceMs: 60_000,
  quorum: undefined,
  ...changes,
});
const show = (changes: Partial<RebootView>) => {
  const step = nextStep(view(changes));
  if (step.do === "wait")
    return `wait${step.releasesLock ? ", release the lock" : ""}, until ${step.untilMs}: ${step.reason}`;
  if (step.do === "lock") return `lock before ${step.beforeMs}`;
  if (step.do === "go") return step.withLock ? "go with the lock" : "go";
  return step.do === "refuse" ? `refuse: ${step.reason}` : step.do;
};
const NO = { ok: false, reason: "no quorum" } as const;
const YES = { ok: true } as const;

it.each<[string, Partial<RebootView>, string]>([
  ["off refuses a reboot", { strategy: "off" }, "refuse: the reboot strategy is off"],
  ["reboot only checks the quorum", { strategy: "reboot" }, "ask-quorum"],
  ["reboot goes ahead when the quorum holds", { strategy: "reboot", quorum: YES }, "go"],
  [
    "reboot waits for its window",
    { strategy: "reboot", window: CLOSED, quorum: YES },
    "wait, until 7000: waiting for the reboot window",
  ],
  [
    "waits for the machine's own delay within the window",
    { strategy: "reboot", window: OPEN, jitterMs: 3_900, nowMs: 4_000 },
    "wait, until 4900: waiting for this machine's turn in the reboot window",
  ],
  [
    "the delay is at most half of the window",
    { strategy: "reboot", window: OPEN, jitterMs: 8_000, nowMs: 5_000 },
    "ask-quorum",
  ],
  ["etcd-lock waits for the window first", { window: CLOSED }, "wait, until 7000: waiting for the reboot window"],
  ["etcd-lock then takes the lock before the window closes", { window: OPEN }, "lock before 9000"],
  ["etcd-lock then checks the quorum", { window: OPEN, isHolding: true }, "ask-quorum"],
  ["etcd-lock then goes ahead", { window: OPEN, isHolding: true, quorum: YES }, "go with the lock"],
  [
    "releases the lock when the window closed while it waited",
    { window: CLOSED, isHolding: true, quorum: YES },
    "wait, release the lock, until 7000: waiting for the reboot window",
  ],
  [
    "releases the lock when the quorum would be lost",
    { isHolding: true, quorum: NO },
    "wait, release the lock, until undefined: no quorum",
  ],
  ["etcd-lock never reboots without the lock", { unreachableMs: 1e9, quorum: YES }, "lock before undefined"],
  [
    "best-effort takes the lock",
    { strategy: "best-effort", unreachableMs: 59_000, quorum: YES },
    "lock before undefined",
  ],
  [
    "best-effort goes ahead without the lock after its patience",
    { strategy: "best-effort", unreachableMs: 60_000, quorum: YES },
    "go",
  ],
  [
    "best-effort checks the quorum also without the lock",
    { strategy: "best-effort", unreachableMs: 60_000, quorum: NO },
    "wait, until undefined: no quorum",
  ],
])("%s", (_title, changes, want) => expect(show(changes)).toBe(want));

it("parses the names of strategies in any case", () => {
  expect(["", "reboot", "etcd-lock", "best-effort", "off", "Off"].map(parseStrategy)).toEqual([
    "reboot",
    "reboot",
    "etcd-lock",
    "best-effort",
    "off",
    "off",
  ]);
  expect(() => parseStrategy("now")).toThrow("unknown strategy: now (one of reboot, etcd-lock, best-effort, off)");
  expect(() => parseStrategy("off # for now")).toThrow("a comment needs a line of its own");
});
