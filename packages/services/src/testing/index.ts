// The judge's scripts, for the test that types them on real servers.
export {
  type Command,
  formatCommand,
  hasFlag,
  parseDuration,
  readFlag,
  readWord,
  type Service,
  type Verb,
} from "./judge/script.ts";
export { writeDisasters } from "./judge/stories.ts";
