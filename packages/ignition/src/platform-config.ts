import { dirname } from "node:path";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { formatConfig, readConfig } from "./core/config.ts";
import { CONFIG, type Config, type ConfigFile } from "./core/schema.ts";
import { complete } from "./core/shape.ts";
import { LATEST_MINOR } from "./core/source.ts";
import { readApplied } from "./reconcile/applied.ts";

const FILE = "/var/lib/ignition/platform.ign";

/** Records what the platform has given this machine beside the user's configuration: its host name, its network and SSH keys. */
export async function savePlatformConfig(config: Config): Promise<void> {
  await makeDirectories(dirname(FILE), 0o700);
  await replaceFile(
    FILE,
    formatConfig({ ...config, ignition: { ...config.ignition, version: `3.${LATEST_MINOR}.0` } }),
    { mode: 0o600 },
  );
}

/** Returns what the platform gave this machine at its first boot. Every later configuration extends it, as the first one did. */
export async function readPlatformConfig(): Promise<Config> {
  const text = await readOptional(FILE);
  if (text === undefined) {
    const files = (await readApplied("/"))?.config.storage.files.filter(isOfPlatform) ?? [];
    return complete(CONFIG, { storage: { ...complete(CONFIG).storage, files } });
  }
  const { config } = readConfig(text);
  if (config === undefined) throw new Error(`${FILE} is damaged: remove it`);
  return config;
}

/** Recognizes the files of `formatFound` in the record of a machine whose first boot did not record them separately. */
function isOfPlatform({ path, mode, overwrite, contents }: ConfigFile): boolean {
  const isPlain = contents.compression === undefined && contents.source?.startsWith("data:,") === true;
  return (
    /^\/etc\/(?:hostname|systemd\/network\/50-[^/]+)$/.test(path) && mode === 0o644 && overwrite === true && isPlain
  );
}
