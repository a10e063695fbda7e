import { expect, it } from "vitest";
import {
  completeUnitName,
  parseRoutes,
  parseServices,
  parseSockets,
  parseStat,
  pickDisks,
  unitOfCgroup,
} from "./proc.ts";

it("reads services, without those that are off", () => {
  const etcd =
    "Id=etcd.service\nActiveState=active\nSubState=running\nStateChangeTimestampMonotonic=2000000\nMemoryCurrent=[not set]\nNRestarts=3";
  expect(parseServices(`${etcd}\n\nId=off.service\nActiveState=inactive\n`, 5_000)).toEqual([
    { name: "etcd", active: "active", sub: "running", ageMs: 3_000, restarts: 3 },
  ]);
});

it("reads a process whose name has brackets and spaces", () => {
  expect(parseStat("7 (a) b (c) S 1 7 7 0 -1 4 5 0 0 0 30 12 0 0 20 0 1 0 9 4096 55 0")).toEqual({
    program: "a) b (c",
    ticks: 42,
    pages: 55,
  });
  expect(unitOfCgroup("0::/system.slice/system-web.slice/web@1.service/container\n")).toBe("web@1.service");
});

it("lists each disk once", () => {
  const lines = [
    "deployment / overlay ro",
    "/dev/vda4 /etc ext4 rw",
    "/dev/vda4 /var ext4 rw",
    "/dev/loop0 /layer erofs ro",
    "/dev/vdb /data xfs rw",
    "tmpfs /run tmpfs rw",
  ];
  const mounts = lines
    .map((line) => line.split(" "))
    .map(([device = "", mount = "", type = "", mode]) => ({ device, mount, type, isReadOnly: mode === "ro" }));
  expect(pickDisks(mounts).map(({ mount }) => mount)).toEqual(["/var", "/data"]);
});

it("reads routes and sockets", () => {
  expect(
    parseRoutes(
      "head\neth0\t00000000\t017AA8C0\t3\t0\t0\t0\t00000000\neth0\t007AA8C0\t00000000\t1\t0\t0\t0\t00FFFFFF\n",
    ),
  ).toEqual([
    { device: "eth0", to: "default", via: "192.168.122.1" },
    { device: "eth0", to: "192.168.122.0/24" },
  ]);
  const lines = [
    "head",
    "0: 0100007F:094B 00000000:0000 0A 0:0 0:0 0 0 0 11",
    `1: ${"0".repeat(24)}01000000:C001 ${"0".repeat(24)}01000000:A000 01 0:0 0:0 0 0 0 12`,
  ];
  expect(parseSockets(lines.join("\n"))).toEqual([
    { host: "127.0.0.1", port: 2379, isListening: true, inode: "11" },
    { host: "::1", port: 49153, isListening: false, inode: "12" },
  ]);
});

it("takes only a name without a unit type for a service", () => {
  expect(["etcd", "rkt-gc.timer", "app.v2"].map(completeUnitName)).toEqual([
    "etcd.service",
    "rkt-gc.timer",
    "app.v2.service",
  ]);
});
