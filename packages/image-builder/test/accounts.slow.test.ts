import { mkdir, readFile, writeFile } from "node:fs/promises";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { linesByName, sysusersFile } from "../src/accounts.ts";

const PASSWD = [
  "sync:*:4:65534:sync:/bin:/bin/sync",
  'web:*:991:991:A "web" server:/var/lib/web:/usr/sbin/nologin',
  "",
].join("\n");
const GROUP = ["nogroup:*:65534:", "web:*:991:", "adm:*:4:web", ""].join("\n");
const accounts = { passwd: linesByName(PASSWD), group: linesByName(GROUP) };

const problem = await runProcess("systemd-sysusers", ["--version"]).then(
  () => undefined,
  () => "systemd-sysusers not found: apt-get install systemd",
);
if (problem !== undefined) process.stdout.write(`skipped: accounts with systemd's program: ${problem}\n`);

it.skipIf(problem !== undefined)(
  "systemd-sysusers adds missing accounts with the image's ids, and changes no others",
  async () => {
    await using root = await tempDir("sysusers");
    await mkdir(root.join("etc"));
    await mkdir(root.join("usr/lib/sysusers.d"), { recursive: true });
    await writeFile(root.join("usr/lib/sysusers.d/keelson.conf"), sysusersFile(accounts));
    const own = "root:x:0:0:me:/root:/bin/sh\ncore:x:500:500::/home/core:/bin/bash\n";
    await writeFile(root.join("etc/passwd"), own);
    await writeFile(root.join("etc/group"), "root:x:0:\ncore:x:500:\n");
    // Comes from the new version, and thus has the new users.
    await writeFile(root.join("etc/shadow"), "root:!*:::::::\nweb:!*:::::::\n");
    const { code, stderr } = await runProcess("systemd-sysusers", [`--root=${root.path}`]);
    expect([code, stderr]).toEqual([0, expect.not.stringMatching(/conflict|fail|invalid/i)]);
    const passwd = await readFile(root.join("etc/passwd"), "utf8");
    expect(passwd).toContain(own);
    expect(passwd).toMatch(/^sync:x:4:65534:/m);
    expect(passwd).toMatch(/^web:x:991:991:A web server:\/var\/lib\/web:\/usr\/sbin\/nologin$/m);
    expect(await readFile(root.join("etc/group"), "utf8")).toMatch(/^adm:x:4:web$/m);
  },
);
