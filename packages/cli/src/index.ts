export { formatDuration, VERSION } from "@keelson/types";
export { addFlagAlias } from "./aliases.ts";
export { type CommandHelp, describeCommand } from "./command-help.ts";
export { type CommanderLine, commanderLine, commanderWords } from "./commander.ts";
export { byteText, hasOtherBytes, quoteText, textBytes } from "./core/byte-text.ts";
export { type CommandLine, type CommandNode, readCommandLine } from "./core/command-line.ts";
export { COMPLETION_SHELLS, type Completion, type CompletionModel } from "./core/completion.ts";
export { decodeText } from "./core/decode-text.ts";
export { ETCD_EXIT, ExitError, FlagError, UnknownCommandError } from "./core/errors.ts";
export { type Flag, invalidValue } from "./core/flags.ts";
export { type GoCommandLine, type GoFlag, goFlagUsage, parseGoFlags } from "./core/go-flags.ts";
export { isGoValue, parseGoBool, parseGoInteger, type ValueKind } from "./core/go-values.ts";
export { formatAge, formatAgo, formatBytes, formatSize } from "./core/quantities.ts";
export {
  flagOfSetting,
  parseDuration,
  parseList,
  parseSwitch,
  type Setting,
  SettingError,
  Settings,
  type SettingTable,
  type SettingTexts,
  settingsOfEnvironment,
  variableOfSetting,
} from "./core/settings.ts";
export { parseStringSlice } from "./core/string-slice.ts";
export { didYouMean, similarNames } from "./core/suggest.ts";
export { alignTabs, borderedTable, spacedTable, tabTable } from "./core/tables.ts";
export { runEtcdTool } from "./etcd-tool.ts";
export { addLoginFlags, type LoginFlags, readLogin } from "./login.ts";
export { filePath, processArguments, processEnvironment } from "./process-text.ts";
export {
  addSettingOptions,
  addStandardCommands,
  completeWith,
  completionOf,
  EXIT,
  runCommander,
  type StandardOptions,
  settingsOfFlags,
} from "./program.ts";
