import { expect, it } from "vitest";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { describeData, describeDataRisks } from "./notes.ts";

it.each([
  [{ replicas: 1 }, "pins the service to its machine"],
  [{}, "not kept, since the service has several replicas"],
  [{ isJob: true as const }, "not kept, since this is a job"],
])("tells the user of %j: %s", (service, note) => {
  expect(describeData(new TestCluster().view, propose({ declared: ["/data"], ...service }))).toEqual([
    expect.stringContaining(note),
  ]);
});

it("warns of data that is not in the named volume", () => {
  const { view } = new TestCluster().pin("web@1.service", ["/var/lib/rkt/volumes/.units/web@1/%2Fpg%2Fdata"]);
  const proposal = propose({ replicas: 1, declared: ["/pg/data"], mounts: { "/pg": "db" } });
  expect(describeData(view, proposal)).toEqual([expect.stringContaining("not in the named volume above it")]);
});

it("warns of a database that would be corrupted or lost", () => {
  const shared = propose({ declared: ["/data"], mounts: { "/data": "db" } });
  expect(describeDataRisks(shared)).toEqual([expect.stringContaining("all 3 replicas of web write to")]);
  const proposal = propose({ replicas: 1, declared: [], mounts: { "/pg": "db" } });
  const imageConfig = { volumes: [], user: "", dataDirectory: "/home/pg" };
  expect(describeDataRisks({ ...proposal, imageConfig })).toEqual([
    expect.stringContaining("/home/pg, which is in no volume"),
  ]);
});

it("says that the scheduler does not look for a directory of the machine, unless the machine is already known", () => {
  const mount = "ExecStartPre=/rt-prepare db --volume=v,kind=host,source=/srv/db --mount=volume=v,target=/data";
  const describe = ({ view }: TestCluster, more = "") =>
    describeData(view, propose({ replicas: 1, text: `${mount}\n${more}` }, { isContainer: true }));
  expect(describe(new TestCluster())).toEqual([expect.stringContaining("that machine's /srv/db")]);
  expect(describe(new TestCluster(), "[X-Fleet]\nMachineID=m1")).toEqual([]);
  expect(describe(new TestCluster().loseMachine("m2"))).toEqual([]);
  expect(describe(new TestCluster().pin("web@1.service", ["/srv/db"]))).toEqual([]);
});
