import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { readOptional } from "@keelson/host/optional";
import { readJsonObject } from "@keelson/types";
import * as z from "zod";
import { type Accounts, parseAccounts } from "./accounts.ts";
import { ImageDefinitionError } from "./errors.ts";
import type { Flavor } from "./flavor.ts";

const word = z.string().regex(/^[a-z0-9][a-z0-9+.-]*$/, "letters, digits, + . - only");

const settingsSchema = z.strictObject({
  name: word,
  suite: word,
  components: z.array(word).min(1),
  architecture: z.enum(["amd64", "arm64"]),
  /** Package that depends on the kernel. It is unpacked but not installed, since its scripts would build an initramfs. */
  kernel: word,
  /** Package with a static busybox for the initramfs. */
  initramfsTools: word,
  /** Package with the compiler for AppArmor profiles, which only the build runs. The source of 0.5.0 names none. */
  apparmorParser: word.optional(),
  /** Packages with the signed shim and the signed GRUB for the ESP. */
  uefiShim: word,
  uefiLoader: word,
  /** Size of the ESP: boot loaders, and a kernel with its initramfs for each bootable deployment. */
  espMiB: z.int().min(64).max(4096),
  /** Size of the root file system, in a sparse file. */
  rootMiB: z
    .int()
    .min(512)
    .max(1 << 20),
});

/** Files of this repository that are in the image. */
interface Overlay {
  readonly source: string;
  /** Path in the image. */
  readonly target: string;
}

/** Definition of the image, from the files in `image/`. */
export interface ImageDefinition {
  readonly directory: string;
  readonly flavor: Flavor;
  readonly lockFile: string;
  /** `image/rootfs`, and the scripts that start containers. */
  readonly overlays: readonly Overlay[];
  readonly settings: z.infer<typeof settingsSchema>;
  readonly packages: readonly string[];
  /** Packages that are unpacked without their dependencies and scripts, each with its directory in the image. */
  readonly unpack: Readonly<Record<string, string>>;
  readonly drop: readonly string[];
  readonly excludes: readonly string[];
  /** Names of kernel modules, and directories of them, which end in `/`. */
  readonly modules: readonly string[];
  /** Path of the initramfs' /init. */
  readonly initramfsInit: string;
  /** Script with which a flavor changes steps of /init. */
  readonly initramfsHooks: string | undefined;
  /** Script that opens a mirrored or encrypted system disk, and the paths of the programs that it needs. */
  readonly initramfsSystemDisk: { readonly script: string; readonly programs: readonly string[] } | undefined;
  readonly initramfsModules: readonly string[];
  /** Modules in the initramfs, for hardware that a machine may have. */
  readonly initramfsOptional: readonly string[];
  /** Modules in the initramfs for disks that most machines do not have. */
  readonly initramfsDisks: readonly string[];
  /** Kernel arguments of all nodes, in one line. */
  readonly kernelArguments: string;
  readonly masks: readonly string[];
  /** systemd generators that a machine switches on when it has files for them. */
  readonly generators: readonly string[];
  readonly udevRules: readonly string[];
  /** System users and groups whose ids are assigned. */
  readonly accounts: Accounts;
}

/** Returns the lines of a list file without comments and empty lines. */
export function parseList(text: string): string[] {
  return text
    .split("\n")
    .map((line) => line.replace(/(^|\s)#.*$/, "").trim())
    .filter((line) => line !== "");
}

/** Applies the list of a flavor, whose lines that begin with `-` remove one. */
function withChanges(lines: readonly string[], changes: readonly string[]): string[] {
  return [
    ...lines.filter((line) => !changes.includes(`-${line}`)),
    ...changes.filter((line) => !line.startsWith("-") && !lines.includes(line)),
  ];
}

/** Reads the definition from `image/`. @throws {ImageDefinitionError} with file and reason */
export async function readDefinition(directory: string, flavor: Flavor = "vm"): Promise<ImageDefinition> {
  const own = join(directory, "flavors", flavor);
  const changes = (name: string) => readOptional(join(own, name));
  const linesOf = async (name: string) =>
    withChanges(parseList(await text(name)), parseList((await changes(name)) ?? ""));
  const text = async (name: string) => {
    try {
      return await readFile(join(directory, name), "utf8");
    } catch (cause) {
      throw new ImageDefinitionError(`cannot read ${join(directory, name)}`, {}, { cause });
    }
  };
  const list = async (name: string, shape = /^[^\s]+$/, mayRepeat = false) => {
    const lines = await linesOf(name);
    const seen = new Set<string>();
    for (const line of lines) {
      if (!shape.test(line)) throw new ImageDefinitionError(`${name}: ${JSON.stringify(line)} is not one name`);
      if (seen.has(line) && !mayRepeat) throw new ImageDefinitionError(`${name}: ${line} occurs twice`);
      seen.add(line);
    }
    return lines;
  };
  const packages = [...new Set(await list("packages.txt", /^[a-z0-9][a-z0-9+.-]*$/, true))];
  const unpack = (await list("unpack.txt", /^[a-z0-9][a-z0-9+.-]*( +\/\S*)?$/)).map((line) => line.split(/ +/));
  const systemDisk = await changes("initramfs/system-disk.sh");
  return {
    directory,
    flavor,
    lockFile: join(flavor === "vm" ? directory : own, "packages.lock.json"),
    overlays: [
      { source: join(directory, "rootfs"), target: "/" },
      { source: join(directory, "../packages/pods/scripts"), target: "/usr/lib/rkt" },
      { source: join(directory, "../packages/cri/scripts"), target: "/usr/lib/crid" },
      { source: join(directory, "../examples/postgres-pitr"), target: "/usr/share/keelson/postgres-pitr" },
      ...(existsSync(join(own, "rootfs")) ? [{ source: join(own, "rootfs"), target: "/" }] : []),
    ],
    settings: parseSettings(
      (await changes("image.json")) ?? "{}",
      join(own, "image.json"),
      parseSettings(await text("image.json"), join(directory, "image.json")),
    ),
    packages,
    unpack: Object.fromEntries(
      unpack.flatMap(([name = "", to = "/"]) => (packages.includes(name) ? [[name, to]] : [])),
    ),
    drop: await list("drop.txt", /^[a-z0-9][a-z0-9+.-]*$/),
    excludes: await list("excludes.txt", /^\/[^\s]+$/),
    modules: await list("modules.txt", /^(\w+|([\w-]+\/)+)$/),
    initramfsInit: join(directory, "initramfs/init"),
    initramfsHooks: await changes("initramfs/hooks"),
    initramfsSystemDisk:
      systemDisk === undefined
        ? undefined
        : { script: systemDisk, programs: parseList((await changes("initramfs/programs.txt")) ?? "") },
    initramfsModules: await list("initramfs/modules.txt", /^\w+$/),
    initramfsOptional: await list("initramfs/optional.txt", /^\w+$/),
    initramfsDisks: await list("initramfs/disks.txt", /^\w+$/),
    kernelArguments: (await linesOf("kernel-arguments.txt")).join(" "),
    masks: await list("masks.txt", /^[^/\s]+\.[a-z]+$/),
    generators: await list("generators.txt", /^[^/\s]+$/),
    udevRules: await list("udev-rules.txt", /^[^/\s]+\.rules$/),
    accounts: {
      passwd: parseAccounts("passwd", await text("passwd"), join(directory, "passwd")),
      group: parseAccounts("group", await text("group"), join(directory, "group")),
    },
  };
}

function parseSettings(text: string, path: string, defaults = {}): z.infer<typeof settingsSchema> {
  const json = readJsonObject(text, (problem, cause) => new ImageDefinitionError(`${path} ${problem}`, {}, { cause }));
  const parsed = settingsSchema.safeParse({ ...defaults, ...json });
  if (!parsed.success) throw new ImageDefinitionError(`${path}: ${z.prettifyError(parsed.error)}`);
  return parsed.data;
}
