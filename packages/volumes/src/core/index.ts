export * from "./location.ts";
export * from "./reports.ts";
export { reportsDamage } from "./restic-failures.ts";
export type * from "./tasks.ts";
