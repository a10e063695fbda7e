// What the operator learns about the live system.

/** The lines of `osctl install` that repeat the plan, or that the client reports in its own words. */
const KNOWN = [
  /^(?:\s|$)/,
  /^(?:Install Keelson OS on|Mirror it on|Erase) \/dev\//,
  /^The root partition is encrypted/,
  /^All data on th/,
  /^Keelson OS is (?:installed|recovered)\./,
  /^osctl: /,
];

/** Reports whether the operator should see a line of the installer. Any line that is not known may be a warning. */
export const isNews = (line: string): boolean => !KNOWN.some((pattern) => pattern.test(line));

/** What the client knows when the old system answers again. */
export interface Return {
  /** The time since the live system was started, unless an earlier command has started it. */
  readonly afterMs: number | undefined;
  /** How long the live system waits for a connection. */
  readonly waitMs: number;
  readonly wasReached: boolean;
  readonly network: readonly string[];
  readonly butane: string;
}

/**
 * Explains why a server has returned to its old system. With wrong network settings, the live system reboots only after
 * `waitMs`, so an earlier return has another cause.
 */
export function explainReturn({ afterMs, waitMs, wasReached, network, butane }: Return): string {
  const look = "Watch the server's console in your provider's control panel while you repeat the command";
  if (wasReached) return `The live system was reached, but then it crashed or lost its connection. ${look}`;
  if (afterMs !== undefined && afterMs < waitMs)
    return `The server returned too early for a fault of the network, so the live system has crashed or has not started. ${look}, or try another --flavor`;
  return `The live system could not be reached with ${network.join("; ")}. If that is wrong, correct ${butane}, and repeat the command with --network-from file. Otherwise the live system may have crashed. ${look}`;
}
