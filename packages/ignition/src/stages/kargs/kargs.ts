import { isWithoutRules } from "@keelson/boot/core";
import { describeChange } from "../../core/reconcile/kernel-arguments.ts";
import type { Config } from "../../core/schema.ts";
import { MachineArguments } from "./machine-arguments.ts";

/**
 * Gives this machine the kernel arguments of a configuration. They apply at its next start.
 *
 * @throws Error this system does not start from boot entries of Keelson
 */
export async function applyKernelArguments(
  { kernelArguments }: Config,
  { log }: { readonly log: (message: string) => void },
): Promise<void> {
  await using machine = await MachineArguments.open();
  if (machine !== undefined) {
    const change = await machine.write(kernelArguments);
    if (change !== undefined) log(`at the next start: ${describeChange(change).join(", ")}`);
  } else if (!isWithoutRules(kernelArguments))
    throw new Error("kernel arguments: this system does not start from a boot entry of Keelson");
}
