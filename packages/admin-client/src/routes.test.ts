import { expect, it } from "vitest";
import { afterAnswer, routeTo, serverAddresses, withGiven } from "./routes.ts";

const at = (host: string, port = 49153) => ({ host, port });
const machine = (n: number) =>
  ({ name: `m${n}`, role: n < 3 ? "server" : "worker", key: `k${n}`, address: at(`10.0.0.${n}`) }) as const;
const machines = [1, 2, 3].map(machine);
const servers = [at("10.0.0.1"), at("10.0.0.2")];

it("keeps given addresses, and uses each for its machine while the cluster answers through one", () => {
  const [tunnel, ofWorker] = [at("127.0.0.1", 5000), at("192.0.2.3")];
  const endpoints = withGiven({}, [tunnel, at("10.0.0.2"), { ...ofWorker, key: "k3" }]);
  const outside = afterAnswer({ machines: [], servers: [], endpoints }, machines, tunnel, "k1");
  expect(serverAddresses(outside)).toEqual([...servers, tunnel]);
  expect(machines.map((one) => routeTo(outside, one))).toEqual([tunnel, at("10.0.0.2"), ofWorker]);
  const inside = afterAnswer(outside, machines, at("10.0.0.2"), "k2");
  expect([routeTo(inside, machine(1)), serverAddresses(inside)]).toEqual([at("10.0.0.1"), [...servers, tunnel]]);
});

it("keeps the address that answered until the one that its server has reported answers", () => {
  const moved = afterAnswer({ machines, servers: [at("10.0.0.9")] }, machines, at("10.0.0.9"), "k1");
  expect(routeTo(moved, machine(1))).toEqual(at("10.0.0.9"));
  expect(serverAddresses(afterAnswer(moved, machines, at("10.0.0.1"), "k1"))).toEqual(servers);
});
