import { expect, it } from "vitest";
import { propose } from "../testing/test-cluster.ts";
import { combinePorts, findHiddenTarget, listDeclaredPorts } from "./open-ports.ts";

it("spells listeners and published ports alike", () => {
  const published = [
    { port: "127.0.0.1:8000/tcp", target: "80-tcp" },
    { port: "53/udp", target: "5353-udp" },
  ];
  expect(combinePorts([{ port: 8000, target: 80 }], published)).toEqual([
    { port: "8000", target: "80" },
    { port: "8000", target: "80", isRestricted: true },
    { port: "53/udp", target: "5353/udp" },
  ]);
});

it.for([
  ["that the container still has", [8080, 9090], "8080-tcp", "8000"],
  ["that the container no longer has", [8080], "8080-tcp", undefined],
  ["that an older version has not recorded", [8080, 9090], undefined, undefined],
] as const)("judges a published port's return to a target %s", ([, declared, target, expected]) => {
  const { runtime } = propose({}, { ports: declared.map((port) => ({ port, isHttp: false })) });
  const earlier = combinePorts([], [{ port: "8000/tcp", target: "9090-tcp" }]);
  const present = combinePorts([], [{ port: "8000/tcp", target }]);
  expect(findHiddenTarget(earlier, present, listDeclaredPorts(runtime))?.port).toBe(expected);
});

it.for([
  ["127.0.0.1:9090/tcp", "8000"],
  ["9090/tcp", undefined],
] as const)("judges the return to a target that is also published on %s", ([port, expected]) => {
  const { runtime } = propose({}, { ports: [8080, 9090].map((one) => ({ port: one, isHttp: false })) });
  const earlier = combinePorts([{ port: 8000, target: 9090 }]);
  const present = combinePorts([{ port: 8000, target: 8080 }], [{ port, target: "9090-tcp" }]);
  expect(findHiddenTarget(earlier, present, listDeclaredPorts(runtime))?.port).toBe(expected);
});
