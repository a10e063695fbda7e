// The cheap parts of npm run release. distribution.long.test.ts installs servers from a release.
import { existsSync } from "node:fs";
import { appendFile, cp, mkdir, readFile, rm } from "node:fs/promises";
import { run } from "@keelson/host/command";
import { runProcess } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ReleaseSite, whyNoRelease, writeSigningKey } from "../harness/release-site.ts";
import { ROOT } from "../harness/tools.ts";

const problem = whyNoRelease();
if (problem !== undefined) process.stdout.write(`skipped: the release directory: ${problem}\n`);

it("runs no command of an install script that is cut off at any line", async () => {
  const script =
    'for n in $(seq $(($(wc -l <"$0") - 1))); do head -n $n "$0" | PATH=/none /bin/sh -xs no-package; done';
  const { stderr } = await runProcess("sh", ["-c", script, `${ROOT}packaging/release/install.sh`]);
  expect(stderr).toMatch(/syntax error/i);
  expect(stderr).not.toMatch(/^\+/m);
});

describe.skipIf(problem !== undefined)("npm run release", () => {
  let site: ReleaseSite;
  let printed: string;
  const sh = async (script: string) => (await run(["sh", "-ec", script], { cwd: site.path() })).stdout;
  const runClient = (program: string, ...args: string[]) =>
    // With --permission, Node refuses child processes, native code, the network, and files outside this directory, such as /proc.
    runProcess(
      process.execPath,
      ["--permission", `--allow-fs-read=${site.work.path}`, `package/bin/${program}.js`, ...args],
      {
        cwd: site.work.path,
        env: { HOME: site.work.path },
      },
    );

  beforeAll(async () => {
    site = await ReleaseSite.start();
    await writeSigningKey(site.work.join("other.key"), "a passphrase");
    printed = (await site.release(["--version=1.0.0", "examples", "client"])).stdout;
    await sh(`tar -C ${site.work.path} -xf npm/keelson-client.tgz`);
  });
  afterAll(() => site[Symbol.asyncDispose]());

  it("signs every file, and leaves out the secret key", async () => {
    await site.verify();
    expect(await sh("find . -type f -size +0 ! -name 'SHA256SUMS*' -printf '%P\\n' | sort")).toBe(
      await sh("cut -c67- SHA256SUMS | sort"),
    );
    expect(await sh("grep -rl 'PGP PRIVATE KEY' . || :")).toBe("");
    expect(await sh("tar -tf examples/web.tar.gz")).toMatch(/^web\/demo.service$/m);
    expect(await sh("cat sbom/1.0.0/keelson-client-*")).toContain("pkg:npm/commander@");
  });

  it("includes the record of its commit, and says that it is incomplete", async () => {
    const commit = (await run(["git", "rev-parse", "HEAD"], { cwd: ROOT })).stdout.trim();
    expect(JSON.parse(await sh(`cat verification/1.0.0/${commit}.json`))).toMatchObject({ commit, isComplete: false });
    expect(await sh(`cat verification/1.0.0/${commit}.txt`)).toContain("INCOMPLETE");
    expect(printed).toMatch(/INCOMPLETE: 0 of .*\nNot run: quick/);
  });

  it("packs a client without native code, install scripts or dependencies", async () => {
    expect(await sh("tar -tf npm/keelson-client.tgz")).not.toMatch(/\.node$/m);
    expect(await readFile(site.work.join("package/package.json"), "utf8")).not.toMatch(/scripts|dependencies/i);
    expect(await sh(`grep -rl node:ffi ${site.work.join("package")} || :`)).toBe("");
    const help = (await runClient("osctl", "--help")).stdout;
    expect(help).toMatch(/^ {2}login\b/m);
    expect(help).not.toMatch(/^ {2}(join|build)\b/m);
    expect((await runClient("fleetctl", "--help")).stdout).toMatch(/^ +deploy\b/m);
  });

  it.each([
    ["cluster init", "not part of the client package"],
    ["build --flavor metal", "not part of the client package"],
    ["install /dev/sda --yes", "not part of the client package"],
    ["apply --local m1.bu", "not part of the client package"],
    ["apply m1.bu", "not logged in"],
    ["update status", "not logged in"],
  ])("does not let the client's osctl %s address its own computer", async (command, message) => {
    const { code, stderr } = await runClient("osctl", ...command.split(" "));
    expect(stderr).toContain(message);
    expect(code).not.toBe(0);
  });

  it.each([
    ["--url=https://example.com/a'b", "--url must be"],
    ["--update-server=https://example.com/updates", "needs --public-key"],
    ["--require-verified", "run npm run verify"],
    ["--version=0.9.0", "already has version 1.0.0"],
    ["--key=WORK/other.key", "signed with another key"],
    ["--key=WORK/package/LICENSE", "cannot sign with"],
    ["--output=WORK", "the secret key would be published"],
    ["--output=WORK/package", "neither empty nor a release directory"],
  ])("refuses %s and changes nothing", async (flag, message) => {
    const args = ["--version=1.0.1", flag.replace("WORK", site.work.path), "examples"];
    const { exitCode, stderr } = await site.release(args, {
      check: false,
      env: { KEELSON_RELEASE_PASSPHRASE: "a passphrase" },
    });
    expect(stderr).toContain(message);
    expect(exitCode).not.toBe(0);
    expect(await sh("cat VERSION")).toBe("1.0.0\n");
  });

  it("completes a run that stopped while it moved its files, and keeps the earlier release", async () => {
    await sh("rm keelson.asc; mkdir keelson.asc");
    await expect(site.release(["--version=1.0.1", "examples"])).rejects.toThrow("EISDIR");
    await rm(site.path("keelson.asc"), { recursive: true });
    await site.release(["--version=1.0.1", "examples"]);
    await site.verify();
    expect(await sh("cat SHA256SUMS")).toContain("npm/1.0.0/keelson-client-");
    expect(existsSync(site.path(".work"))).toBe(false);
  });

  it("does not sign what was changed or added on the web server", async () => {
    await appendFile(site.path("npm/keelson-client.tgz"), "x");
    await site.release(["--version=1.0.2", "examples"]);
    await expect(site.verify()).rejects.toThrow("did NOT match");
    await mkdir(site.path("apt/pool"), { recursive: true });
    await cp(site.path("VERSION"), site.path("apt/pool/other_1_amd64.deb"));
    await expect(site.release(["--version=1.0.3", "examples"])).rejects.toThrow(
      "added or changed after the last release",
    );
  });

  it("changes to another key, and publishes both keys in between", async () => {
    const [old, key] = [site.work.join("old.asc"), `--key=${site.work.join("other.key")}`];
    const options = { env: { KEELSON_RELEASE_PASSPHRASE: "a passphrase" } };
    const countKeys = () => sh(`gpg --homedir ${site.work.path} --show-keys --with-colons keelson.asc | grep -c ^pub`);
    await sh(`rm apt/pool/other_1_amd64.deb; cp keelson.asc ${old}`);
    await site.release(["--version=2.0.0", key, `--other-key=${old}`, "examples"], options);
    expect(await countKeys()).toBe("2\n");
    await site.release(["--version=2.0.1", key, "examples"], options);
    expect(await countKeys()).toBe("1\n");
    // The signature is valid, and only the file that the previous test has changed differs.
    await expect(site.verify()).rejects.toThrow(/Good signature.*1 computed checksum did NOT match/s);
  });
});
