// The promises of the README, on three machines with systemd and with the settings that users get. Every CI run
// includes this file, and never repeats it.
import { describe } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { whyNoPebble } from "../harness/pebble.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { shareSite } from "../harness/shared-site.ts";
import { describeComposeProject } from "../stories/compose-project.ts";
import { describeDebugging } from "../stories/debugging.ts";
import { describePartialFailures } from "../stories/partial-failures.ts";

const reason = whyNot("container") ?? whyNoRegistry() ?? (await whyNoPebble());
if (reason !== undefined) process.stdout.write(`skipped: the promises of the README: ${reason}\n`);

describe.skipIf(reason !== undefined)("three servers", () => {
  const getCluster = shareSite("services-promises");
  // This story comes first, because an earlier outage could extend the leases that its faults must outlast.
  describePartialFailures(getCluster, "short");
  describeDebugging(getCluster);
  describeComposeProject(getCluster);
});
