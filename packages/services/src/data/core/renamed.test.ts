import { expect, it } from "vitest";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { listVolumesOfFormerNames } from "./renamed.ts";

it.for([
  ["/pg", 1],
  ["/pg/data", 0],
] as const)(
  "with a named volume at %s, finds %i volumes that a former name has left at /pg/data",
  ([target, count]) => {
    const { view } = new TestCluster().pin("db@1.service", ["/var/lib/rkt/volumes/.units/db@1/%2Fpg%2Fdata"]);
    const proposal = propose({ replicas: 1, declared: ["/pg/data"], mounts: { [target]: "data" } });
    expect(listVolumesOfFormerNames(view, proposal, { deployed: ["web"], orphans: ["db"] })).toHaveLength(count);
  },
);
