import { findProgram } from "@keelson/image-builder";
import { runProcess, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { whyNoDebian } from "../harness/debian-machine.ts";
import { DebianServers } from "../harness/debian-servers.ts";
import { type PageBlock, pageBlocks } from "../harness/operating-page.ts";
import { buildImage, must, webImage, whyNoRegistry } from "../harness/registry.ts";
import { ROOT } from "../harness/tools.ts";

const problem =
  whyNoDebian() ??
  whyNoRegistry() ??
  (findProgram("patchelf") === undefined ? "apt-get install patchelf zstd" : undefined);
if (problem !== undefined) process.stdout.write(`skipped: the pages about three servers: ${problem}\n`);
const IS_FULL = process.env["KEELSON_E2E"] === "full";
if (problem === undefined && !IS_FULL)
  process.stdout.write("skipped: the pages about three servers, on Debian 12: its group in npm run test:long has it\n");

const PACKAGES = ["keelson-node", "keelson-etcd", "keelson-tools", "keelson-fleet", "keelson-rkt"];

/** What the pages tell the operator to copy between the servers, by a command of the block before it. */
const COPIES: readonly (readonly [after: string, from: string, to: string])[] = [
  [
    "cert operator",
    "cp pki/ca.crt pki/m?.crt pki/m?.key /disk",
    "mkdir -p /etc/keelson/pki; cp /disk/ca.crt /disk/$(hostname).??? /etc/keelson/pki",
  ],
  ["snapshot save backup.db\netcdutl", "cp backup.db /disk", "cp /disk/backup.db ."],
];

let packages: TempDir;
let disk: TempDir;
beforeAll(async () => {
  if (problem !== undefined) return;
  packages = await tempDir("packages");
  disk = await tempDir("disk");
  const { code, stdout, stderr } = await runProcess(
    process.execPath,
    ["scripts/dist.ts", `--output=${packages.path}`, ...PACKAGES],
    { cwd: ROOT, timeoutMs: 900_000, env: { ...process.env, DPKG_DEB_COMPRESSOR_LEVEL: "0", ZSTD_CLEVEL: "1" } },
  );
  expect(code, `${stdout}${stderr}`).toBe(0);
  // The servers have no way to a registry.
  await using work = await tempDir("image");
  const image = await buildImage(work, webImage("hello"));
  await must("skopeo", ["copy", "-q", image, `oci-archive:${disk.join("busybox.tar")}:busybox:1`], "/");
}, 1_200_000);
afterAll(async () => {
  await packages?.[Symbol.asyncDispose]();
  await disk?.[Symbol.asyncDispose]();
});

/** Does what a page says, and copies files between the servers where it says so. */
async function follow(servers: DebianServers, blocks: readonly PageBlock[]): Promise<void> {
  for (const block of blocks) {
    await servers.type(block);
    const copy = COPIES.find(([after]) => block.script.includes(after));
    if (copy === undefined) continue;
    await servers.machine("m1").run(`cd; ${copy[1]}`);
    await servers.onEach(`cd; ${copy[2]}`);
  }
}

describe.skipIf(problem !== undefined).each(IS_FULL ? (["bookworm", "trixie"] as const) : (["trixie"] as const))(
  "on %s",
  (suite) => {
    it("docs/operating/servers.md and etcd.md do what they say", async () => {
      await using servers = await DebianServers.boot(suite, packages.path, disk.path);
      await servers.onEach("cp /packages/keelson-*.deb /root");
      const [install, ...rest] = await pageBlocks("servers.md");
      await follow(servers, [install as PageBlock]);
      await servers.onEach("rkt fetch --name=docker.io/library/busybox:1 /disk/busybox.tar");
      await follow(servers, rest);
      const web = await servers.machine("m1").run("fleetctl list-units --no-legend --fields=unit,active | xargs");
      expect(web).toBe("hello.service active web.service active\n");
      await follow(servers, await pageBlocks("etcd.md"));
    });
  },
);
