export * from "./location.ts";
export * from "./reports.ts";
export type * from "./tasks.ts";
