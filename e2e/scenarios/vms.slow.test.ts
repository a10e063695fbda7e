// This is the test of `npm run test:vms`. It builds the image first, if that is not up to date.
import { scaled } from "@keelson/testkit";
import { it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { tellFailover } from "../stories/failover.ts";

const reason = whyNot("qemu");
if (reason !== undefined) process.stdout.write(`skipped: three VMs: ${reason}\n`);

it.skipIf(reason !== undefined)(
  "three VMs of the image form a cluster, and the unit and the data of one that loses its power survive",
  { timeout: scaled(1_800_000) },
  async () => {
    await tellFailover("qemu");
  },
);
