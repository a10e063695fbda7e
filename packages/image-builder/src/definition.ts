import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { readJsonObject } from "@keelson/types";
import * as z from "zod";
import { type Accounts, parseAccounts } from "./accounts.ts";
import { ImageDefinitionError } from "./errors.ts";

const word = z.string().regex(/^[a-z0-9][a-z0-9+.-]*$/, "letters, digits, + . - only");

const settingsSchema = z.strictObject({
  name: word,
  suite: word,
  components: z.array(word).min(1),
  architecture: z.literal("amd64"),
  /** Package that depends on the kernel. It is unpacked but not installed, since its scripts would build an initramfs. */
  kernel: word,
  /** Package with a static busybox for the initramfs. */
  initramfsTools: word,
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

/** Reads the definition from `image/`. @throws {ImageDefinitionError} with file and reason */
export async function readDefinition(directory: string): Promise<ImageDefinition> {
  const text = async (name: string) => {
    try {
      return await readFile(join(directory, name), "utf8");
    } catch (cause) {
      throw new ImageDefinitionError(`cannot read ${join(directory, name)}`, {}, { cause });
    }
  };
  const list = async (name: string, shape = /^[^\s]+$/, mayRepeat = false) => {
    const lines = parseList(await text(name));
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
  return {
    directory,
    overlays: [
      { source: join(directory, "rootfs"), target: "/" },
      { source: join(directory, "../packages/pods/scripts"), target: "/usr/lib/rkt" },
      { source: join(directory, "../packages/cri/scripts"), target: "/usr/lib/crid" },
    ],
    settings: parseSettings(await text("image.json"), join(directory, "image.json")),
    packages,
    unpack: Object.fromEntries(
      unpack.flatMap(([name = "", to = "/"]) => (packages.includes(name) ? [[name, to]] : [])),
    ),
    drop: await list("drop.txt", /^[a-z0-9][a-z0-9+.-]*$/),
    excludes: await list("excludes.txt", /^\/[^\s]+$/),
    modules: await list("modules.txt", /^(\w+|([\w-]+\/)+)$/),
    initramfsInit: join(directory, "initramfs/init"),
    initramfsModules: await list("initramfs/modules.txt", /^\w+$/),
    initramfsOptional: await list("initramfs/optional.txt", /^\w+$/),
    initramfsDisks: await list("initramfs/disks.txt", /^\w+$/),
    kernelArguments: parseList(await text("kernel-arguments.txt")).join(" "),
    masks: await list("masks.txt", /^[^/\s]+\.[a-z]+$/),
    generators: await list("generators.txt", /^[^/\s]+$/),
    udevRules: await list("udev-rules.txt", /^[^/\s]+\.rules$/),
    accounts: {
      passwd: parseAccounts("passwd", await text("passwd"), join(directory, "passwd")),
      group: parseAccounts("group", await text("group"), join(directory, "group")),
    },
  };
}

function parseSettings(text: string, path: string): z.infer<typeof settingsSchema> {
  const json = readJsonObject(text, (problem, cause) => new ImageDefinitionError(`${path} ${problem}`, {}, { cause }));
  const parsed = settingsSchema.safeParse(json);
  if (!parsed.success) throw new ImageDefinitionError(`${path}: ${z.prettifyError(parsed.error)}`);
  return parsed.data;
}
