export { publishedPorts, runtimeArguments, type StartCommand, startCommands } from "./container-commands.ts";
export {
  formatUnit,
  parseUnit,
  UNIT_BYTES_MAX,
  UNIT_LINE_LENGTH_MAX,
  type UnitDocument,
  type UnitNode,
  unfoldValue,
  valueOf,
  valuesOf,
} from "./document.ts";
export { addOption, removeOption, setOption } from "./edit.ts";
export {
  ENVIRONMENT_FILE_LENGTH_MAX,
  isVariableName,
  parseEnvironment,
  parseEnvironmentFile,
} from "./environment.ts";
export {
  RequirementsError,
  UnitManagerError,
  UnitManagerUnavailableError,
  UnitNameError,
  UnitNotLoadedError,
  UnitSyntaxError,
  UnitValueError,
  unitTakenError,
} from "./errors.ts";
export { EXEC_COMMANDS_MAX, type ExecCommand, expandVariables, parseExec } from "./exec.ts";
export { type GlobResult, globMatches, matchGlob } from "./glob.ts";
export { JOURNAL_TEXT_MAX } from "./journal-limits.ts";
export {
  isInstance,
  isTemplate,
  isUnitName,
  parseUnitName,
  UNIT_NAME_LENGTH_MAX,
  type UnitNameInfo,
  validateUnitName,
} from "./name.ts";
export { checkOptions, formatOptions, hashOptions, parseOptions, shortHash, type UnitOption } from "./options.ts";
export type {
  ActiveState,
  JobOptions,
  JobResult,
  JournalEntry,
  JournalOptions,
  JournalQuery,
  LoadState,
  UnitFile,
  UnitManager,
  UnitStatus,
} from "./ports.ts";
export {
  checkRequirements,
  expandFleetSpecifiers,
  FLEET_SECTION,
  isRequirementKey,
  metadataMatches,
  nameInheritedLabel,
  type ParsedRequirements,
  parseRequirements,
  REPLICA_SECTION,
  type Requirements,
} from "./requirements.ts";
export { parseReservation, parseSize, type Reservation, type Resources } from "./reserve.ts";
export { expandSpecifiers, type SpecifierHost, unescapeName } from "./specifiers.ts";
export { trimBlanks } from "./text.ts";
export { isScratchPath, unnamedVolumePath, unnamedVolumeTarget } from "./unnamed-volumes.ts";
export { parseBoolean, parseSignal, parseTimeSpan, SIGNALS, signalName } from "./values.ts";
export { containerMounts } from "./volumes.ts";
export { quoteWord, splitWords, type Word } from "./words.ts";
