import { expect, it } from "vitest";
import { changedIds, linesByName, missingFrom, parseAccounts } from "./accounts.ts";

const PASSWD = [
  "root:*:0:0:root:/root:/bin/bash",
  "sync:*:4:65534:sync:/bin:/bin/sync",
  'web:*:991:991:A "web" server:/var/lib/web:/usr/sbin/nologin',
  "",
].join("\n");
const GROUP = ["root:*:0:", "nogroup:*:65534:", "web:*:991:", "adm:*:4:web", ""].join("\n");
const accounts = { passwd: linesByName(PASSWD), group: linesByName(GROUP) };

it.each([
  ["web:*:991:991", "f:1: not a line of passwd(5)"],
  ["a:*:991:991:::\na:*:992:992:::", "f:2: a occurs twice"],
  ["# ids\na:*:991:991:::\nb:*:991:991:::", "f:3: b has the id 991 of a"],
])("refuses %j in image/passwd, with the line", (text, message) => {
  expect(() => parseAccounts("passwd", text, "f")).toThrow(message);
});

it("names the accounts whose id differs, and the line that restores it", () => {
  const after = { ...accounts, passwd: linesByName(PASSWD.replace("991:991", "990:991")) };
  const line = accounts.passwd.get("web");
  expect(changedIds(accounts, after)).toEqual([`web has the id 990 and had 991: put "${line}" in image/passwd`]);
  expect(changedIds(accounts, { ...accounts, passwd: new Map() })).toEqual([]);
  expect(missingFrom(new Map(), accounts.group)).toHaveLength(4);
});
