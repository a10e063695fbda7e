// For compose and deploy, which build and edit files before their conversion, and for ignition. These names may change with the code that uses them.
export { type ConvertedService, convertParsedFiles } from "./core/files.ts";
export { formatPosition, type Position } from "./core/input.ts";
export { type Assignment, type ParsedFile, parseQuadletFile, parseUnitFile } from "./core/parsed-file.ts";
export { ContainerSection, type Entry, entryOf, splitEntry } from "./core/section.ts";
export { parseQuadletFiles } from "./core/sources.ts";
export { overlaps, parseSubnet } from "./core/subnet.ts";
export { hasOtherIds } from "./core/user-namespace.ts";
