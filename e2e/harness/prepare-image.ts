// Builds the repository's image if this host can run VMs, so that `npm test` does that beside its other tests.
import { ensureImage } from "@keelson/image-builder";
import { whyNot } from "./kinds.ts";
import { ROOT } from "./tools.ts";

if (whyNot("qemu") === undefined) {
  await using _ = await ensureImage({ repository: ROOT });
}
