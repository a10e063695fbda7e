import { findProgram } from "@keelson/image-builder";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { whyNot, whyNotFull } from "../harness/kinds.ts";
import { BUTANE, commandWith, findOn, runAsTyped, scriptWith, writePageFiles } from "../harness/machines-page.ts";
import { blockWith } from "../harness/manual.ts";
import { runOnFirstMachine } from "../harness/page-machine.ts";

let dir: TempDir;
beforeAll(async () => {
  dir = await tempDir("machines-page");
  await writePageFiles(dir.path);
});
afterAll(async () => await dir[Symbol.asyncDispose]());

/** Runs commands that must succeed, and returns their output. */
async function output(script: string): Promise<string> {
  const { code, stdout, stderr } = await runAsTyped(script, dir.path);
  expect({ script, code, stderr }).toMatchObject({ code: 0 });
  return stdout;
}

/** Part of what `ignition explain` says of each file. */
const EXPLAINED: Readonly<Record<string, string>> = {
  "first.bu": 'user core: 1 SSH key\nfile /etc/hostname: "first"\n',
  "machine.bu": "file /etc/keelson/etcd.env: ",
  "names.bu": "link /etc/localtime -> ../usr/share/zoneinfo/Europe/Berlin\n",
  "certificates.bu": 'file /etc/keelson/pki/m1.key: "m1.key", mode 0640, owner etcd, group root\n',
  "worker.bu": "unit etcd.service: masked",
  "kernel.bu": "kernel arguments: with mitigations=off, ",
};

it.each([...BUTANE.keys()])("%s is a valid configuration", async (name) => {
  expect(await output(`ignition validate ${name} 2>&1`)).toBe("");
  expect(await output(`ignition explain ${name}`)).toContain(EXPLAINED[name] ?? "an entry in this test");
});

it.each(["etcd", "fleet", "updated"])("all settings of %s exist", async (program) => {
  const help = await output(`${program === "fleet" ? "fleetd" : program} --help`);
  const names = [...BUTANE.values()].join("\n").matchAll(new RegExp(`^ *${program.toUpperCase()}_(\\w+)=`, "gm"));
  const flags = new Set([...names].map(([, name = ""]) => `--${name.toLowerCase().replaceAll("_", "-")}`));
  expect(flags.size).toBeGreaterThan(0);
  expect([...flags].filter((flag) => !help.includes(`${flag} `))).toEqual([]);
});

it("embeds local files, which a machine cannot read", async () => {
  await output(`cp certificates.bu m1.bu; ${scriptWith("ignition from-butane")}`);
  expect(await output("ignition explain - < m1.ign")).toContain('file /etc/keelson/pki/m1.key: "m1.key"');
});

const programs = ["qemu-img", "cloud-localds", "xorriso", "virt-install"];
const missing = programs.filter((name) => findProgram(name) === undefined);
const reason = missing.length > 0 ? `the host lacks ${missing.join(", ")}` : undefined;
if (reason !== undefined) process.stdout.write(`skipped: virtual machines of docs/guides/configure.md: ${reason}\n`);

describe.skipIf(reason !== undefined)("the commands for libvirt", () => {
  it("describe a virtual machine for which the image has drivers", async () => {
    const xml = await output(scriptWith("boot first"));
    expect(xml).toMatch(/first\.qcow2"\/>\s*<target dev="vda" bus="virtio"\/>/);
    expect(xml).toMatch(/first\.iso"\/>\s*<target dev="vdb" bus="virtio"\/>/);
    expect(xml).toMatch(/<interface type="network">[^]*?<model type="virtio"\/>/);
  });

  it("make three machines from one file", async () => {
    const xml = await output(scriptWith("boot m$i"));
    expect([...xml.matchAll(/<name>(.*)<\/name>/g)].map(([, name]) => name)).toEqual(["m1", "m2", "m3"]);
    const m3 = await output("cat m3.bu");
    expect(m3).toContain("inline: m3\n");
    expect(m3).toContain("Address=192.168.122.13/24\n");
    expect(m3).not.toMatch(/NAME|ADDRESS/);
  });

  it("make the three machines of osctl cluster create", async () => {
    const xml = await output(
      `export KEELSON_HOME=$PWD/home\n${blockWith("cluster create")}${scriptWith("boot $name")}`,
    );
    expect([...xml.matchAll(/<name>(.*)<\/name>/g)].map(([, name]) => name)).toEqual(["m1", "m2", "m3"]);
  });

  it("would switch the machine off at its first restart with --cloud-init", async () => {
    const script = scriptWith("boot first").replace('--disk "$1.iso"', "--cloud-init user-data=first.bu");
    expect(await output(script)).toContain("<on_reboot>destroy</on_reboot>");
  });

  it.skipIf(process.getuid?.() !== 0).each([
    ["cloud-localds", () => scriptWith("boot first")],
    ["xorrisofs", () => commandWith("xorrisofs")],
  ])("make a disk by %s on which a machine finds its configuration", async (_, script) => {
    await output(script());
    expect(await findOn("first.iso", dir.path)).toBe(BUTANE.get("first.bu"));
  });
});

const noBoot = reason ?? whyNot("qemu") ?? whyNotFull();
if (noBoot !== undefined) process.stdout.write(`skipped: the first machine of docs/guides/configure.md: ${noBoot}\n`);

it.skipIf(noBoot !== undefined)(
  "the first machine of the page lets its user in",
  { timeout: scaled(1_200_000) },
  async () => {
    await using own = await tempDir("first-machine");
    expect(await runOnFirstMachine("id -un; sudo id -u; hostname", own.path)).toBe("core\n0\nfirst\n");
  },
);
