import { spawnSync } from "node:child_process";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { readConfig } from "../src/index.ts";
import { presetUnits } from "../src/reconcile/run-command.ts";
import { readFolder, writeFolder } from "./folder.ts";

const hasSystemctl = spawnSync("systemctl", ["--version"]).status === 0;
if (!hasSystemctl) process.stdout.write("skipped: units that are enabled: there is no systemctl\n");

const UNIT = "[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n";
const WANTS = "etc/systemd/system/multi-user.target.wants";

it.skipIf(!hasSystemctl)(
  "enables units beside one that is absent, one that is masked and one without [Install]",
  async () => {
    await using dir = await tempDir("preset-units");
    writeFolder(dir.path, {
      "etc/systemd/system-preset/20-ignition.preset": "disable off.service\nenable *\n",
      "etc/systemd/system/masked.service": "-> /dev/null",
      "run/systemd/generator/container.service": "[Service]\nExecStart=/bin/true\n",
      "etc/systemd/system/static.service": "[Service]\nExecStart=/bin/true\n",
      "etc/systemd/system/a.service": UNIT,
      "etc/systemd/system/t@.service": UNIT,
      "usr/lib/systemd/system/off.service": UNIT,
      "usr/lib/systemd/system/z.service": UNIT,
      [`${WANTS}/off.service`]: "-> /usr/lib/systemd/system/off.service",
    });
    const names = ["absent", "masked", "container", "static", "a", "t@1", "z"].map(
      (name) => `{ name: ${name}.service, enabled: true }`,
    );
    const { config } = readConfig(
      `{ variant: keelson, version: 1.0.0, systemd: { units: [${names.join(", ")}, { name: off.service, enabled: false }] } }`,
    );
    const messages: string[] = [];
    await presetUnits(config?.systemd.units ?? [], dir.path, { log: (message) => messages.push(message) });
    const wants = Object.keys(readFolder(dir.path)).filter((path) => path.startsWith(WANTS));
    expect(wants).toEqual(["a", "t@1", "z"].map((name) => `${WANTS}/${name}.service`));
    expect(messages.filter((message) => message.includes("Failed"))).toEqual([
      expect.stringContaining("absent.service does not exist"),
      expect.stringContaining("masked.service is masked"),
    ]);
  },
);
