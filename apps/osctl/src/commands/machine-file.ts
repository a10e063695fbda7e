import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { gzipSync } from "node:zlib";
import { decodeText } from "@keelson/cli";
import { requestText } from "@keelson/host/http";
import type { Io } from "../io.ts";

/** Reads a file or URL as Ignition JSON, and checks it as a first boot does. What it refers to is fetched by the machine. */
export async function readMachineFile(source: string, io: Io): Promise<string> {
  const ignition = await import("@keelson/ignition");
  const url = /^https?:\/\//.test(source) ? new URL(source) : undefined;
  const name = url === undefined ? source : url.origin + url.pathname;
  const { config, findings } =
    url === undefined
      ? ignition.readConfig(decodeText(await readFile(source), name), {
          local: new ignition.FilesDirectory(dirname(source)),
          gzip: gzipSync,
        })
      : ignition.readConfig(await download(url, name, io));
  const report = new ignition.Report();
  if (config !== undefined) await ignition.checkBeforeInstalling(config, report);
  const all = [...findings, ...report.findings];
  for (const finding of all) io.err(`${ignition.formatFinding(finding, name)}\n`);
  if (config === undefined || all.some(({ level }) => level === "error")) throw new Error(`${name} has errors`);
  return ignition.formatConfig(config, 0);
}

async function download(url: URL, name: string, { signal }: Io): Promise<string> {
  const { status, body } = await requestText({ url, timeoutMs: 120_000, bytesMax: 16 << 20, signal });
  if (status !== 200) throw new Error(`could not download ${name}: the server returned HTTP status ${status}`);
  return body;
}
