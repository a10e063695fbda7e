import type { Connection } from "@keelson/admin-client";
import { FlagError } from "@keelson/cli";
import type { Io } from "../io.ts";
import { askAll, chosen, type MachineFlags, openClient, printAnswers } from "./common.ts";

/** Parses the value of `--boot`: an offset from the current boot, or the id of a boot. @throws FlagError */
export function parseBoot(text: string): number | string {
  if (/^(?:0|-\d{1,6})$/.test(text)) return Number(text);
  const id = text.replaceAll("-", "").toLowerCase();
  if (/^[0-9a-f]{32}$/.test(id)) return id;
  throw new FlagError(
    `${JSON.stringify(text)} is not a boot. Use 0 for the current boot, -1 for the previous boot, or an ID from --list-boots.`,
  );
}

/** Returns the id of a boot. @throws if the machine's journal does not contain it, or if the machine is too old to select a boot */
export async function findBoot(connection: Connection, wanted: number | string): Promise<string> {
  const found = (await connection.call("boots", {})).find(({ id, offset }) => wanted === id || wanted === offset);
  if (found === undefined) throw new Error(`the journal does not contain boot ${wanted}; see osctl logs --list-boots`);
  return found.id;
}

/** Runs `osctl logs --list-boots`. */
export async function printBoots(io: Io, flags: MachineFlags): Promise<void> {
  const client = await openClient(io);
  printAnswers(io, flags, await askAll(client, chosen(client, flags), (connection) => connection.call("boots", {})), {
    head: ["BOOT", "ID", "FIRST ENTRY", "LAST ENTRY"],
    rows: (boots) =>
      boots.map(({ offset, id, firstMs, lastMs }) => [`${offset}`, id, ...[firstMs, lastMs].map(formatLocalTime)]),
  });
}

/** Formats a time in this computer's zone, such as `2026-12-30 14:05:00`. */
export function formatLocalTime(atMs: number): string {
  return new Date(atMs - new Date(atMs).getTimezoneOffset() * 60_000).toISOString().slice(0, 19).replace("T", " ");
}
