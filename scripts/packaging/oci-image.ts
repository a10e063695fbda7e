import { createHash } from "node:crypto";
import { mkdir, readdir, readFile, rename, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { installNode, installPrograms } from "../../packages/image-builder/src/rootfs.ts";
import { execute } from "./execute.ts";
import { NODE_PACKAGE } from "./packages.ts";
import type { Sources } from "./sources.ts";
import { downloadDebian, normalizeTree, writeDocuments } from "./tree.ts";

/** Debian packages of the image: Node's libraries, and a shell, which manifests use in commands and probes. */
const DEBIAN_PACKAGES = ["busybox-static", "libatomic1", "libc6", "libgcc-s1", "libstdc++6"];
export const PROGRAMS = ["etcd", "etcdctl", "etcdutl"];
const TYPE = "application/vnd.oci.image";

/** Builds the image of etcd as an archive that podman, Docker, containerd and skopeo load, and returns its path. */
export async function buildOciImage(work: string, output: string, sources: Sources): Promise<string> {
  const layout = join(work, "layout");
  const blobs = join(layout, "blobs/sha256");
  await mkdir(blobs, { recursive: true });
  const add = async (content: Uint8Array | string, mediaType: string) => {
    const hex = createHash("sha256").update(content).digest("hex");
    await writeFile(join(blobs, hex), content);
    return { mediaType, digest: `sha256:${hex}`, size: Buffer.byteLength(content) };
  };
  const tar = await packRoot(work, sources);
  const layer = await add(gzipSync(tar), `${TYPE}.layer.v1.tar+gzip`);
  const diffId = `sha256:${createHash("sha256").update(tar).digest("hex")}`;
  const config = await add(JSON.stringify(configOf(diffId, sources)), `${TYPE}.config.v1+json`);
  const manifest = { schemaVersion: 2, mediaType: `${TYPE}.manifest.v1+json`, config, layers: [layer] };
  // A tag cannot have a plus.
  const tag = sources.version.replaceAll(/[+~]/g, "-");
  const entry = {
    ...(await add(JSON.stringify(manifest), manifest.mediaType)),
    annotations: {
      "io.containerd.image.name": `docker.io/keelson/etcd:${tag}`,
      "org.opencontainers.image.ref.name": tag,
    },
  };
  await writeFile(join(layout, "oci-layout"), JSON.stringify({ imageLayoutVersion: "1.0.0" }));
  await writeFile(join(layout, "index.json"), JSON.stringify({ schemaVersion: 2, manifests: [entry] }));
  // Docker before 25 reads only this file.
  const pathOf = ({ digest }: { digest: string }) => `blobs/${digest.replace(":", "/")}`;
  const docker = [{ Config: pathOf(config), RepoTags: [`keelson/etcd:${tag}`], Layers: [pathOf(layer)] }];
  await writeFile(join(layout, "manifest.json"), JSON.stringify(docker));
  await normalizeTree(layout, sources.epoch);
  const file = join(output, `keelson-etcd-${tag}-linux-amd64.oci.tar`);
  await execute("tar", ["-C", layout, ...OWNER, "-cf", file, ...(await readdir(layout)).toSorted()]);
  return file;
}

const OWNER = ["--owner=0", "--group=0", "--numeric-owner", "--sort=name"];

/** Follows upstream's image: no entry point, so that `command: [etcd, …]` and `command: [/usr/local/bin/etcd, …]` work. */
function configOf(diffId: string, { epoch }: Sources): object {
  const created = new Date(epoch * 1000).toISOString();
  return {
    created,
    architecture: "amd64",
    os: "linux",
    config: {
      Env: ["PATH=/usr/local/bin:/usr/bin:/bin"],
      Cmd: ["/usr/local/bin/etcd"],
      // Without --data-dir the data is in default.etcd of this directory.
      WorkingDir: "/var/lib/etcd",
      ExposedPorts: { "2379/tcp": {}, "2380/tcp": {} },
    },
    rootfs: { type: "layers", diff_ids: [diffId] },
    history: [{ created, created_by: "npm run dist" }],
  };
}

/** Returns the root file system as a tar archive. */
async function packRoot(work: string, sources: Sources): Promise<Buffer> {
  const root = join(work, "root");
  for (const name of ["bin", "lib", "lib64"]) {
    await mkdir(join(root, "usr", name), { recursive: true });
    await symlink(`usr/${name}`, join(root, name));
  }
  await unpackDebian(work, root);
  const shell = join(root, "usr/bin/busybox");
  for (const applet of (await execute(shell, ["--list"])).split("\n").filter((name) => !["", "busybox"].includes(name)))
    await symlink("busybox", join(root, "usr/bin", applet)).catch(() => {});
  await installNode(root, sources.node);
  await writeDocuments(root, NODE_PACKAGE, sources);
  const apps = sources.programs.bundles.filter(({ name }) => PROGRAMS.includes(name));
  const folders = sources.programs.folders.filter((folder) => /\/etcd(?:ctl|utl)?\/[a-z]+$/.test(folder));
  await installPrograms(root, { bundles: apps, folders });
  await mkdir(join(root, "usr/local/bin"), { recursive: true });
  for (const name of PROGRAMS) await rename(join(root, "usr/bin", name), join(root, "usr/local/bin", name));
  await mkdir(join(root, "etc"), { recursive: true });
  await writeFile(join(root, "etc/passwd"), "root:x:0:0:root:/root:/bin/sh\n");
  await writeFile(join(root, "etc/group"), "root:x:0:\n");
  await writeFile(join(root, "etc/nsswitch.conf"), "hosts: files dns\n");
  await mkdir(join(root, "tmp"));
  await mkdir(join(root, "var/lib/etcd"), { recursive: true });
  await normalizeTree(root, sources.epoch);
  // Any user can run etcd, and a new volume gets the mode of the directory.
  await execute("chmod", ["1777", join(root, "tmp"), join(root, "var/lib/etcd")]);
  const file = join(work, "layer.tar");
  await execute("tar", ["-C", root, ...OWNER, "-cf", file, ...(await readdir(root)).toSorted()]);
  return await readFile(file);
}

/** Downloads Debian's packages and unpacks what programs need, with the licenses. */
async function unpackDebian(work: string, root: string): Promise<void> {
  for (const deb of await downloadDebian(join(work, "debs"), DEBIAN_PACKAGES)) {
    const excluded = [
      "./usr/share/man",
      "./usr/share/locale",
      "./usr/share/lintian",
      "./usr/lib/*/gconv",
      "./usr/share/gdb",
    ];
    const script = 'dpkg-deb --fsys-tarfile "$1" | { cd "$2"; shift 2; tar -x --keep-directory-symlink "$@"; }';
    await execute("sh", ["-ec", script, "-", deb, root, ...excluded.map((path) => `--exclude=${path}`)]);
  }
}
