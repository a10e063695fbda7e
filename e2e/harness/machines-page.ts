import { mkdir, symlink, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type RunResult, runProcess } from "@keelson/testkit";
import { blockWith, readPage } from "./manual.ts";
import { ROOT } from "./tools.ts";

const PAGES = ["start/os", "guides/configure", "reference/manual-setup"];
const PAGE = PAGES.map(readPage).join("");
/** The first lines of a configuration. The page leaves them out where it shows entries to add. */
const HEAD = "variant: keelson\nversion: 1.0.0\n";
/** Files that entries of the page embed. */
const LOCAL = ["ca.crt", "m1.crt", "m1.key"];

/** Butane files of the page by name, which is the comment in their first line. */
export const BUTANE: ReadonlyMap<string, string> = new Map(
  [...PAGE.matchAll(/^```yaml\n# (\S+)\n([\s\S]*?)^```/gm)].map(([, name = "", text = ""]) => [
    name,
    text.startsWith("variant:") ? text : HEAD + text,
  ]),
);

/** Returns the block or the command of the pages that contains a text, after the function `boot` that it may call. */
export function scriptWith(text: string): string {
  return blockWith("boot()", ...PAGES) + (PAGE.includes(`\`${text}`) ? commandWith(text) : blockWith(text, ...PAGES));
}

/** Returns the command in a sentence of the page that begins so. */
export function commandWith(beginning: string): string {
  const found = PAGE.split("`").find((code) => code.startsWith(beginning));
  if (found === undefined) throw new Error(`the page has no command ${beginning}`);
  return found;
}

/** Writes the files that the commands of the page use. Without a disk of `osctl build` it is empty. */
export async function writePageFiles(directory: string, disk?: string): Promise<void> {
  for (const [name, text] of BUTANE) await writeFile(join(directory, name), text);
  for (const name of LOCAL) await writeFile(join(directory, name), `${name}\n`);
  const image = join(directory, "out/image");
  await mkdir(image, { recursive: true });
  if (disk !== undefined) return await symlink(disk, join(image, "disk.img"));
  await writeFile(join(image, "disk.img"), "");
  await truncate(join(image, "disk.img"), 1 << 20);
}

/** What virt-install gets to know about a host with KVM. */
const HOST = `<capabilities><host><cpu><arch>x86_64</arch></cpu></host><guest><os_type>hvm</os_type>
<arch name='x86_64'><wordsize>64</wordsize><machine>q35</machine><domain type='kvm'/></arch></guest></capabilities>`;

/**
 * Runs commands of the page in a directory, with the programs of this repository on the path. virt-install prints the virtual machine instead of creating it. The
 * connection is libvirt's own for tests, which virt-install takes for one to QEMU.
 */
export async function runAsTyped(script: string, directory: string): Promise<RunResult> {
  const host = join(directory, "host.xml");
  await writeFile(host, HOST);
  const connection = `__virtinst_test__test:///default,fakeuri=qemu:///system,caps=${host}`;
  const typed = script.replaceAll("virt-install ", `$&--connect '${connection}' --print-xml `);
  const env = { ...process.env, PATH: `${join(ROOT, "bin")}:${process.env["PATH"]}`, XDG_CACHE_HOME: directory };
  return await runProcess("sh", ["-euc", typed], { cwd: directory, env, timeoutMs: 600_000 });
}

/**
 * Returns what a machine finds on a disk of the page. Not every host can mount ISO 9660, so this copies the files to a file system with the same name.
 */
export async function findOn(iso: string, directory: string): Promise<string> {
  const script = `root=$(mktemp -d)
mkdir -p "$root/dev/disk/by-label"
label=$(blkid -o value -s LABEL "$0")
xorriso -osirrox on -indev "$0" -extract / "$root/files" 2>"$root/log" || { cat "$root/log" >&2; exit 1; }
mkfs.ext4 -q -O ^has_journal -L "$label" -d "$root/files" "$root/dev/disk/by-label/$label" 1M >"$root/log"
exec "$1" find --root "$root"`;
  const args = ["-euc", script, join(directory, iso), join(ROOT, "bin/ignition")];
  const { code, stdout, stderr } = await runProcess("sh", args, { env: { ...process.env, TMPDIR: directory } });
  if (code !== 0) throw new Error(`no configuration on ${iso}: ${stderr}`);
  return stdout;
}
