import { mkdir, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { checkContext } from "./build-context.ts";

it("refuses a context with old copies until they are ignored", async () => {
  await using context = await tempDir("context");
  await expect(checkContext(context.path)).resolves.toBeUndefined();
  await mkdir(context.join("data/.keelson-old"), { recursive: true });
  await writeFile(context.join(".dockerignore"), "data/db\n");
  await expect(checkContext(context.path)).rejects.toThrow("Add the line **/.keelson-* to");
  await writeFile(context.join(".dockerignore"), "data/db\n**/.keelson-*\n");
  await expect(checkContext(context.path)).resolves.toBeUndefined();
});

it("accepts a context that is a URL", async () => {
  await expect(checkContext("https://git.example.com/shop.git#main")).resolves.toBeUndefined();
});
