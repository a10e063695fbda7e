// For fleetctl, which edits a file before its conversion, and for ignition. These names may change with the code that uses them.
export type { MergedFile } from "./core/dropins.ts";
export { ContainerSection, type Entry, entryOf, splitEntry } from "./core/section.ts";
export { collectSources } from "./core/sources.ts";
export { overlaps, parseSubnet } from "./core/subnet.ts";
