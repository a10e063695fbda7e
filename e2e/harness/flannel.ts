import { readFile } from "node:fs/promises";
import { join } from "node:path";

/** Directory with `flanneld`, the CNI plugin `flannel` and `kube-flannel.yml` of a release. Neither Debian nor conda-forge has flanneld. */
export const FLANNEL = process.env["KEELSON_FLANNEL"];

/** Returns the files that flannel's manifest expects in its two images, by their paths there. */
export function flannelFiles(release: string, busybox: string): Record<string, string> {
  return {
    "/opt/bin/flanneld": join(release, "flanneld"),
    "/flannel": join(release, "flannel"),
    "/usr/local/bin/cp": busybox,
  };
}

/** Returns flannel's manifest with `image` in place of its own. Newer releases copy their configuration by a program that is only in their image. */
export async function flannelManifest(release: string, image: string): Promise<string> {
  const manifest = await readFile(join(release, "kube-flannel.yml"), "utf8");
  return manifest.replaceAll(/^( +image: ).*/gm, `$1${image}`).replace("/opt/bin/install-conf", "cp");
}
