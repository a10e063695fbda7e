import { type Prng, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import { NameList } from "./name-list.ts";

/** Returns names that share prefixes, and some extreme ones. */
function randomNames(rng: Prng): Buffer[] {
  const names = Array.from({ length: 60 }, () => Buffer.alloc(rng.below(6)).map(() => 97 + rng.below(2)) as Buffer);
  return [...names, Buffer.alloc(5_000, "a"), Buffer.alloc(5_001, "a"), Buffer.alloc(0)];
}

it("finds each name only at its index, whatever the names before it are", async () => {
  await withSeeds("name list", {
    seeds: 20,
    run: ({ rng }) => {
      const names = randomNames(rng);
      const list = new NameList();
      for (const name of names)
        list.add(Buffer.concat([Buffer.from("xa"), name, Buffer.from("a")]), 2, 2 + name.length);
      for (const [i, stored] of names.entries())
        for (const name of names) expect(list.equals(i, name, 0, name.length)).toBe(stored.equals(name));
      const visited: string[] = [];
      list.forEach((bytes, length) => visited.push(Buffer.from(bytes.subarray(0, length)).toString("latin1")));
      expect(visited).toEqual(names.map((name) => name.toString("latin1")));
    },
  });
});

it("stores only what a name does not share with the one before it", () => {
  const list = new NameList();
  const name = Buffer.alloc(1_000, "a");
  for (let i = 0; i < 10_000; i++) {
    name.writeUInt32BE(i, 996);
    list.add(name, 0, name.length);
  }
  expect(list.bytes).toBeLessThan(1_000_000);
});
