import { mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { run } from "@keelson/host/command";
import { textOf } from "../core/adapt/adapt.ts";
import { Report } from "../core/report.ts";
import type { Config } from "../core/schema.ts";

const NETWORK_FILE = /^\/etc\/systemd\/network\/([^/]+\.(?:network|netdev))$/;
const RUNTIME = "/run/systemd/network";
const SERVICES = ["systemd-networkd.service", "systemd-resolved.service"];
/** Files that can name time servers. */
const TIME_FILE = /^\/etc\/systemd\/(?:timesyncd\.conf|network\/)/;
const TIME_SETTINGS = "/run/systemd/timesyncd.conf.d/first-boot.conf";
const TIME_SERVICE = "systemd-timesyncd.service";
const WAIT_ONLINE = [
  "/usr/lib/systemd/systemd-networkd-wait-online",
  "--any",
  "--operational-state=routable",
  "--timeout=20",
] as const;
const READABLE_BY_ALL = 0o004;

/** The network of a first boot, for downloads before the configuration is written and before `sysinit.target`. */
export class EarlyNetwork {
  /** Texts of the files in {@link RUNTIME}, by name. Undefined until the network is started. */
  #files: ReadonlyMap<string, string> | undefined;

  /**
   * Starts the network as the platform describes it, or with DHCP. If that gives no address, it uses the files for networkd that `config`
   * embeds. These do not come first, since a machine may be configured in another network than the one that it is meant for.
   */
  async open(platform?: Config, config?: Config): Promise<void> {
    if (this.#files === undefined) await this.#start(networkFiles(platform));
    if (config !== undefined) await startTimeSync(config);
    const own = networkFiles(config);
    if ([...own].every(([name, text]) => this.#files?.get(name) === text)) return;
    const { exitCode } = await run(WAIT_ONLINE, { check: false, timeoutMs: Infinity });
    if (exitCode !== 0) await this.#start(own);
  }

  async #start(files: ReadonlyMap<string, string>): Promise<void> {
    await this.#removeFiles();
    await mkdir(RUNTIME, { recursive: true });
    for (const [name, text] of files) await writeFile(join(RUNTIME, name), text, { mode: 0o644 });
    this.#files = files;
    await run(["systemd-tmpfiles", "--create", "--prefix=/etc/resolv.conf"], { timeoutMs: Infinity });
    await run(["systemctl", "restart", ...SERVICES], { timeoutMs: Infinity });
  }

  /** Has the services read the settings that the configuration has written. */
  async handOver(): Promise<void> {
    if (this.#files === undefined) return;
    await this.#removeFiles();
    await rm(TIME_SETTINGS, { force: true });
    await run(["systemctl", "try-restart", ...SERVICES, TIME_SERVICE], { timeoutMs: Infinity, check: false });
  }

  async #removeFiles(): Promise<void> {
    for (const name of this.#files?.keys() ?? []) await rm(join(RUNTIME, name), { force: true });
  }
}

/**
 * Starts to set the clock, with the time servers of a configuration, of DHCP, or of Debian. No certificate is valid on a machine whose hardware
 * clock has lost the time. Nothing waits for an answer, because downloads are retried.
 */
async function startTimeSync({ storage }: Config): Promise<void> {
  const lines = storage.files
    .filter(({ path }) => TIME_FILE.test(path))
    .flatMap((file) => textOf(file, gunzipSync, new Report())?.match(/^[ \t]*(?:Fallback)?NTP[ \t]*=.*/gm) ?? []);
  await mkdir(dirname(TIME_SETTINGS), { recursive: true });
  await writeFile(TIME_SETTINGS, ["[Time]", ...lines, ""].join("\n"), { mode: 0o644 });
  // An image of the operator's may have masked the service.
  await run(["systemctl", "restart", TIME_SERVICE], { timeoutMs: Infinity, check: false });
}

/** Returns the texts of the files for networkd that a configuration embeds, by name. */
function networkFiles(config: Config | undefined): Map<string, string> {
  const files = new Map<string, string>();
  for (const file of config?.storage.files ?? []) {
    const name = NETWORK_FILE.exec(file.path)?.[1];
    // Others hold keys.
    const isPublic = ((file.mode ?? 0o644) & READABLE_BY_ALL) !== 0;
    const text = name !== undefined && isPublic ? textOf(file, gunzipSync, new Report()) : undefined;
    if (name !== undefined && text !== undefined) files.set(name, text);
  }
  return files;
}
