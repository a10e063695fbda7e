import { readFile } from "node:fs/promises";
import { Bootlog, SectorFile } from "./bootlog.ts";
import { EspBootControl } from "./control.ts";
import { BootStateError } from "./core/errors.ts";
import { ESP_PATHS } from "./core/layout.ts";
import { findLayer } from "./core/system-disk.ts";
import { readBootFiles, readImageArguments } from "./deployment.ts";
import { MountedEsp } from "./esp-fs.ts";
import { lockBootlog } from "./lock.ts";
import { openMirroredBoot } from "./mirror/open.ts";
import type { BootControl } from "./port.ts";

/** Options of {@link openBoot}. */
export interface OpenBootOptions {
  /** Mount point of the ESP, which must be writable. */
  readonly esp: string;
  /** Device file of the bootlog partition. */
  readonly bootlog: string;
  /** Kernel command line. Default: that of the running kernel. */
  readonly cmdline?: string;
}

/**
 * Opens the boot configuration of a machine. A mirror has two ESPs and two bootlogs, at paths of their own.
 *
 * @throws BootStateError the directory is not an ESP with boot entries, or the bootlog is not readable
 */
export async function openBoot(options: OpenBootOptions): Promise<BootControl> {
  const cmdline = options.cmdline ?? (await readFile("/proc/cmdline", "utf8"));
  const mirror = findLayer(cmdline, "mirror");
  if (mirror !== undefined) return await openMirroredBoot(mirror, cmdline);
  const esp = new MountedEsp(options.esp);
  if ((await esp.list(ESP_PATHS.entries)).length === 0) {
    throw new BootStateError(`${options.esp} is no ESP with boot entries: is it mounted?`, { esp: options.esp });
  }
  const bootlog = new Bootlog(new SectorFile(options.bootlog));
  await bootlog.read().catch((cause: unknown) => {
    throw new BootStateError(`cannot read the bootlog ${options.bootlog}`, { bootlog: options.bootlog }, { cause });
  });
  const lock = () => lockBootlog(options.bootlog);
  return new EspBootControl({ esp, bootlog, cmdline, readBootFiles, readImageArguments, lock });
}
