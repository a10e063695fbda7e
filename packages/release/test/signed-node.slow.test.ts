// A mirror on loopback whose releases are signed by gpg.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { basename } from "node:path";
import { run } from "@keelson/host/command";
import { tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { fetchNode, type NodeRelease, newerNode } from "../src/node.ts";

const { signal } = new AbortController();
const NAME = "node-v26.2.0-linux-x64";
const PUBLISH = `export GNUPGHOME=$PWD; trap 'gpgconf --kill gpg-agent' EXIT
create_key() { gpg --batch --passphrase '' --quick-generate-key $1 ed25519; }
sign() { gpg --yes --local-user $1 --detach-sign SHASUMS256.txt; }
echo '{"versions": {"26.2.0": {"dist": {"tarball": "unused"}}}}' >node-linux-x64
mkdir -p ${NAME}/bin; echo official >${NAME}/bin/node; tar czf ${NAME}.tar.gz ${NAME}
sha256sum ${NAME}.tar.gz >SHASUMS256.txt
create_key releaser; cp pubring.kbx keys; sign releaser`;

/** Publishes a release, changes it by a script, and returns the program that a builder gets. */
async function fetchAfter(change: string, isKeyringRemote = false): Promise<string> {
  await using work = await tempDir("gpg");
  await run(["sh", "-ec", `${PUBLISH}\n${change}`], { cwd: work.path });
  await using server = createServer(({ url = "" }, response) => {
    readFile(work.join(basename(url))).then(
      (body) => response.end(body),
      () => response.writeHead(404).end(),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const nodeKeyring = isKeyringRemote ? `${url}/keys` : work.join("keys");
  const release = await newerNode("v26", { npmRegistry: url, nodeMirror: url, nodeKeyring, signal });
  return await readFile(await fetchNode(release as NodeRelease, work.path, signal), "utf8");
}

it("takes a release whose checksum a trusted key has signed", async () => {
  expect(await fetchAfter("")).toBe("official\n");
});

it.each([
  ["a changed archive", `echo >>${NAME}.tar.gz`, "published checksum"],
  ["changed checksums", "echo >>SHASUMS256.txt", "cannot verify"],
  ["a missing signature", "rm SHASUMS256.txt.sig", "cannot verify"],
  ["another signer", "create_key stranger; sign stranger", "cannot verify"],
  ["the checksums of another version", "sed -i s/v26.2/v26.1/ SHASUMS256.txt; sign releaser", "do not list"],
])("refuses %s", async (_, change, why) => {
  await expect(fetchAfter(change)).rejects.toThrow(why);
});

it("trusts only the known releasers of a downloaded keyring", async () => {
  await expect(fetchAfter("", true)).rejects.toThrow("cannot verify");
});
