import { expect, it } from "vitest";
import { groupUsage, networkUsage } from "./usage.ts";

it("counts the memory without the inactive cache as the working set", () => {
  const files = {
    "cpu.stat": "usage_usec 7\nuser_usec 5\n",
    "memory.current": "1000\n",
    "memory.max": "4096\n",
    "memory.stat": "anon 300\nactive_file 1\ninactive_file 400\n",
    "memory.swap.current": "",
    "pids.current": "2\n",
  };
  expect(groupUsage(files, 1n)).toMatchObject({
    cpu: { usageCoreNanoSeconds: { value: 7000n } },
    memory: { workingSetBytes: { value: 600n }, availableBytes: { value: 3496n }, rssBytes: { value: 300n } },
  });
  expect(groupUsage({ ...files, "memory.max": "max\n" }, 1n).memory.availableBytes).toBeUndefined();
});

it("reads the traffic of all interfaces but loopback", () => {
  const text = `Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
    lo:       9       1    0    0    0     0          0         0        9       1    0    0    0     0       0          0
  eth0:12345678      10    1    0    0     0          0         0      656       8    2    0    0     0       0          0
`;
  const eth0 = {
    name: "eth0",
    rxBytes: { value: 12_345_678n },
    rxErrors: { value: 1n },
    txBytes: { value: 656n },
    txErrors: { value: 2n },
  };
  expect(networkUsage(text, 1n)).toMatchObject({ defaultInterface: eth0, interfaces: [eth0] });
});
