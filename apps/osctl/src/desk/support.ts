import { gzipSync } from "node:zlib";
import type { Line } from "@keelson/desk";
import { replaceFile } from "@keelson/host/files";
import { formatErrorChain } from "@keelson/types";
import type { Command } from "commander";
import type { Io } from "../io.ts";
import { askAll, chosen, type DeskFlags, machineCommand, openDesk, printJson } from "./common.ts";
import { formatLine } from "./logs.ts";

const LINES = 5_000;
const FACTS = ["status", "services", "top", "disks", "network", "update-status", "update-history"] as const;
/** Only Keelson's own: the logs of units, and what systemd says about them, may have passwords. */
const LOGS = ["kernel", "etcd", "fleetd", "updated"];

/** Removes tokens, private keys, and passwords in URLs. No program of Keelson logs them; this is for what others pass on. */
export function withoutSecrets(text: string): string {
  return text
    .replace(/keelson\d+\.[\w.-]+/g, "TOKEN")
    .replace(/-----BEGIN [A-Z ]*PRIVATE KEY-----[^]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/g, "KEY")
    .replace(/(?<=:\/\/)[^/\s"@]+@/g, "");
}

/** Creates `osctl support-bundle`. */
export function supportCommand(io: Io): Command {
  return machineCommand(
    "support-bundle [file]",
    "write states and logs to bundle.tar.gz, without keys, and without texts and logs of units",
  ).action(async (file: string = "bundle.tar.gz", flags: DeskFlags) => {
    const desk = await openDesk(io);
    const answers = await askAll(desk, chosen(desk, flags), filesOf);
    const files: (readonly [string, string])[] = answers.flatMap((one) => {
      const own = "value" in one ? one.value : [["error.txt", one.error] as const];
      return own.map(([name, text]) => [`${one.machine.name}/${name}`, text] as const);
    });
    files.push(["cluster.json", await desk.cluster().then((info) => JSON.stringify(info, null, 2), formatErrorChain)]);
    const { encodeTar } = await import("@keelson/oci");
    const entries = files.map(
      ([path, text]) =>
        ({ path: `bundle/${path}`, kind: "file", content: Buffer.from(`${withoutSecrets(text)}\n`) }) as const,
    );
    await replaceFile(file, gzipSync(encodeTar(entries)), { mode: 0o600 });
    if (flags.output === "json") printJson(io, { file, files: files.map(([path]) => path) });
    else io.out(`${file}: ${files.length} files; without keys, and without texts, variables and logs of units\n`);
  });
}

/** What a machine cannot tell is in its file as the reason. */
async function filesOf(line: Line): Promise<(readonly [string, string])[]> {
  await line.call("status", {});
  const files: (readonly [string, string])[] = [];
  for (const name of FACTS)
    files.push([
      `${name}.json`,
      await line.call(name, {}).then((facts) => JSON.stringify(facts, null, 2), formatErrorChain),
    ]);
  for (const unit of LOGS) {
    const lines = Array.fromAsync(line.stream("logs", { unit, lines: LINES, follow: false }), formatLine);
    files.push([`${unit}.log`, await lines.then((all) => all.join("\n"), formatErrorChain)]);
  }
  return files;
}
