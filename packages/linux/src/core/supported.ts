import type { UnitDocument } from "@keelson/unit";

const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/).filter((word) => word !== ""));

/** Settings that the embedded manager supports. */
const HONOURED: Readonly<Record<string, ReadonlySet<string>>> = {
  Unit: words(`
    Requires Requisite BindsTo PartOf Wants After Before Conflicts
    StartLimitIntervalSec StartLimitInterval StartLimitBurst`),
  Service: words(`
    Type RemainAfterExit ExecStartPre ExecStart ExecStartPost ExecStop ExecStopPost
    Restart RestartSec SuccessExitStatus RestartPreventExitStatus RestartForceExitStatus StartLimitInterval StartLimitBurst
    TimeoutSec TimeoutStartSec TimeoutStopSec KillMode KillSignal FinalKillSignal SendSIGKILL SendSIGHUP
    Environment EnvironmentFile LoadCredential PassEnvironment UnsetEnvironment WorkingDirectory StandardOutput StandardError`),
};

/** Settings that are ignored without a warning: descriptions, and the order of the boot. */
const HARMLESS: Readonly<Record<string, ReadonlySet<string>>> = {
  Unit: words("Description Documentation DefaultDependencies CollectMode SourcePath IgnoreOnIsolate"),
  // NotifyAccess is not enforced: any process of the unit may report readiness.
  Service: words(
    "NotifyAccess SyslogIdentifier SyslogFacility SyslogLevel SyslogLevelPrefix GuessMainPID OOMScoreAdjust ExecReload",
  ),
};

/** Returns a warning for each setting without an effect. */
export function unsupportedSettings(document: UnitDocument): string[] {
  const warnings = new Set<string>();
  for (const node of document.nodes) {
    if (node.type !== "option" || node.section === "Install" || node.section.startsWith("X-")) continue;
    if (node.name.startsWith("X-")) continue;
    const known = Object.hasOwn(HONOURED, node.section) ? HONOURED[node.section] : undefined;
    if (known === undefined) warnings.add(`the section [${node.section}] is not supported here and has no effect`);
    else if (!known.has(node.name) && HARMLESS[node.section]?.has(node.name) !== true) {
      warnings.add(`${node.name}= in [${node.section}] is not supported here and has no effect`);
    }
  }
  return [...warnings];
}
