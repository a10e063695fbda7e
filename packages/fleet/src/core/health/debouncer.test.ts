import { expect, it } from "vitest";
import type { Finding } from "../conditions.ts";
import { Debouncer } from "./debouncer.ts";

/** Each character is a round. A letter is the type of a finding, in upper case for a problem and in lower case for a notice. */
function play(rounds: string, more: Partial<Finding>, roundMs = 5_000): string {
  const debouncer = new Debouncer();
  const common = { kind: "service", name: "web", group: "replicas", message: "", afterMs: 10_000, ...more } as const;
  return rounds.replaceAll(/./g, (letter, i: number) => {
    const type = letter.toUpperCase();
    const finding: Finding = { ...common, type, severity: type === letter ? "problem" : "notice" };
    const [shown] = debouncer.update(letter === "." ? [] : [finding], i * roundMs);
    return shown?.severity === "notice" ? shown.type.toLowerCase() : (shown?.type ?? ".");
  });
}

it.each([
  ["ignores short faults", "AA.AA.", "......", {}],
  ["reports a lasting fault, and clears it at once", "AAAA.", "..AA.", {}],
  ["bridges a gap", "AAA.A..", "..AAAA.", { lingerMs: 10_000 }],
  ["shows a notice during the grace period", "AAAAAA", "..aaAA", { graceMs: 20_000 }],
  ["lets a consequence end after its cause", "aaAA.", "aaaa.", { afterMs: 0 }],
  ["reports a consequence that outlasts its cause", "aaaAAA", "..aaaA", {}],
  ["keeps a problem that gets an excuse", "AAAbbbb", "..AAAAA", {}],
  ["changes the type only if the new one lasts", "ABABABBB", "..AAAAAB", {}],
])("%s", (_, rounds, expected, more) => {
  expect(play(rounds, more)).toBe(expected);
});

it("does not count a stall of fleetd", () => {
  expect(play("AA", { afterMs: 15_000 }, 60_000)).toBe("..");
});

it("starts a shorter grace period afresh", () => {
  const debouncer = new Debouncer();
  const finding = { kind: "service", name: "web", type: "ServiceDown", severity: "problem", message: "" } as const;
  const shown = [900, 900, 900, 20, 20, 20].flatMap((seconds, i) =>
    debouncer.update([{ ...finding, graceMs: 1_000 * seconds }], 10_000 * i),
  );
  expect(shown.findIndex(({ severity }) => severity === "problem")).toBe(5);
});
