import { readFile } from "node:fs/promises";
import { describeCommand, formatBytes } from "@keelson/cli";
import { type Offer, type PublishedRelease, publishImage } from "@keelson/image-builder";
import { readHolds } from "@keelson/release";
import { Command, InvalidArgumentError } from "commander";
import { PUBLISHING_HELP } from "../help/publishing.ts";
import type { Io } from "../io.ts";
import { addSourceOptions, type SourceFlags, sourceOptions } from "./source.ts";

interface PublishFlags extends SourceFlags {
  repo: string;
  version: string;
  key: string;
  stream: string;
  commit?: string;
  deltas: number;
  rolloutHours?: number;
  barrier?: string;
  deadend?: string;
  dropExtension?: string[];
  allowOlder?: boolean;
  json?: boolean;
}

export function publishCommand(io: Io): Command {
  const command = describeCommand(new Command("publish"), PUBLISHING_HELP.publish)
    .requiredOption("--repo <dir>", "directory that the update server serves; created if missing (required)")
    .requiredOption("--version <version>", "version to publish; it cannot be reused for different contents (required)")
    .requiredOption("--key <file>", "private signing key from osctl key (required)")
    .option("--stream <name>", "stream in which to offer the version", "stable")
    .option("--commit <checksum>", "publish this OSTree commit from an earlier osctl build instead of building")
    .option("--deltas <n>", "number of earlier versions to create deltas from", count, 3)
    .option("--rollout-hours <n>", "duration of a gradual rollout in hours (default: all machines at once)", count)
    .option("--barrier <reason>", "require older machines to update to this version first")
    .option("--deadend <reason>", "offer no further updates to machines with this version")
    .option(
      "--drop-extension <name...>",
      "confirm that this version leaves out these extensions of the previous version",
    )
    .option(
      "--allow-older",
      "allow older packages or an older Node than in the previous version, even though fixed vulnerabilities may return",
    )
    .option("--json", "print the result as JSON");
  return addSourceOptions(command).action(async (flags: PublishFlags) => {
    const release = await publishImage({
      ...(await sourceOptions(flags, io)),
      root: flags.repo,
      version: flags.version,
      privateKey: await readFile(flags.key, "utf8"),
      stream: flags.stream,
      commit: flags.commit,
      deltas: flags.deltas,
      droppedExtensions: flags.dropExtension,
      allowOlder: flags.allowOlder,
      holds: await readHolds(flags.repo),
      update: (before) => changeOffer(before, flags),
    });
    io.out(flags.json === true ? `${JSON.stringify(release, null, 2)}\n` : describeRelease(release));
  });
}

/** Applies the given options to how a version is offered, and keeps the rest. */
export function changeOffer(
  before: Offer,
  flags: Pick<PublishFlags, "rolloutHours" | "barrier" | "deadend">,
  nowMs: number = Date.now(),
): Offer {
  const { rolloutHours: hours } = flags;
  const rollout =
    hours === undefined ? before.rollout : { start_epoch: Math.floor(nowMs / 1000), duration_minutes: hours * 60 };
  const barrier = changeReason(before.barrier, flags.barrier);
  const deadend = changeReason(before.deadend, flags.deadend);
  return {
    rollout,
    barrier,
    former_barrier: flags.barrier === undefined ? before.former_barrier : undefined,
    deadend,
  };
}

function changeReason(before: Offer["barrier"], reason: string | undefined): Offer["barrier"] {
  if (reason === undefined) return before;
  return reason === "" ? undefined : { reason };
}

/** Describes a published release as text. */
export function describeRelease({ version, commit, stream, deltas, trusts, publishMs }: PublishedRelease): string {
  const lines = deltas.map(({ from, bytes }) => `delta from ${from}: ${formatBytes(bytes)}`);
  return [
    `published ${version} on ${stream} as commit ${commit} in ${(publishMs / 1000).toFixed(1)} s`,
    ...lines,
    ...(trusts.length > 0
      ? []
      : [`it trusts no key: machines update from it only if they have one in /etc/keelson/keys`]),
    "",
  ].join("\n");
}

function count(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= 0 && value <= 10_000) return value;
  throw new InvalidArgumentError("a whole number from 0 to 10000 is needed.");
}
