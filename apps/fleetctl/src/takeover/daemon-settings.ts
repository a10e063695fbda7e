// Docker's daemon can give settings to every container, which no Compose file shows.
import { isJsonObject, parseJsonObject } from "@keelson/types";
import type { Findings } from "./findings.ts";
import { listSuccessions } from "./matching.ts";
import type { Comparison } from "./situation.ts";

/** Prints the settings of each daemon, from the file that its command line names or from the usual one. */
const PRINT = `for comm in $(grep -lx dockerd /proc/[0-9]*/comm 2>/dev/null); do
  process=\${comm%/comm}
  [ "$process/ns/pid" -ef /proc/self/ns/pid ] && [ "$(stat -c %u "$process")" = 0 ] || continue
  file=$(tr '\\0' ' ' <"$process/cmdline" | sed -n 's/.*--config-file[= ]\\([^ ]*\\).*/\\1/p')
  cat "$process/root\${file:-/etc/docker/daemon.json}" 2>/dev/null || :
  break
done`;

/** The daemon's settings, each with the key of a service that has the same effect. */
const KEYS: Readonly<Record<string, string>> = {
  dns: "dns",
  "dns-search": "dns_search",
  "default-ulimits": "ulimits",
  "no-new-privileges": "security_opt",
};

function isSet(value: unknown): boolean {
  const hasItems = (Array.isArray(value) || isJsonObject(value)) && Object.keys(value).length > 0;
  return value === true || hasItems;
}

/** Refuses services that rely on a default of the daemon. */
export async function checkDaemonSettings(
  { site, project, docker, replicas }: Comparison,
  findings: Findings,
): Promise<void> {
  const settings = parseJsonObject(await site.docker.run(PRINT)) ?? {};
  const services = new Set(listSuccessions(replicas, docker.containers).map(({ container }) => container.service));
  for (const [setting, key] of Object.entries(KEYS)) {
    if (!isSet(settings[setting])) continue;
    const relying = [...services].filter((name) => {
      const service = project.services.get(name);
      // Only a container with a network of its own can have name servers of its own.
      const isSharing = key.startsWith("dns") && service?.peek("network_mode") !== undefined;
      return !isSharing && service?.peek(key) === undefined;
    });
    if (relying.length > 0)
      findings.refuse(
        `Docker's daemon.json gives ${relying.join(", ")} the setting "${setting}": ${JSON.stringify(settings[setting])}. Keelson does not read that file, so write ${key}: for them in the Compose file`,
      );
  }
}
