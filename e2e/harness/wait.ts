import { waitFor as waitExactly } from "@keelson/cluster";
import { scaled } from "@keelson/testkit";

/** Waits until `probe` returns a value other than undefined or false. The timeout grows with the slowness of the host. */
export const waitFor: typeof waitExactly = (what, probe, options) =>
  waitExactly(what, probe, { ...options, timeoutMs: scaled(options.timeoutMs) });
