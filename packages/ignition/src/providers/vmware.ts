import { join } from "node:path";
import { run } from "@keelson/host/command";
import { formatErrorChain } from "@keelson/types";
import { SourceError } from "./found.ts";

/** VMware's own client, from Debian's open-vm-tools. */
const RPCTOOL = "usr/lib/vmware/usr/bin/vmware-rpctool";
const DATA = "guestinfo.ignition.config.data";
const OVF = "guestinfo.ovfEnv";
const ENTITIES: Readonly<Record<string, string>> = { amp: "&", apos: "'", gt: ">", lt: "<", quot: '"' };

/** Returns the configuration in the guestinfo of this VM, or in the properties of its OVF environment. */
export async function readGuestinfo(root: string, log: (message: string) => void): Promise<Uint8Array | undefined> {
  // Other hypervisors imitate VMware's firmware, and a disk may have the configuration.
  const environment = await call(root, `info-get ${OVF}`).catch((error: unknown) => {
    log(formatErrorChain(error));
    return undefined;
  });
  if (environment === undefined) return undefined;
  const get = async (key: string) =>
    (await call(root, `info-get ${key}`)).trim() ||
    decodeXml(/:value="([^"]*)"/.exec(propertyOf(environment, key))?.[1] ?? "");
  const [data, encoding] = [await get(DATA), await get(`${DATA}.encoding`)];
  if (data === "") return undefined;
  // Compressed data is recognized by its beginning.
  if (/^(?:(?:gz|gzip)\+)?(?:b64|base64)$/.test(encoding)) return Buffer.from(data, "base64");
  if (encoding === "") return Buffer.from(data);
  throw new SourceError(`${DATA}.encoding is ${JSON.stringify(encoding)}: use base64 or gzip+base64`);
}

/** Removes the configuration, since any process of the VM can read guestinfo, also in a container. */
export async function clearGuestinfo(root: string): Promise<void> {
  // The value cannot be empty.
  await call(root, `info-set ${DATA}  `);
  const environment = await call(root, `info-get ${OVF}`);
  const property = propertyOf(environment, DATA);
  if (property !== "") await call(root, `info-set ${OVF} ${environment.replace(property, "")}`);
}

async function call(root: string, request: string): Promise<string> {
  const { exitCode, stdout, stderr } = await run([join(root, RPCTOOL), request], {
    check: false,
    timeoutMs: 300_000,
    maxOutputBytes: 16 << 20,
  });
  if (exitCode === 0) return stdout;
  if (stderr.includes("No value found")) return "";
  throw new SourceError(`VMware does not answer: ${stderr.trim()}`);
}

function propertyOf(environment: string, key: string): string {
  return (
    environment.match(/<Property(?:\s+[\w:]+="[^"]*")*\s*\/>/g)?.find((element) => element.includes(`:key="${key}"`)) ??
    ""
  );
}

function decodeXml(text: string): string {
  return text.replaceAll(/&(#?)(\w+);/g, (all, isNumber: string, name: string) =>
    isNumber ? String.fromCodePoint(Number(`0${name}`)) : (ENTITIES[name] ?? all),
  );
}
