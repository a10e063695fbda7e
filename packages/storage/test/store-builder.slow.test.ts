import { readdir, readFile, stat, writeFile } from "node:fs/promises";
import { openLevelStore, StoreBuilder } from "@keelson/storage";
import { tempDir, withSeeds } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { scanAll } from "./contract.ts";

const numbered = (i: number) => Buffer.from(`key/${String(i).padStart(8, "0")}`);

async function build(path: string, entries: Iterable<readonly [Uint8Array, Uint8Array]>): Promise<void> {
  await using builder = await StoreBuilder.create(path);
  for (const [key, value] of entries) {
    builder.put(key, value);
    if (builder.isFull) await builder.flush();
  }
  await builder.finish();
}

describe("StoreBuilder", () => {
  it("creates a database that LevelDB can open, read, change and compact", async () => {
    await withSeeds("store builder", {
      seeds: 12,
      run: async ({ rng }) => {
        await using dir = await tempDir("builder");
        const sizes = [0, 1, 100, 250, 251, 5_000, 300_000, 5_000_000];
        const names = new Set(Array.from({ length: rng.below(400) }, () => "k".repeat(rng.below(9)) + rng.below(500)));
        if (rng.below(2) === 0) names.add("");
        const content = [...names].toSorted().map((name) => {
          const size = sizes[rng.below(rng.below(9) === 0 ? 8 : 6)] ?? 0;
          return [Buffer.from(name), Buffer.alloc(size, name || "-")] as const;
        });
        await build(dir.path, content);
        await using store = await openLevelStore(dir.path, { writeBufferBytes: 64 * 1024 });
        expect((await scanAll(store)).map(([key, value]) => [String(key), value.length])).toEqual(
          content.map(([key, value]) => [String(key), value.length]),
        );
        const expected = new Map(content.map(([key, value]) => [String(key), value]));
        for (const [key, value] of content) expect(value.equals(store.get(key) ?? Buffer.from("absent"))).toBe(true);
        for (let i = 0; i < 100; i++) {
          const key = `k${rng.below(500)}`;
          const value = Buffer.alloc(rng.below(2_000), "n");
          expected.set(key, value);
          await store.write([{ type: "put", key: Buffer.from(key), value }], { sync: false });
        }
        await store.compact();
        const found = await scanAll(store);
        expect(found).toHaveLength(expected.size);
        for (const [key, value] of found) expect(expected.get(String(key))?.equals(value)).toBe(true);
      },
    });
  });

  it("writes every entry once, into tables that LevelDB does not rewrite", async () => {
    await using dir = await tempDir("builder");
    const entries = Array.from({ length: 40_000 }, (_, i) => [numbered(i), Buffer.alloc(200, String(i))] as const);
    await build(dir.path, entries);
    const sizes = async () => {
      const names = (await readdir(dir.path)).filter((name) => /\.(ldb|log)$/.test(name));
      return await Promise.all(
        names.toSorted().map(async (name) => [name, (await stat(dir.join(name))).size] as const),
      );
    };
    const written = await sizes();
    const bytes = written.reduce((sum, [, size]) => sum + size, 0);
    expect(bytes).toBeLessThan(1.1 * entries.reduce((sum, [key, value]) => sum + key.length + value.length + 12, 0));
    {
      await using store = await openLevelStore(dir.path);
      await store.write([{ type: "put", key: numbered(7), value: Buffer.from("new") }], { sync: true });
    }
    const tables = (all: typeof written) => all.filter(([name]) => name.endsWith(".ldb"));
    expect(tables(await sizes())).toEqual(tables(written));
    await using store = await openLevelStore(dir.path);
    expect(Buffer.from(store.get(numbered(7)) ?? "").toString()).toBe("new");
    expect(await scanAll(store)).toHaveLength(entries.length);
  });

  it("creates a directory that cannot be opened before `finish`", async () => {
    await using dir = await tempDir("builder");
    {
      await using builder = await StoreBuilder.create(dir.path);
      builder.put(numbered(1), Buffer.from("a"));
      await builder.flush();
      builder.put(numbered(2), Buffer.from("b"));
    }
    await expect(openLevelStore(dir.path)).rejects.toThrow(/which is not part of a store/);
    await build(dir.path, [[numbered(3), Buffer.from("c")]]);
    await using store = await openLevelStore(dir.path);
    expect((await scanAll(store)).map(([key]) => String(key))).toEqual([String(numbered(3))]);
  });

  it("rejects keys that are not ascending", async () => {
    await using dir = await tempDir("builder");
    await using builder = await StoreBuilder.create(dir.path);
    builder.put(numbered(2), Buffer.from("a"));
    for (const i of [2, 1]) expect(() => builder.put(numbered(i), Buffer.from("b"))).toThrow(/keys ascend/);
  });

  it("writes tables in which any damage is detected", async () => {
    await using dir = await tempDir("builder");
    await build(dir.path, [[numbered(1), Buffer.from("a")]]);
    const table = dir.join("000004.ldb");
    const bytes = await readFile(table);
    for (let at = 0; at < bytes.length; at++) {
      for (const bit of [4, 128]) {
        const damaged = Buffer.from(bytes);
        damaged[at] = (damaged[at] as number) ^ bit;
        await writeFile(table, damaged);
        const outcome = await openLevelStore(dir.path).catch((error: unknown) => error);
        expect({ at, bit, outcome }).toMatchObject({ at, bit, outcome: { reason: "corrupt" } });
      }
    }
  });
});
