import { readdirSync, readFileSync, watch } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { runProcess, startProcess, tempDir, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";

const PROGRAM = fileURLToPath(new URL("../src/main.ts", import.meta.url));
const FILES = 12;
/** Changes below the root directory that a run makes, about. */
const CHANGES = 120;

const config = {
  ignition: { version: "3.6.0" },
  storage: {
    files: Array.from({ length: FILES }, (_, i) => ({
      path: `/srv/d${i % 3}/f${i}`,
      contents: { source: `data:,${i}` },
      append: [{ source: "data:,a" }, { source: "data:,b" }],
    })),
    links: [{ path: "/srv/l", target: "d0" }],
  },
  systemd: { units: [{ name: "a.service", enabled: true, contents: "[Install]\nWantedBy=a.target" }] },
};

it("continues after a kill at any moment, and ends as if nothing had happened", async () => {
  let interrupted = 0;
  await withSeeds("ignition-killed", {
    seeds: 8,
    run: async ({ rng }) => {
      await using dir = await tempDir("ignition-killed");
      const root = dir.join("root");
      await mkdir(root);
      await writeFile(dir.join("machine.ign"), JSON.stringify(config));
      const args = [
        PROGRAM,
        "apply",
        "--root",
        root,
        "--config",
        dir.join("machine.ign"),
        "--journal",
        dir.join("journal"),
      ];
      let left = rng.between(1, CHANGES);
      await using program = startProcess(process.execPath, args, { name: "ignition" });
      const watcher = watch(root, { recursive: true }, () => {
        if (left-- === 0) program.kill("SIGKILL");
      });
      const { code } = await program.waitForExit();
      watcher.close();
      if (code !== 0) interrupted++;
      expect(await runProcess(process.execPath, args)).toMatchObject({ code: 0, stderr: "" });
      for (let i = 0; i < FILES; i++) expect(readFileSync(`${root}/srv/d${i % 3}/f${i}`, "utf8")).toBe(`${i}ab`);
      expect(readdirSync(`${root}/srv/l`).toSorted()).toEqual(["f0", "f3", "f6", "f9"]);
      expect(readdirSync(`${root}/etc/systemd/system`)).toEqual(["a.service"]);
    },
  });
  expect(interrupted).toBeGreaterThan(0);
});
