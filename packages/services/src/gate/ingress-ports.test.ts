import { expect, it } from "vitest";
import { propose, TestCluster } from "../testing/test-cluster.ts";
import { checkIngressMachines } from "./ingress-ports.ts";

const site = propose({ name: "site", hosts: [{ host: "shop.example", prefix: "" }] });
const mail = propose({ name: "mail", listeners: [{ port: 25, target: 80 }] });
const publish = (port: string, more = "", version = 1) =>
  propose({ name: "app", version, replicas: 1, text: `ExecStartPre=/usr/bin/podman run -p ${port} app\n${more}` });
const setIngress = (cluster: TestCluster, machine: string) =>
  cluster.putSingle("ingress", { machines: [machine], trusted: [] });
const createCluster = () => setIngress(new TestCluster(), "m1");

it.each([
  ["80:80", site, "Give app a Host="],
  ["127.0.0.1:443:443", site, "Give app a Host="],
  ["25:25", mail, "Change one of the two ports"],
])("refuses the published port %s next to the ingress, whichever comes first", (port, other, remedy) => {
  expect(() => createCluster().run(publish(port)).deploy(other)).toThrow(`of m1, which app publishes. ${remedy}`);
  expect(() => createCluster().run(other).deploy(publish(port))).toThrow("which the ingress on m1 uses");
  expect(() => createCluster().deploy([other, publish(port)])).toThrow(remedy);
});

it.each([
  ["another port", publish("8080:80")],
  ["UDP", publish("443:443/udp")],
  ["a machine without the ingress", publish("80:80", "[X-Fleet]\nMachineID=m2")],
])("accepts %s", (_, proposal) => {
  expect(createCluster().run(site).deploy(proposal).changes).toHaveLength(1);
});

it("expects a service where its replica or its data is", () => {
  const running = createCluster().run(publish("80:80"), "m2").run(site);
  expect(running.deploy(publish("80:80", "", 2)).changes).toHaveLength(1);
  const destroyed = createCluster().run(site).pin("app@1.service", ["/var/lib/app"], "m2");
  expect(destroyed.deploy(publish("80:80", "StateDirectory=app")).changes).toHaveLength(1);
});

it("lets a service exchange its port for a host name, or make way for another one", () => {
  const start = () => createCluster().run(publish("80:80"));
  expect(start().deploy({ ...site, name: "app" }).changes).toHaveLength(1);
  expect(start().deploy(site, { isPruning: true, orphans: ["app"] }).displaced).toEqual(["app"]);
});

it("refuses to move the ingress onto a published port, but blocks no deploy if it is already there", () => {
  const cluster = createCluster().run(publish("80:80"), "m2").run(site);
  expect(() => checkIngressMachines(cluster.view, ["m1", "m2"])).toThrow("port 80 of m2, which app publishes");
  expect(setIngress(cluster, "m2").deploy(publish("80:80", "", 2)).changes).toHaveLength(1);
  expect(() => checkIngressMachines(cluster.view, ["m1"])).not.toThrow();
});
