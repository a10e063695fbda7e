// The record of a mirror that has lost its first disk, as record-mirror.ts has recorded it with an earlier release.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { MirrorHalf } from "@keelson/boot/mirror";
import { describe, expect, it } from "vitest";
import { mirrorWith } from "../../src/testing/mirror.ts";
import { startGuard } from "./guard.ts";

describe.each(["0.6.0"])("the record of a mirror of release %s", (release) => {
  async function boot(first: MirrorHalf["state"], second: MirrorHalf["state"]) {
    const text = await readFile(join(import.meta.dirname, "../testdata", release, "mirror-keys.json"), "utf8");
    const guard = startGuard(new Map(JSON.parse(text)), mirrorWith(first, second, { unconfirmed: "first" }));
    await guard.look();
    return guard;
  }

  it("holds a machine that boots from the outdated disk", async () => {
    expect((await boot("current", "missing")).standby).toContain("whose data is older");
  });

  it("releases a machine that boots from the current disk", async () => {
    expect((await boot("missing", "current")).standby).toBeUndefined();
  });
});
