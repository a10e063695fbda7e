import { expect, it, vi } from "vitest";
import { Keys } from "./keys.ts";
import { formatJobObject, formatMachine, formatUnitBlob } from "./records.ts";
import { RegistryView } from "./view.ts";

it("leaves out a unit whose name is invalid, which another program has written", () => {
  const keys = new Keys();
  const view = new RegistryView(keys);
  const hash = "0".repeat(40);
  const put = (key: string, value: string) =>
    view.apply(key, { key, value, createRevision: 1, modRevision: 1, lease: 0n });
  put(keys.unit(hash), formatUnitBlob("[Service]\nExecStart=run\n"));
  for (const name of ["no type", "web.service"]) put(keys.jobObject(name), formatJobObject({ name, hash }));
  expect(view.units().map(({ name }) => name)).toEqual(["web.service"]);
  view.apply(keys.jobObject("no type"), undefined);
  expect(view.unitCount).toBe(1);
});

it("compares the versions of the machines again only when one of them may have changed", () => {
  const keys = new Keys();
  const view = new RegistryView(keys);
  const put = (key: string, value: string) =>
    view.apply(key, { key, value, createRevision: 1, modRevision: 1, lease: 0n });
  const join = (version: string) =>
    put(keys.machine("m1"), formatMachine({ id: "m1", name: "m1", publicIp: "", metadata: {}, version, instance: "" }));
  join("0.4.0");
  expect(view.listOutdated("backups")).toEqual([]);
  put(`${keys.engineElection}/1`, JSON.stringify({ MachineID: "m1" }));
  expect(view.listOutdated("backups")).toEqual(["m1"]);
  join("0.5.0");
  expect(view.listOutdated("backups")).toEqual([]);
  put(`${keys.prefix}services/holder/m2`, "{}");
  expect(view.listOutdated("backups")).toEqual(["m2"]);

  const versionOf = vi.spyOn(view, "versionOf");
  put(keys.targetState("web.service"), "launched");
  expect(view.listOutdated("backups")).toEqual(["m2"]);
  expect(versionOf).not.toHaveBeenCalled();
  view.clear();
  expect(view.listOutdated("backups")).toEqual([]);
});
