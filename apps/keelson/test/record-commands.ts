// Adds the commands and flags of this checkout to released-commands.json. Run it at the commit of a release:
//
//   node apps/keelson/test/record-commands.ts
import { writeFileSync } from "node:fs";
import { run } from "@keelson/host/command";
import { RELEASED, readCommands, readReleased } from "./commands.ts";
import { PROGRAMS } from "./programs.ts";

const released = readReleased();
for (const [name, { main }] of Object.entries(PROGRAMS)) {
  const known = released[name] ?? {};
  const commands = await readCommands((args) => run([process.execPath, main, ...args], { timeoutMs: 60_000 }));
  for (const [path, words] of commands) known[path] = [...words.union(new Set(known[path]))].filter(Boolean).sort();
  released[name] = known;
}
writeFileSync(RELEASED, `${JSON.stringify(released, undefined, 2)}\n`);
