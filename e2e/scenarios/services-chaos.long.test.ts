import { describe } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { shareSite } from "../harness/shared-site.ts";
import { describePartialFailures } from "../stories/partial-failures.ts";

const reason = whyNot("container") ?? whyNoRegistry();
if (reason !== undefined) process.stdout.write(`skipped: partial failures: ${reason}\n`);

describe.skipIf(reason !== undefined)("three servers", () => {
  describePartialFailures(shareSite("services-chaos", "2G"), "long");
});
