// Cuts the power of the VM that holds the floating address. Keelson OS has no keepalived, so the image gets Debian's, with the libraries that it lacks.
import { run } from "@keelson/host/command";
import { buildImage, ensureImage } from "@keelson/image-builder";
import { debianTree, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { whyNot } from "../harness/kinds.ts";
import { whyNoLan } from "../harness/lan.ts";
import { blockWith } from "../harness/manual.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ROOT } from "../harness/tools.ts";
import { UpdatingSite } from "../harness/updating-site.ts";

const reason = whyNot("qemu") ?? whyNoRegistry() ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: the floating address after a power cut: ${reason}\n`);

const NAMES = ["m1", "m2"];
const COPY_MISSING = `mkdir "$2"; cd "$0"
for file in etc/keepalived usr/sbin/keepalived usr/lib/*-linux-gnu/*.so.*; do [ -e "$1/rootfs/$file" ] || cp -a --parents "$file" "$2"; done`;

/** Returns the directory of an image with keepalived. */
async function buildWithKeepalived(parts: AsyncDisposableStack): Promise<string> {
  const tree = await debianTree(["keepalived"], "trixie");
  if (!tree.ok) throw new Error(tree.reason);
  await using plain = await ensureImage({ repository: ROOT });
  const work = parts.use(await tempDir("keepalived"));
  const [overlay, output] = [work.join("overlay"), work.join("image")];
  await run(["sh", "-ec", COPY_MISSING, tree.dir, plain.directory, overlay]);
  await buildImage({ repository: ROOT, overlay, output });
  return output;
}

it.skipIf(reason !== undefined)("moves the floating address after a power cut", { timeout: 1_800_000 }, async () => {
  await using parts = new AsyncDisposableStack();
  const machines = parts.use(await UpdatingSite.following(await buildWithKeepalived(parts), {}));
  const { site, vms } = machines;
  parts.defer(() => site.keepEvidence("floating-address"));
  machines.names = NAMES;
  const create = `osctl cluster create prod --machines 2 --addresses ${NAMES.map((name) => vms.addressOf(name)).join()}`;
  await machines.describe(create, () => "", "http://127.0.0.1:8080");
  await machines.boot();
  await site.sh("osctl cluster bootstrap");
  // The second machine is a worker, which is not part of the ingress by default.
  await site.eventually("fleetctl --request-timeout 120 ingress --machines m1,m2");
  await machines.deployWeb();
  await site.sh("fleetctl --request-timeout 120 scale web=2");
  const address = vms.addressOf("m1").replace(/\d+$/, "200");
  await site.sh(blockWith("--floating-address", "reference/ingress").replace("10.0.0.100", address));

  const readRoles = () =>
    Promise.all(
      NAMES.map(async (name) => {
        const log = await site.on(name, "journalctl -o cat -u fleet-floating-address");
        return log.match(/(?<=Entering )\w+/g)?.at(-1);
      }),
    );
  await expect
    .poll(async () => new Set(await readRoles()), { interval: 2_000, timeout: 300_000 })
    .toEqual(new Set(["MASTER", "BACKUP"]));
  const awaitPage = () =>
    site.sh(
      `for i in $(seq 300); do curl -sfm 0.5 --noproxy '*' -H 'Host: shop.example.com' http://${address}/ && break; done`,
    );
  expect(await awaitPage()).toBe("hello\n");

  const holder = NAMES[(await readRoles()).indexOf("MASTER")] ?? "";
  const cutMs = performance.now();
  await site.machine(holder).kill();
  expect(await awaitPage()).toBe("hello\n");
  site.timeline.add("client", `got the page again ${Math.round(performance.now() - cutMs)} ms after the power cut`);
});
