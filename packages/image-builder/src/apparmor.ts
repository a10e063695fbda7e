import { existsSync } from "node:fs";
import { chmod, cp, mkdtempDisposable, rename } from "node:fs/promises";
import { basename, join } from "node:path";
import { runTool } from "./run-tool.ts";

/** The default profile of containers. /usr/lib/rkt/rt-apparmor loads the compiled file beside it. */
const PROFILE = "/usr/lib/rkt/apparmor/keelson-container";

const [PARSER, ABI] = ["usr/sbin/apparmor_parser", "etc/apparmor.d/abi/3.0"];
/** The files of the package apparmor that the base layer keeps. */
export const APPARMOR_FILES: readonly string[] = [PARSER, ABI];

/** Copies the parser from the unpacked tools into a base layer. The source of 0.5.0 has none. */
export async function keepAppArmorParser(tools: string, layer: string): Promise<void> {
  if (!existsSync(join(tools, PARSER))) return;
  for (const path of APPARMOR_FILES) await cp(join(tools, path), join(layer, "apparmor", path));
}

/**
 * Compiles the AppArmor profile of containers, so that the image needs no parser. The parser runs inside the new root, because it needs the C library of
 * its own suite and architecture. It assumes the kernel features of the profile's ABI, so the result does not depend on the host's kernel.
 */
export async function compileAppArmorProfile(layer: string, rootfs: string): Promise<void> {
  if (!existsSync(join(rootfs, PROFILE))) return;
  await using work = await mkdtempDisposable(join(rootfs, "apparmor-"));
  await cp(join(layer, "apparmor"), work.path, { recursive: true });
  const tools = `/${basename(work.path)}`;
  await runTool([
    "chroot",
    rootfs,
    `${tools}/${PARSER}`,
    `--base=${tools}/etc/apparmor.d`,
    `--kernel-features=${tools}/${ABI}`,
    "--skip-kernel-load",
    "--skip-cache",
    "--jobs=0",
    `--ofile=${tools}/compiled`,
    PROFILE,
  ]);
  await chmod(join(work.path, "compiled"), 0o644);
  await rename(join(work.path, "compiled"), join(rootfs, `${PROFILE}.bin`));
}
