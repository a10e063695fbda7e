// A published version is built again from its git commit: in another directory, with an empty cache, and without any network.
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { lockOf, publishImage, whyNotBuild } from "@keelson/image-builder";
import { generateKeys, openRepo } from "@keelson/ostree";
import { scaled } from "@keelson/testkit";
import { expect, it } from "vitest";
import { SourceCopy } from "../bench/source-copy.ts";
import { ROOT } from "../harness/tools.ts";

const TIMEOUT_MS = 1_200_000;
const problem = whyNotBuild();
if (problem !== undefined) process.stdout.write(`skipped: the rebuild of a version: ${problem}\n`);

it.skipIf(problem !== undefined)(
  "builds the commit of a published version again from its kept Debian packages",
  async () => {
    await using copy = await SourceCopy.make();
    const at = (name: string) => join(copy.path, name);
    const { privateKey } = generateKeys();
    const published = await publishImage({ repository: ROOT, root: at("served"), version: "1.0.0", privateKey });
    await run(["rm", at("image/packages.lock.json"), at("node_modules")]);
    await mkdir(at("node_modules"));
    await run(["cp", "-al", `${ROOT}node_modules/.`, at("node_modules")], { timeoutMs: scaled(TIMEOUT_MS) });
    // The lock of that build, which is newer than the repository's if the mirror has moved on.
    await using repo = await openRepo(at("served/repo"));
    await writeFile(at("image/packages.lock.json"), JSON.stringify(await lockOf(repo, published.commit)));
    const flags = ["--version=1.0.0", "--json", `--cache=${at("cache")}`, `--debs=${at("served/debs")}`];
    const build = [process.execPath, at("apps/osctl/src/main.ts"), "build", ...flags];
    const elsewhere = ["unshare", "--net", "sh", "-c", 'umask 077; cd /; exec env TZ=Asia/Tokyo "$@"', "sh"] as const;
    const { stdout } = await run([...elsewhere, ...build], { timeoutMs: scaled(TIMEOUT_MS) });
    expect(JSON.parse(stdout)).toMatchObject({ commit: published.commit });
  },
  scaled(2 * TIMEOUT_MS),
);
