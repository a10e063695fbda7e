import { expect, it } from "vitest";
import { parseReservation } from "./reserve.ts";

it.each([
  ["memory=512M cpu=0.5 port=53/UDP port=80", { memoryBytes: 2 ** 29, cpuMillis: 500, ports: ["53/udp", "80/tcp"] }],
  ["Memory=1.5GiB, cpus=250m", { memoryBytes: 1.5 * 2 ** 30, cpuMillis: 250 }],
  ["memory=1g memory=0", { memoryBytes: 0 }],
  ["512M memory=50% cpu=-1 port=65536", { invalid: ["512M", "memory=50%", "cpu=-1", "port=65536"] }],
])("parses %s", (text, expected) => {
  expect(parseReservation(text)).toEqual({ ports: [], invalid: [], ...expected });
});
