import { chmod } from "node:fs/promises";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { tempDir } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { checkIn } from "../src/providers/check-in.ts";
import { type FindOptions, findConfig } from "../src/providers/find.ts";
import { type Folder, writeFolder } from "./folder.ts";

/** Answers as vmware-rpctool does, from files. The real one needs VMware. */
const RPCTOOL = `#!/bin/sh
cd "$(dirname "$0")/../../../../.." || exit; rest=\${1#* }; key=\${rest%% *}
[ ! -e broken ] || { echo "Failed sending message to VMware." >&2; exit 1; }
case $1 in info-set*) printf %s "\${rest#* }" >"$key" ;; *) cat "$key" 2>/dev/null && echo || { echo "No value found" >&2; exit 1; } ;; esac`;
const DATA = "guestinfo.ignition.config.data";
const CONFIG = '{"a":\n"<b>"}';

async function vm(root: string, values: Folder): Promise<FindOptions> {
  const tool = "usr/lib/vmware/usr/bin/vmware-rpctool";
  writeFolder(root, { ...values, [tool]: RPCTOOL, "sys/class/dmi/id/sys_vendor": "VMware, Inc.\n" });
  await chmod(join(root, tool), 0o755);
  return { root, addresses: {}, anyDiskMs: 0, log() {} };
}

it.each<[string, Folder]>([
  ["as it is", { [DATA]: CONFIG }],
  ["in base64", { [DATA]: btoa(CONFIG), [`${DATA}.encoding`]: "base64" }],
  ["compressed", { [DATA]: gzipSync(CONFIG).toString("base64"), [`${DATA}.encoding`]: "gzip+base64" }],
  [
    "in the OVF environment",
    {
      "guestinfo.ovfEnv": `<PropertySection><Property oe:key="${DATA}" oe:value="{&quot;a&quot;:&#xA;&#34;&lt;b>&quot;}"/></PropertySection>`,
    },
  ],
])("reads a configuration %s, and removes it at the check-in", async (_how, values) => {
  await using dir = await tempDir("vmware");
  const options = await vm(dir.path, values);
  expect(await findConfig(options)).toEqual({ from: "the guestinfo of VMware", text: CONFIG });
  await checkIn(options);
  expect(await findConfig(options)).toBeUndefined();
});

it("refuses an unknown encoding", async () => {
  await using dir = await tempDir("vmware");
  await expect(findConfig(await vm(dir.path, { [DATA]: "x", [`${DATA}.encoding`]: "hex" }))).rejects.toThrow(
    "use base64 or gzip+base64",
  );
});

it("looks elsewhere if the hypervisor does not answer", async () => {
  await using dir = await tempDir("vmware");
  const log = vi.fn<(line: string) => void>();
  expect(await findConfig({ ...(await vm(dir.path, { broken: "" })), log })).toBeUndefined();
  expect(log).toHaveBeenCalledWith(expect.stringContaining("VMware does not answer"));
});
