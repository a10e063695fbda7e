import { run } from "@keelson/host/command";
import { ProxyError } from "./port.ts";

/** Runs a verb of systemctl for some of the proxy's units. @throws ProxyError */
export async function systemctl(verb: string, ...units: readonly string[]): Promise<void> {
  if (units.length === 0) return;
  // `fail`: during a shutdown the unit must not start again.
  const argv = ["systemctl", "--job-mode=fail", verb, ...units.map((unit) => `${unit}.service`)] as const;
  const { exitCode, stderr } = await run(argv, { timeoutMs: 120_000, check: false });
  if (exitCode !== 0)
    throw new ProxyError(
      `${stderr.split("\n")[0]} (see: journalctl -u ${units[0]}; it needs the packages haproxy, dnsmasq-base and nftables)`,
    );
}
