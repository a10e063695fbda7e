import { scaled } from "@keelson/testkit";
import { it } from "vitest";
import { UPDATE_MS, updateUnderLoad } from "../harness/update-under-load.ts";
import { whyNoUpdatingSite } from "../harness/updating-site.ts";

const reason = await whyNoUpdatingSite();
if (reason !== undefined) process.stdout.write(`skipped: a service on VMs that update themselves: ${reason}\n`);

it.skipIf(reason !== undefined)(
  "three VMs update themselves, and no request to a service fails",
  { timeout: scaled(2 * UPDATE_MS) },
  () => updateUnderLoad("services-vms", []),
);
