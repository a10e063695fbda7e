import { dirname } from "node:path";
import { gzipSync } from "node:zlib";
import { readText } from "@keelson/cli/input";
import type { Io } from "../io.ts";

/** Returns a configuration as Ignition JSON with its local files, and optionally with one more file that only root can read. Prints its warnings. */
export async function translate(
  file: string,
  io: Io,
  secret?: { readonly path: string; readonly text: string },
): Promise<string> {
  if (/^https?:\/\//.test(file))
    return JSON.stringify({ ignition: { version: "3.6.0", config: { replace: { source: file } } } });
  const ignition = await import("./config-reader.ts");
  const { config, findings } = ignition.readConfig(await readText(file), {
    local: new ignition.FilesDirectory(dirname(file)),
    gzip: gzipSync,
  });
  for (const finding of findings) io.err(`${ignition.formatFinding(finding, file)}\n`);
  if (config === undefined) throw new Error(`${file} has errors`);
  const json = JSON.parse(ignition.formatConfig(config, 0)) as {
    storage?: { files?: readonly { readonly path: string }[] };
  };
  if (secret === undefined) return JSON.stringify(json);
  const added = {
    path: secret.path,
    mode: 0o600,
    overwrite: true,
    contents: { source: `data:,${encodeURIComponent(secret.text)}` },
  };
  const others = (json.storage?.files ?? []).filter(({ path }) => path !== secret.path);
  return JSON.stringify({ ...json, storage: { ...json.storage, files: [...others, added] } });
}
