import * as z from "zod";
import { InstallError } from "../../core/errors.ts";

/** Describes the PXE files beside it, so that `osctl install --ssh` can start them. */
export const LIVE_MANIFEST = "live.json";
/** The version of what a client and `image/live/files/remote` expect of each other. */
export const LIVE_PROTOCOL = 1;
export const LIVE_FLAVORS = ["vm", "metal"] as const;
export type LiveFlavor = (typeof LIVE_FLAVORS)[number];

const LiveFile = z.object({
  bytes: z
    .int()
    .min(1)
    .max(2 ** 30),
  sha256: z.string().regex(/^[\da-f]{64}$/),
});

const LiveManifest = z.object({
  protocol: z.literal(LIVE_PROTOCOL),
  version: z.string(),
  flavor: z.enum(LIVE_FLAVORS),
  /** The OSTree commit, for `osctl publish --commit`. */
  commit: z.string(),
  kernelArguments: z.array(z.string()),
  files: z.object({ vmlinuz: LiveFile, "initrd.img": LiveFile }),
  drivers: z.object({ all: z.array(z.string()), disks: z.array(z.string()) }),
  /** The names of the keys with which the image verifies updates. */
  updateKeys: z.array(z.string()),
  /** Where the publisher of a release serves its updates. */
  updateServer: z
    .string()
    .regex(/^https?:\/\/[^\s"'\\$]+$/)
    .optional(),
});
export type LiveManifest = z.infer<typeof LiveManifest>;

/** @throws {InstallError} */
export function parseLiveManifest(text: string, place: string): LiveManifest {
  try {
    return LiveManifest.parse(JSON.parse(text));
  } catch (cause) {
    throw new InstallError(
      `${place} is damaged, or belongs to a newer release: use the client of that release`,
      {},
      { cause },
    );
  }
}

/** Returns the folder of a live system in the directory of `npm run release`. */
export function liveFolderOf(version: string, flavor: LiveFlavor): string {
  return `images/${version}/live-${flavor}`;
}
