import { gzipSync } from "node:zlib";
import type { Connection } from "@keelson/admin-client";
import { replaceFile } from "@keelson/host/files";
import { formatReleased } from "@keelson/trust";
import { formatErrorChain } from "@keelson/types";
import type { Command } from "commander";
import { MONITORING_HELP } from "../help/monitoring.ts";
import type { Io } from "../io.ts";
import { askAll, chosen, type MachineFlags, machineCommand, openClient, printJson } from "./common.ts";
import { formatLine } from "./logs.ts";

const LINES = 5_000;
const FACTS = ["status", "services", "top", "disks", "network", "boots", "update-status", "update-history"] as const;
/** Only Keelson's own: the logs of units, and what systemd says about them, may have passwords. */
const LOGS = ["kernel", "systemd-pstore", "etcd", "fleetd", "updated"];

/** Removes tokens, private keys, and passwords in URLs. No program of Keelson logs them; this is for what others pass on. */
export function withoutSecrets(text: string): string {
  return text
    .replace(/keelson\d+\.[\w.-]+/g, "TOKEN")
    .replace(/-----BEGIN [A-Z ]*PRIVATE KEY-----[^]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/g, "KEY")
    .replace(/(?<=:\/\/)[^/\s"@]+@/g, "");
}

/** Creates `osctl support-bundle`. */
export function supportCommand(io: Io): Command {
  return machineCommand("support-bundle [file]", MONITORING_HELP.supportBundle).action(
    async (file: string = "bundle.tar.gz", flags: MachineFlags) => {
      const client = await openClient(io);
      const answers = await askAll(client, chosen(client, flags), filesOf);
      const files: (readonly [string, string])[] = answers.flatMap((one) => {
        const own = "value" in one ? one.value : [["error.txt", one.error] as const];
        return own.map(([name, text]) => [`${one.machine.name}/${name}`, text] as const);
      });
      files.push(["cluster.json", await client.cluster().then((info) => formatReleased(info, 2), formatErrorChain)]);
      const { encodeTar } = await import("@keelson/oci");
      const entries = files.map(
        ([path, text]) =>
          ({ path: `bundle/${path}`, kind: "file", content: Buffer.from(`${withoutSecrets(text)}\n`) }) as const,
      );
      await replaceFile(file, gzipSync(encodeTar(entries)), { mode: 0o600 });
      if (flags.output === "json") printJson(io, { file, files: files.map(([path]) => path) });
      else io.out(`${file}: ${files.length} files; without keys, and without files, variables and logs of units\n`);
    },
  );
}

/** What a machine cannot tell is in its file as the reason. */
async function filesOf(connection: Connection): Promise<(readonly [string, string])[]> {
  await connection.call("status", {});
  const files: (readonly [string, string])[] = [];
  for (const name of FACTS)
    files.push([
      `${name}.json`,
      await connection.call(name, {}).then((facts) => formatReleased(facts, 2), formatErrorChain),
    ]);
  for (const unit of LOGS) {
    const lines = Array.fromAsync(connection.stream("logs", { unit, lines: LINES, follow: false }), formatLine);
    files.push([`${unit}.log`, await lines.then((all) => all.join("\n"), formatErrorChain)]);
  }
  return files;
}
