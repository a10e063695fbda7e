import { parseOptions } from "@keelson/unit";
import { expect, it } from "vitest";
import type { Context } from "../io.ts";
import { checkDevices } from "./devices.ts";

const PATH = "/var/lib/rkt/volumes/rows";
const MOUNT = { name: "rows-volume.service", options: parseOptions(`[Service]\nExecStop=/usr/bin/umount ${PATH}\n`) };
const ROWS = { id: "rows-1", name: "rows", path: PATH, machine: "m1", state: "in-use" };

function check(volume: object, forgetData?: string[]): Promise<void> {
  const context = {
    client: { unit: async () => undefined },
    services: { call: async () => ({ volumes: [volume] }) },
  } as unknown as Context;
  return checkDevices(context, [MOUNT], forgetData);
}

it("mounts no device over a local volume, unless the user has given that up", async () => {
  await expect(check(ROWS)).rejects.toThrow("over the data in the volume rows on m1");
  await expect(check(ROWS, ["rows"])).resolves.toBeUndefined();
});

it.each([
  ["another volume", { path: `${PATH}2` }],
  ["a volume that was removed", { state: "removed" }],
  ["a directory that no service has used", { id: undefined }],
])("mounts a device next to %s", async (_, difference) => {
  await expect(check({ ...ROWS, ...difference })).resolves.toBeUndefined();
});
