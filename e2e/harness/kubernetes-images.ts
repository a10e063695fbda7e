import { join } from "node:path";
import { tempDir } from "@keelson/testkit";
import { must, type TestRegistry } from "./registry.ts";

/** Makes `oci:layout:$name` with the program `$name`, on the libraries and the iptables of the OS. */
const SCRIPT = `rootfs=$1 bins=$2; shift 2
mkdir -p base/usr/lib base/usr/sbin base/usr/lib64 base/tmp
cp -a $rootfs/usr/lib/x86_64-linux-gnu base/usr/lib/
cp -a $rootfs/usr/lib64/. base/usr/lib64/
(cd base/usr/lib/x86_64-linux-gnu; ls | grep -v -E '^(xtables|ld-linux|lib(c|m|dl|pthread|resolv|rt|mnl|nftnl|xtables|nfnetlink|netfilter_conntrack)[.])' | xargs rm -r)
ln -s usr/lib base/lib; ln -s usr/lib64 base/lib64
cp $rootfs/usr/sbin/xtables-nft-multi base/usr/sbin/
for name in iptables ip6tables; do for part in '' -save -restore; do ln -s xtables-nft-multi base/usr/sbin/$name$part; done; done
umoci init --layout layout; umoci new --image layout:base; umoci insert --image layout:base base /
umoci config --image layout:base --config.env PATH=/usr/local/bin:/usr/sbin
for name; do
  umoci config --image layout:base --tag $name --config.entrypoint $name
  if program=$(PATH=$bins command -v $name); then umoci insert --image layout:$name $program /usr/local/bin/$name; fi
done`;

interface ImageSources {
  /** Directories with upstream's programs. */
  readonly bins: readonly string[];
  readonly rootfs: string;
  /** Further files of the host for an image, by their paths in it. */
  readonly files?: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

/** Pushes the images that kubeadm names, such as `kube-proxy:v1.34.3`. They are made here, since tests reach no public registry. */
export async function pushKubernetesImages(
  registry: TestRegistry,
  images: readonly string[],
  { bins, rootfs, files = {} }: ImageSources,
): Promise<void> {
  await using work = await tempDir("kubernetes-images");
  const nameOf = (image: string) => image.replace(/:.*/, "");
  await must("sh", ["-euc", SCRIPT, "sh", rootfs, bins.join(":"), ...images.map(nameOf)], work.path);
  for (const image of images) {
    for (const [path, source] of Object.entries(files[image] ?? {}))
      await must("umoci", ["insert", "--image", `layout:${nameOf(image)}`, source, path], work.path);
    await registry.copy(`oci:${join(work.path, "layout")}:${nameOf(image)}`, image);
  }
}
