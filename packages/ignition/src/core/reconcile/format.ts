import type { ChangePlan } from "./plan.ts";
import type { Command } from "./state.ts";

const SIGNS = { add: "+", change: "~", remove: "-", keep: "!" } as const;
/** Folder with the files that a changed configuration replaced although somebody had changed them. */
export const REPLACED = "/var/lib/ignition/replaced";

/** Describes what a configuration changes on a machine, as text for people. */
export function formatPlan(plan: ChangePlan): string {
  const { nodes, accounts, kernelArguments, commands, later, unsupported } = plan;
  const changes = [
    ...accounts.map(({ subject, does, details }) => entry(does, subject, details)),
    ...nodes.map(({ path, does, isDrift, isLost, details }) => {
      const drift = isDrift && does === "change" ? " (drift: it was changed by hand)" : "";
      const copy = isLost ? [`a copy of the old one stays in ${REPLACED}`] : [];
      return entry(does, `${path}${drift}`, [...details, ...copy]);
    }),
    ...(kernelArguments === undefined ? [] : [entry("change", "kernel arguments", kernelArguments)]),
  ];
  const sections = [
    changes.join(""),
    section("Then it runs:", commands.map(formatCommand)),
    section("Only at the next start of the machine:", later),
    section("Not changed by this command:", unsupported),
    `Plan: ${countsOf(plan, "to ")}.\n`,
  ];
  return sections.filter((one) => one !== "").join("\n");
}

/** Returns how many things are added, changed and removed. */
export function countsOf({ nodes, accounts, kernelArguments }: ChangePlan, to = ""): string {
  const others = kernelArguments === undefined ? [] : [{ does: "change" }];
  const count = (what: string) => [...nodes, ...accounts, ...others].filter(({ does }) => does === what).length;
  const words = to === "" ? ["added", "changed", "removed"] : ["to add", "to change", "to remove"];
  return ["add", "change", "remove"].map((what, i) => `${count(what)} ${words[i]}`).join(", ");
}

export const formatCommand = (command: Command): string => command.map(visible).join(" ");

const entry = (does: keyof typeof SIGNS, subject: string, details: readonly string[]): string =>
  [`${SIGNS[does]} ${visible(subject)}\n`, ...details.map((line) => `    ${visible(line)}\n`)].join("");

const section = (title: string, lines: readonly string[]): string =>
  lines.length === 0 ? "" : `${title}\n${lines.map((line) => `  ${visible(line)}\n`).join("")}`;

/** Shows control characters, which would otherwise control the terminal. */
const visible = (text: string): string =>
  text.replaceAll(/(?!\t)[\p{Cc}\p{Cf}]/gu, (one) => `\\u{${(one.codePointAt(0) ?? 0).toString(16)}}`);
