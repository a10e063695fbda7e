// Holds and batches with the real apt, on a signed archive of empty packages.
import { run } from "@keelson/host/command";
import { findProgram } from "@keelson/image-builder";
import {
  applyHeld,
  byStableName,
  type ImageDefinition,
  keepDebs,
  type PackageLock,
  selectHeld,
} from "@keelson/image-builder/internal";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { Publisher } from "@keelson/update/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type NewestPackages, newestPackages } from "../src/archive.ts";
import { ReleaseDirectory } from "../src/directory.ts";
import { changeHolds, compareHeld, readHolds } from "../src/holds.ts";
import { hasDebianFixes } from "../src/urgency.ts";

const hasTools = ["apt-ftparchive", "gpg", "gpg-agent"].every((name) => findProgram(name));
if (!hasTools) process.stdout.write("skipped: holds and batches: apt-get install apt-utils gpg gpg-agent\n");

const ARCHIVE = String.raw`
deb() { # DIRECTORY NAME SOURCE VERSION CHANGE [FIELD]
  rm -rf tree; mkdir -p $1 tree/DEBIAN tree/usr/share/doc/$2
  printf 'Package: %s\nSource: %s\nVersion: %s\nArchitecture: amd64\nMaintainer: Test\nDescription: test\n%s\n' $2 $3 $4 "$6" >tree/DEBIAN/control
  printf '%s (%s) stable; urgency=low\n\n  * %s\n\n' $3 $4 "$5" $3 1 'Fix CVE-2000-0001.' | gzip >tree/usr/share/doc/$2/changelog.Debian.gz
  dpkg-deb -Zgzip -b tree $1
}
for name in libc6 libc-bin; do deb old $name glibc 1; deb pool/main $name glibc 2 'Fix CVE-2099-0001.'; done
deb old tzdata tzdata 1; deb pool/main tzdata tzdata 1:2 'Add a zone.'
deb old sudo sudo 1; deb pool/updates sudo sudo 2 'Fix an overflow.'
deb old curl curl 1; deb pool/lost curl curl 2 'Correct a typo.'
deb old linux-image-1-amd64 linux 1; deb pool/main linux-image-2-amd64 linux 2 'Fix CVE-2099-0002.'
deb pool/main linux-image-amd64 linux 2 '' 'Depends: linux-image-2-amd64'
mkdir -p dists/trixie/main/binary-amd64; apt-ftparchive packages pool >dists/trixie/main/binary-amd64/Packages; rm -r pool/lost
export GNUPGHOME=$PWD/gnupg; mkdir -m 700 gnupg; trap 'gpgconf --kill gpg-agent' EXIT
gpg -q --batch --passphrase '' --quick-generate-key test@keelson.example ed25519 sign never; gpg --export >keyring.gpg
apt-ftparchive -o APT::FTPArchive::Release::Codename=trixie release dists/trixie | gpg --clearsign >InRelease; mv InRelease dists/trixie`;

describe.skipIf(!hasTools)("the builder", () => {
  const settings = { suite: "trixie", architecture: "amd64", components: ["main"], kernel: "linux-image-amd64" };
  let work: TempDir;
  let store: string;
  let lock: PackageLock;
  let newest: NewestPackages;

  beforeAll(async () => {
    work = await tempDir("updates");
    await run(["sh", "-ec", ARCHIVE], { cwd: work.path, timeoutMs: 120_000 });
    store = work.join("served/debs");
    lock = { suite: "trixie", architecture: "amd64", packages: await keepDebs(work.join("old"), store) };
    newest = await newestPackages(lock, { settings } as ImageDefinition, work.join("apt"), {
      mirror: `file://${work.path}`,
      securityMirror: "none",
      keyring: work.join("keyring.gpg"),
      signal: new AbortController().signal,
    });
  }, scaled(180_000));
  afterAll(() => work[Symbol.asyncDispose]());

  it.each([
    ["without a new CVE id", false, "tzdata"],
    ["with a new CVE id", true, "libc6"],
    ["from the security archive", true, "sudo"],
    ["that it cannot download", true, "curl"],
  ])("takes an update %s for a security fix: %s", async (_, want, name) => {
    const outdated = [...byStableName(lock)].filter(([each]) => each === name);
    expect(await hasDebianFixes(outdated, newest, store)).toBe(want);
  });

  it("holds the kernel and all packages of a source, and lists the fixes that they miss", async () => {
    const held = await selectHeld(lock, ["libc6", "linux-image"], store);
    const versions = Object.entries(applyHeld(newest.lock, held).packages).map(
      ([name, { version }]) => `${name}=${version}`,
    );
    expect(versions.toSorted().join(" ")).toBe("curl=2 libc-bin=1 libc6=1 linux-image-1-amd64=1 sudo=2 tzdata=1:2");
    expect(await compareHeld(held?.lock, newest, store)).toEqual([
      { name: "libc-bin", version: "1", newest: "2", openCves: ["CVE-2099-0001"] },
      { name: "libc6", version: "1", newest: "2", openCves: ["CVE-2099-0001"] },
      { name: "linux-image", version: "1", newest: "2", openCves: ["CVE-2099-0002"] },
    ]);
    await expect(selectHeld(lock, ["sudo"], work.path)).rejects.toThrow("cannot hold sudo at 1");
  });

  it("remembers holds, and changes none if a name is wrong", async () => {
    const publisher = new Publisher(work.join("served"));
    await publisher.publish("1.0.0", { files: { "usr/share/keelson/packages.json": JSON.stringify(lock) } });
    using directory = await ReleaseDirectory.open(publisher.root, publisher.keys.privateKey);
    await changeHolds(directory, { hold: ["linux-image-amd64", "sudo"] });
    await expect(changeHolds(directory, { hold: ["curl", "libc"] })).rejects.toThrow("Did you mean libc-bin or libc6?");
    for (const _ of [1, 2]) await changeHolds(directory, { unhold: ["sudo"] });
    expect(await readHolds(publisher.root)).toEqual(["linux-image"]);
  });
});
