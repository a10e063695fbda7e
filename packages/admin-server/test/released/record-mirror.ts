// Records what etcd knows of a mirror that has lost its first disk, in ../testdata/VERSION. Run it at the commit of a
// release:
//
//   node packages/admin-server/test/released/record-mirror.ts
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { VERSION } from "@keelson/types";
import { mirrorWith } from "../../src/testing/mirror.ts";
import { startGuard } from "./guard.ts";

const keys = new Map<string, string>();
await startGuard(keys, mirrorWith("missing", "current")).look();
const output = join(import.meta.dirname, "../testdata", VERSION);
await mkdir(output, { recursive: true });
await writeFile(join(output, "mirror-keys.json"), `${JSON.stringify([...keys], undefined, 2)}\n`);
