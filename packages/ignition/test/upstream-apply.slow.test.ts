import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runProcess, tempDir, upstreamPackage } from "@keelson/testkit";
import { afterAll, expect, it } from "vitest";
import { CASES, type Case } from "./cases/index.ts";
import { setAccess, writeFolder } from "./folder.ts";
import { configOf, expectFolder } from "./run-case.ts";
import { startServers } from "./servers.ts";

// The cases say what upstream does. Its own program, which Debian has for the initramfs, is the reference.

const upstream = await upstreamPackage("ignition", "trixie", { hasLibraries: true });
const { code: isHidden } = await runProcess("unshare", ["--mount", "true"]);
const whyNot = upstream.ok
  ? isHidden === 0
    ? undefined
    : "only root may hide the sockets of the system and change owners"
  : upstream.reason;
if (whyNot !== undefined) process.stdout.write(`skipped: the same cases with upstream's ignition: ${whyNot}\n`);

const servers = await startServers();
afterAll(() => servers[Symbol.asyncDispose]());

/** Runs a program that does not see the sockets of this system, such as that of the journal. */
const ALONE = ["--mount", "sh", "-c", 'mount -t tmpfs tmpfs /run && exec "$0" "$@"'];

/** Applies a configuration below a folder. Returns what the program said if it refuses. */
async function applyUpstream(one: Case, directory: string, root: string): Promise<string | undefined> {
  if (!upstream.ok) return upstream.reason;
  writeFileSync(join(directory, "config.ign"), configOf(one, "3.3.0", servers.fill));
  const program = join(upstream.dir, "usr/lib/dracut/modules.d/30ignition/ignition");
  for (const stage of ["fetch", "files"]) {
    const args = ["--platform=file", `--root=${root}`, `--stage=${stage}`, "--log-to-stdout"];
    const files = [`--config-cache=${join(directory, "cache")}`, `--state-file=${join(directory, "state")}`];
    const env = { ...upstream.env, IGNITION_WRITE_AUTHORIZED_KEYS_FRAGMENT: "false" };
    const options = { cwd: directory, env };
    const { code, stdout } = await runProcess("unshare", [...ALONE, program, ...args, ...files], options);
    // The labels of SELinux come last, and Debian has none.
    if (code !== 0 && !stdout.includes("failed to handle relabeling")) return stdout;
  }
  return undefined;
}

const cases = CASES.filter(({ isOurs }) => isOurs === undefined);
process.stdout.write(`${cases.length} of ${CASES.length} configurations are applied by upstream's program\n`);

it.skipIf(whyNot !== undefined).each(cases)("$name", async (one) => {
  await using dir = await tempDir("upstream-apply");
  // Keys are written as their user.
  chmodSync(dir.path, 0o755);
  const root = dir.join("root");
  mkdirSync(root);
  writeFolder(root, one.before ?? {});
  setAccess(root, one.accessBefore ?? {});
  const problem = await applyUpstream(one, dir.path, root);
  expect(problem === undefined, `upstream: ${problem ?? "done"}`).toBe(one.refused === undefined);
  if (one.refused === undefined) expectFolder(one, root);
});
