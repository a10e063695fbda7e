// The story of services-vms.long.test.ts, for a host that can emulate only one machine.

import { scaled } from "@keelson/testkit";
import { it } from "vitest";
import { UPDATE_MS, updateUnderLoad } from "../harness/update-under-load.ts";
import { whyNoUpdatingSite } from "../harness/updating-site.ts";

const reason = await whyNoUpdatingSite();
if (reason !== undefined) process.stdout.write(`skipped: a service on a VM that updates itself: ${reason}\n`);

it.skipIf(reason !== undefined)(
  "the VM that runs the only replica of a service updates itself, and no request fails",
  { timeout: scaled(2 * UPDATE_MS) },
  () => updateUnderLoad("services-update", ["m2", "m3"]),
);
