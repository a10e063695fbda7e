// Names that release d5316283 added, written by scripts/record-api.ts. An error here means that one is gone: keep it as a deprecated alias.
type Has<T, Members extends keyof T> = Members;

export type Released = [
  Has<import("@keelson/oci").UserFiles, "passwdAccess">,
  Has<import("@keelson/unit").JournalOptions, "isCurrentBootOnly">,
  Has<import("@keelson/unit").UnitSyntaxError, "problem">,
  Has<typeof import("@keelson/unit").containerMounts, never>,
  Has<typeof import("@keelson/unit").isRequirementKey, never>,
  Has<typeof import("@keelson/unit").isScratchPath, never>,
  Has<typeof import("@keelson/unit").trimBlanks, never>,
  Has<typeof import("@keelson/unit").unnamedVolumeTarget, never>,
];
