import { defaultInterface } from "@keelson/host/address";
import { expect, it } from "vitest";
import { toConfig } from "./config.ts";
import { parseFlags } from "./parse-flags.ts";

it("finds the interface of the default route", () => {
  const head = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n";
  const local = "eth1\t0000000A\t00000000\t0001\t0\t0\t0\t000000FF\t0\t0\t0\n";
  const route = "eth0\t00000000\t0100000A\t0003\t0\t0\t0\t00000000\t0\t0\t0\n";
  expect(defaultInterface(head + local + route)).toBe("eth0");
  expect(defaultInterface(head + local)).toBeUndefined();
});

it("advertises the machine's address when a member listens on all and the default would name localhost", () => {
  const urls = (...args: string[]) => {
    const { options } = toConfig(parseFlags(args).values, () => "10.0.0.7");
    return [options.advertiseClientUrls, options.advertisePeerUrls, options.initialCluster];
  };
  const all = ["--name=a", "--listen-peer-urls=http://0.0.0.0:3380", "--listen-client-urls=http://0.0.0.0:3379"];
  expect(urls(...all, "--advertise-client-urls=http://localhost:2379")).toEqual([
    ["http://10.0.0.7:3379"],
    ["http://10.0.0.7:3380"],
    "a=http://10.0.0.7:3380",
  ]);
  expect(urls(...all, "--advertise-client-urls=http://b:1", "--initial-cluster=a=http://localhost:2380")).toEqual([
    ["http://b:1"],
    ["http://localhost:2380"],
    "a=http://localhost:2380",
  ]);
  expect(urls("--name=a")).toEqual([["http://localhost:2379"], ["http://localhost:2380"], "a=http://localhost:2380"]);
});
