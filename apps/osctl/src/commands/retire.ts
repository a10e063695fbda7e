import { readFile } from "node:fs/promises";
import { formatBytes } from "@keelson/cli";
import { type RetiredImages, retireImages } from "@keelson/image-builder";
import { Command, InvalidArgumentError } from "commander";
import type { Io } from "../io.ts";

interface RetireFlags {
  repo: string;
  key: string;
  stream: string;
  keep: number;
  dryRun?: boolean;
  json?: boolean;
}

export function retireCommand(io: Io): Command {
  return new Command("retire")
    .summary("retire old versions and free their space")
    .description(
      "Retires all versions of a stream but the newest ones, and removes their commits from DIR/repo. Machines that run a\n" +
        "retired version are updated as before. Barriers, dead ends and the newest version that all machines may have stay.",
    )
    .requiredOption("--repo <dir>", "what the update server serves")
    .requiredOption("--key <file>", "private key that signs the versions")
    .requiredOption("--keep <n>", "number of newest versions to keep", count)
    .option("--stream <name>", "stream of the versions", "stable")
    .option("--dry-run", "only print what would be retired")
    .option("--json", "print the result as JSON")
    .action(async (flags: RetireFlags) => {
      const result = await retireImages({
        root: flags.repo,
        privateKey: await readFile(flags.key, "utf8"),
        stream: flags.stream,
        keep: flags.keep,
        isDryRun: flags.dryRun ?? false,
      });
      io.out(flags.json === true ? `${JSON.stringify(result, null, 2)}\n` : describe(result, flags.dryRun ?? false));
    });
}

function describe({ stream, retired, left, bytesFreed }: RetiredImages, isDryRun: boolean): string {
  const range = retired.length === 0 ? "" : ` (${retired[0]} to ${retired.at(-1)})`;
  const verb = isDryRun ? "would retire" : "retired";
  return `${verb} ${retired.length} versions of ${stream}${range}; ${left} left, ${formatBytes(bytesFreed)} freed\n`;
}

export function count(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= 1 && value <= 4_096) return value;
  throw new InvalidArgumentError("a whole number from 1 to 4096 is needed.");
}
