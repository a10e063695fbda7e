import type { Runtime } from "@keelson/service-records/schemas";
import { expect, it } from "vitest";
import type { SimService } from "../../testing/sim-services.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { checkRange, checkServers } from "./checks.ts";

const hosts = [{ host: "shop.example", prefix: "" }];
const listen = (port: number, target = 80) => ({ listeners: [{ port, target }] });

it.each<[string, Partial<SimService>, Partial<Runtime>]>([
  ["is written by fleet", { text: "[X-Service]\nA=1" }, {}],
  ["cannot have Global=, MachineOf=", { text: "[X-Fleet]\nMachineOf=a.service" }, {}],
  ["its project", {}, { project: "shop" }],
  ["the name localhost", { aliases: ["localhost"] }, {}],
  ["MachineID= cannot be used with Global=", { isGlobal: true, text: "[X-Fleet]\nMachineID=m1" }, {}],
  ["Host= needs an HTTP port", { hosts }, { ports: [] }],
  ["HealthPath= needs an HTTP port", {}, { ports: [], healthPath: "/up" }],
  ["Listen=25 needs Port=26", listen(25, 26), {}],
  ["Listen=49154 is a port", listen(49_154), {}],
  ["replicas themselves", listen(25, 25), { ports: [{ port: 25, isHttp: false }] }],
  ["MachineMetadata= fits no machine", { text: "[X-Fleet]\nMachineMetadata=disk=ssd" }, {}],
  ["MachineID= fits no machine", { text: "[X-Fleet]\nMachineID=m9" }, {}],
  ["even an empty one", { text: "[X-Fleet]\nReserve=memory=2G" }, {}],
  ["needs Type=oneshot", { schedule: { cron: "@daily", zone: "UTC" } }, {}],
  ["never due", { isJob: true, schedule: { cron: "never", zone: "UTC" } }, {}],
  ["Replicas= cannot be used in a job", { isJob: true, replicas: 2 }, {}],
  ["has a cycle", { after: ["web"] }, {}],
])("refuses a service: %s", (message, service, runtime) => {
  expect(() => new TestCluster().deploy(propose(service, runtime))).toThrow(message);
});

it.each([
  ["Global= cannot change", propose(), propose({ isGlobal: true })],
  ["Type= cannot change", propose(), propose({ isJob: true })],
  ["of the project default", propose({ name: "a-b" }), propose({ name: "a-b" }, { project: "a" })],
  ["Alias=web conflicts with the service web", propose(), propose({ name: "b", aliases: ["web"] })],
  ["which has the host shop.example", propose({ hosts }), propose({ name: "b", hosts })],
  ["web has Host=", propose({ hosts }), propose({ name: "b", ...listen(443) })],
  ["needs ports 80 and 443", propose(listen(80)), propose({ name: "b", hosts })],
])("refuses a conflict with a running service: %s", (message, running, next) => {
  const cluster = new TestCluster().run(running);
  expect(() => cluster.deploy(next)).toThrow(message);
});

it.each([
  ["Parallelism=", { parallelism: 2 }],
  ["MinReadySec=", { minReadyMs: 0 }],
  ["HealthIntervalSec=", { healthIntervalMs: 500 }],
  ["HealthTimeoutSec=", { healthTimeoutMs: 500 }],
  ["HealthRetries=", { healthRetries: 1 }],
])("refuses %s until the last machine with 0.4.0 is upgraded", (key, settings) => {
  const cluster = new TestCluster().setMachine("m2", { version: "0.4.0" }).run();
  const proposal = { ...propose(settings), places: { [key]: "web.container:7" } };
  expect(() => cluster.deploy(proposal)).toThrow(new RegExp(`^web.container:7: ${key} .*upgrade m2$`));
  expect(cluster.setMachine("m2").deploy(proposal).changes).toMatchObject([
    { kind: "settings", cause: `${key} changed`, isSame: false },
  ]);
});

it("refuses volumes that are on different machines", () => {
  const cluster = new TestCluster().pin("a@1.service", ["/var/lib/a"]).pin("b@1.service", ["/var/lib/b"], "m2");
  const deploy = () => cluster.deploy(propose({ text: "StateDirectory=a b" }));
  expect(deploy).toThrow("/var/lib/a is on m1, /var/lib/b is on m2");
  cluster.pin("b@1.service", ["/var/lib/b"]);
  expect(deploy).not.toThrow();
});

it.each([
  ["10.0.0.0/8", "not a unicast /12"],
  ["10.1.0.0/12", "not a unicast /12"],
  ["224.0.0.0/12", "not a unicast /12"],
  ["10.16.0.0/12", "while there are services"],
])("refuses the range %s", (range, message) => {
  expect(() => checkRange(new TestCluster().run().view, range)).toThrow(message);
});

it("refuses a server from before services, but not such a worker", () => {
  const cluster = new TestCluster().setMachine("m2", { metadata: {} });
  expect(() => checkServers(cluster.view)).not.toThrow();
  cluster.set(`${cluster.keys.engineElection}/1`, '{"MachineID":"m2"}');
  expect(() => checkServers(cluster.view)).toThrow("upgrade m2");
});
