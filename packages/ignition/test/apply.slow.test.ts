import { tempDir } from "@keelson/testkit";
import { afterAll, expect, it } from "vitest";
import { applyFiles, fetchConfig, formatFinding, readConfig } from "../src/index.ts";
import { CASES, type Case } from "./cases/index.ts";
import { accessOf, readFolder, setAccess, writeFolder } from "./folder.ts";
import { configOf, expectFolder } from "./run-case.ts";
import { startServers } from "./servers.ts";

const servers = await startServers();
afterAll(() => servers[Symbol.asyncDispose]());

const logged: string[] = [];
const log = (message: string) => void logged.push(message);

async function applyText(text: string, root: string): Promise<void> {
  const result = readConfig(text);
  if (result.config === undefined)
    throw new Error(result.findings.map((one) => formatFinding(one, "config")).join("\n"));
  await applyFiles(await fetchConfig(result.config, { log }), { root, log });
}

const apply = (config: object, root: string) =>
  applyText(JSON.stringify({ ignition: { version: "3.6.0" }, ...config }), root);

const isRoot = process.getuid?.() === 0;
if (!isRoot) process.stdout.write("skipped: users and owners: only root may change owners\n");

const known = CASES.filter((one) => isRoot || (one.access === undefined && one.before?.["etc/passwd"] === undefined));
const count = known.filter(({ refused }) => refused !== undefined).length;
process.stdout.write(`${known.length - count} configurations that are applied, ${count} that are refused\n`);

for (const one of known) it(one.refused === undefined ? one.name : `refuses: ${one.name}`, () => run(one));

async function run(one: Case): Promise<void> {
  await using dir = await tempDir("apply");
  writeFolder(dir.path, one.before ?? {});
  setAccess(dir.path, one.accessBefore ?? {});
  const problem = await applyText(configOf(one, "3.6.0", servers.fill), dir.path).then(() => "", String);
  expect(problem).toMatch(one.refused ?? /^$/);
  if (one.refused === undefined) expectFolder(one, dir.path);
}

const ACCOUNTS = {
  "etc/passwd": "root:x:0:0:root:/root:/bin/bash\ncore:x:500:500:CoreOS Admin:/home/core:/bin/bash\n",
  "etc/shadow": "root:*:15887:0:::::\ncore:*:15887:0:::::\n",
  "etc/group": "root:x:0:root\nsudo:x:150:\ncore:x:500:\n",
  "etc/gshadow": "root:*::root\nsudo:*::\ncore:*::\n",
  "etc/login.defs": "UID_MIN 1000\nUID_MAX 60000\nSYS_UID_MIN 201\nSYS_UID_MAX 999\n",
};

it.skipIf(!isRoot)("adds, changes and removes users and groups, and lets the keys of a user in", async () => {
  await using dir = await tempDir("apply-users");
  writeFolder(dir.path, { ...ACCOUNTS, "etc/skel/.profile": "x", home: "-> var/home", "var/home": "/" });
  const passwd = {
    groups: [
      { name: "ops", gid: 1500 },
      { name: "daemon", system: true },
    ],
    users: [
      {
        name: "test",
        sshAuthorizedKeys: ["ssh-ed25519 A", "ssh-ed25519 B"],
        passwordHash: "x",
        groups: ["sudo", "new"],
      },
      { name: "jenkins", uid: 1020, homeDir: "/var/lib/jenkins", shell: "/bin/false", gecos: "CI" },
      { name: "core", groups: ["ops"], uid: 501 },
    ],
  };
  await apply({ passwd }, dir.path);
  const day = Math.floor(Date.now() / 86_400_000);
  const written = readFolder(dir.path);
  expect(written).toMatchObject({
    "etc/passwd": `root:x:0:0:root:/root:/bin/bash
core:x:501:500:CoreOS Admin:/home/core:/bin/bash
test:x:1000:1000::/home/test:/bin/bash
jenkins:x:1020:1020:CI:/var/lib/jenkins:/bin/false
`,
    "etc/group":
      "root:x:0:root\nsudo:x:150:test\ncore:x:500:\nops:x:1500:core\ndaemon:x:499:\nnew:x:498:test\ntest:x:1000:\njenkins:x:1020:\n",
    "etc/shadow": expect.stringContaining(`test:x:${day}:0:99999:7:::\njenkins:*:${day}:0:99999:7:::\n`),
    "var/home/test/.ssh/authorized_keys": "ssh-ed25519 A\nssh-ed25519 B\n",
    "var/home/test/.profile": "x",
  });
  expect(accessOf(dir.path, "var/home/test/.ssh", "var/home/test/.ssh/authorized_keys", "var/lib/jenkins")).toEqual([
    "0700 1000:1000",
    "0600 1000:1000",
    "0755 1020:1020",
  ]);
  const gone = ["test", "jenkins", "none"].map((name) => ({ name, shouldExist: false }));
  logged.length = 0;
  await apply({ passwd: { users: gone, groups: [{ name: "new", shouldExist: false }] } }, dir.path);
  const homes = ["var/home/test", "var/lib/jenkins"].map((home) => dir.join(home));
  expect(logged).toEqual(homes.map((home) => `removing the home directory ${home}`));
  expect(readFolder(dir.path)["etc/group"]).toBe(
    "root:x:0:root\nsudo:x:150:\ncore:x:500:\nops:x:1500:core\ndaemon:x:499:\n",
  );
});

it.skipIf(!isRoot)("sets modes and owners, also special bits", async () => {
  await using dir = await tempDir("apply-access");
  writeFolder(dir.path, ACCOUNTS);
  const storage = {
    files: [{ path: "/a", mode: 0o4755, user: { name: "core" }, group: { id: 7 }, append: [{ source: "data:,x" }] }],
    directories: [{ path: "/d", mode: 0o1777, group: { name: "sudo" } }],
  };
  await apply({ storage }, dir.path);
  expect(accessOf(dir.path, "a", "d")).toEqual(["04755 500:7", "01777 0:150"]);
});

it("refuses a name that would add a line to the files of users", async () => {
  await using dir = await tempDir("apply-names");
  writeFolder(dir.path, ACCOUNTS);
  for (const name of ["a:x:0:0", "a\nroot2:x:0:0::/:/bin/sh", "-r", ""])
    await expect(apply({ passwd: { users: [{ name }] } }, dir.path)).rejects.toThrow(/is not a name for a user/);
});
