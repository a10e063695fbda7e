import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { findProgram } from "@keelson/image-builder";
import { eventually, startProcess } from "@keelson/testkit";

export const whyNoTpm = (): string | undefined =>
  findProgram("swtpm") === undefined ? "swtpm not found: apt-get install swtpm" : undefined;

/** Starts a TPM 2.0 for one run of QEMU, which takes `extra` as arguments. A directory that was used before is the same chip. */
export async function startTpm(directory: string): Promise<AsyncDisposable & { readonly extra: readonly string[] }> {
  const socket = join(directory, "socket");
  await mkdir(directory, { recursive: true });
  await rm(socket, { force: true });
  const chip = startProcess("swtpm", [
    "socket",
    "--tpm2",
    "--tpmstate",
    `dir=${directory}`,
    "--ctrl",
    `type=unixio,path=${socket}`,
  ]);
  await eventually(() => existsSync(socket), { what: "the socket of swtpm" });
  return {
    extra: [
      "-chardev",
      `socket,id=tpm,path=${socket}`,
      "-tpmdev",
      "emulator,id=tpm,chardev=tpm",
      "-device",
      "tpm-tis,tpmdev=tpm",
    ],
    [Symbol.asyncDispose]: () => chip[Symbol.asyncDispose](),
  };
}
