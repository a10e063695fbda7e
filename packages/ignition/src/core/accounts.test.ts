import { expect, it } from "vitest";
import { Accounts } from "./accounts.ts";
import { readConfig } from "./config.ts";

const KEYS = { sshAuthorizedKeys: ["ssh-ed25519 AAAA"] };

it.each([
  ["root with a key", { name: "root", ...KEYS }, "*"],
  ["root without a key", { name: "root" }, "!*"],
  ["a new user with a key and no password", { name: "ann", passwordHash: "!", ...KEYS }, "*"],
  ["a user whose password was locked", { name: "ann", passwordHash: "!$6$salt$hash", ...KEYS }, "!$6$salt$hash"],
])("the password field of %s, which decides whether sshd takes keys", (_, user, wanted) => {
  const files = { passwd: "root:x:0:0::/root:/bin/sh\n", shadow: "root:!*:::::::\n", group: "root:x:0:\n" };
  const accounts = new Accounts({ ...files, gshadow: "", "login.defs": "" }, { shell: "/bin/sh", day: 1 });
  const { config } = readConfig(JSON.stringify({ ignition: { version: "3.4.0" }, passwd: { users: [user] } }));
  for (const one of config?.passwd.users ?? []) accounts.ensureUser(one);
  expect(accounts.text("shadow")).toContain(`${user.name}:${wanted}:`);
});
