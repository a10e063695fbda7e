import { expect, it } from "vitest";
import { afterAnswer, routeTo, serverAddresses, withGiven } from "./routes.ts";

const at = (host: string, port = 49153) => ({ host, port });
const servers = [at("10.0.0.1"), at("10.0.0.2")];
const machine = (n: number) => ({ name: `m${n}`, role: "voter", key: `k${n}`, address: at(`10.0.0.${n}`) }) as const;

it("keeps a given address, and uses it for its machine while the cluster answers through it", () => {
  const tunnel = at("127.0.0.1", 5000);
  const given = { servers: [], endpoints: withGiven({}, [tunnel, at("10.0.0.2")]) };
  const outside = afterAnswer(given, servers, tunnel, "k1");
  expect(serverAddresses(outside)).toEqual([...servers, tunnel]);
  expect([1, 2].map((n) => routeTo(outside, machine(n)))).toEqual([tunnel, at("10.0.0.2")]);
  const inside = afterAnswer(outside, servers, at("10.0.0.2"), "k2");
  expect([routeTo(inside, machine(1)), serverAddresses(inside)]).toEqual([at("10.0.0.1"), [...servers, tunnel]]);
});

it("keeps the address that answered until the one that its server has reported answers", () => {
  const moved = afterAnswer({ servers: [at("10.0.0.9")] }, servers, at("10.0.0.9"), "k1");
  expect(routeTo(moved, machine(1))).toEqual(at("10.0.0.9"));
  expect(serverAddresses(afterAnswer(moved, servers, at("10.0.0.1"), "k1"))).toEqual(servers);
});
