import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { succeed } from "../harness/package-project.ts";
import { ROOT } from "../harness/tools.ts";

it("API pages mention only names that are exported", async () => {
  // TypeDoc warns of others, and the command fails with a warning.
  await succeed([process.execPath, "scripts/docs.ts"], ROOT);
  const page = await readFile(join(ROOT, "dist/docs/modules/_keelson_etcd-client._keelson_etcd-client.html"), "utf8");
  expect(page).toContain("EtcdClientOptions");
  const index = await readFile(join(ROOT, "dist/docs/index.html"), "utf8");
  expect(index).toMatch(/@keelson\/raft<\/a><\/td>\s*<td>The Raft consensus algorithm/);
});
