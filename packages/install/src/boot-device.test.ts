import { stat, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { ensureRecoveryKey } from "./boot-device.ts";

it("creates a private recovery key once, and reads it again as an editor has saved it", async () => {
  await using work = await tempDir("recovery-key");
  const path = work.join("m1.recovery-key");
  const key = await ensureRecoveryKey(path);
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  expect(await ensureRecoveryKey(work.join("other"))).not.toBe(key);
  await writeFile(path, `\uFEFF${key.toUpperCase()}\r\n`);
  expect(await ensureRecoveryKey(path)).toBe(key);
  await writeFile(path, "secret");
  await expect(ensureRecoveryKey(path)).rejects.toThrow("does not contain a recovery key");
});
