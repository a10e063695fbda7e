export { openVolumeHost } from "./host/host.ts";
export type * from "./port.ts";
