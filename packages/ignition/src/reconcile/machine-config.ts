import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { readConfig } from "../core/config.ts";
import { type Finding, formatFinding } from "../core/report.ts";
import type { Config } from "../core/schema.ts";
import { FilesDirectory } from "../files-directory.ts";
import { wholeConfig } from "../for-machine.ts";
import { readPlatformConfig } from "../platform-config.ts";
import { nameOf } from "../stages/files/content.ts";
import type { ApplyOptions } from "../stages/files/files.ts";

export interface MachineConfig {
  /** Undefined if there are errors. */
  readonly config: Config | undefined;
  /** Errors and warnings, each with its file and line. */
  readonly findings: readonly string[];
}

/**
 * Reads a configuration as a machine carries it out: with those of the system and the platform, with everything that it refers to, and translated for Keelson.
 *
 * @param source a file, `-` for the standard input, or a URL
 */
export async function readMachineConfig(
  source: string,
  options: Pick<ApplyOptions, "signal" | "log">,
): Promise<MachineConfig> {
  const isUrl = /^https?:\/\//.test(source);
  const name = isUrl ? nameOf(source) : source === "-" ? "<stdin>" : source;
  const text = isUrl
    ? JSON.stringify({ ignition: { version: "3.6.0", config: { replace: { source } } } })
    : source === "-"
      ? (await buffer(process.stdin)).toString()
      : await readFile(source, "utf8");
  const isFile = !isUrl && source !== "-";
  const read = readConfig(text, {
    ...(isFile ? { local: new FilesDirectory(dirname(source)) } : {}),
    gzip: gzipSync,
  });
  const format = (findings: readonly Finding[]) => findings.map((finding) => formatFinding(finding, name));
  if (read.config === undefined) return { config: undefined, findings: format(read.findings) };
  const commandLine = await readFile("/proc/cmdline", "utf8");
  const { config, findings } = await wholeConfig(read.config, { ...options, commandLine }, [
    await readPlatformConfig(),
  ]);
  const hasErrors = findings.some(({ level }) => level === "error");
  return { config: hasErrors ? undefined : config, findings: format([...read.findings, ...findings]) };
}
