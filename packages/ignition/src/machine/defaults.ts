import { lstatSync } from "node:fs";
import type { Config } from "../core/schema.ts";

/** The link to the name servers, which `EarlyNetwork` makes before its time. */
const RESOLV_CONF = "/etc/resolv.conf";
/** The system does not work without its own entries in these. */
const ACCOUNTS = /^\/etc\/(?:passwd|group|shadow)$/;

/**
 * Returns a configuration that may replace the image's own files in `/etc` without `overwrite`. Other systems lack many of them, such as
 * `/etc/vconsole.conf`, so files that work there would stop the first boot here.
 */
export function replacingDefaults(config: Config): Config {
  const isDefault = (path: string) =>
    path.startsWith("/etc/") &&
    !ACCOUNTS.test(path) &&
    lstatSync(`/usr${path}`, { throwIfNoEntry: false })?.isDirectory() === false;
  const allow = <T extends { readonly path: string; readonly overwrite?: boolean | undefined }>(node: T): T =>
    node.overwrite === undefined && (node.path === RESOLV_CONF || isDefault(node.path))
      ? { ...node, overwrite: true }
      : node;
  const { files, links } = config.storage;
  const replacing = files.map((file) => (file.contents.source === undefined ? file : allow(file)));
  return { ...config, storage: { ...config.storage, files: replacing, links: links.map(allow) } };
}
