export { applyV2, type V2Outcome } from "./apply.ts";
export { V2DataError, V2Error } from "./errors.ts";
export type { V2Change } from "./events.ts";
export { readRecord, V2_KIND, type V2Records } from "./records.ts";
export { V2Store, type V2View } from "./store.ts";
export { treeRecords, type V2Entry, type V2Tree } from "./tree.ts";
