import { describe, expect, it } from "vitest";
import { parseRunArguments } from "./run-arguments.ts";
import { hostId, idmapOption, makeUserNamespace } from "./user-namespace.ts";

function usersOf(...flags: string[]) {
  const { users } = parseRunArguments([...flags, "image"]).request;
  return users === undefined ? undefined : makeUserNamespace(users, 600_000);
}

describe("the IDs of a user namespace", () => {
  // Expected values are those of podman 5.4, `podman run … cat /proc/self/uid_map`.
  it.each([
    [[], ""],
    [["--private-users"], "u:0:600000:65536 g:0:600000:65536"],
    [["--uidmap=0:10000:10"], "u:0:10000:10 g:0:10000:10"],
    [["--uidmap=0:0:9", "--gidmap=0:1"], "u:0:0:9 g:0:1:1"],
    [["--uidmap=0:1000:10", "--uidmap=+5:7"], "u:0:1000:5 u:5:7:1 u:6:1006:4 g:0:1000:5 g:5:7:1 g:6:1006:4"],
    [["--uidmap=0:100:10", "--uidmap=+20:105:2"], "u:0:100:5 u:7:107:3 u:20:105:2 g:0:100:5 g:7:107:3 g:20:105:2"],
    [["--uidmap=0:100:3", "--uidmap=u3:@5"], "u:0:100:3 u:3:5:1 g:0:100:3"],
    [
      ["--private-users", "--uidmap=0:5", "--gidmap=9:9"],
      "u:0:5:1 u:1:600001:65535 g:0:600000:9 g:9:9:1 g:10:600010:65526",
    ],
  ])("%j", (flags, expected) => {
    const users = usersOf(...flags);
    expect(users === undefined ? "" : idmapOption(users)).toBe(expected);
  });

  it("need no conversion when they are those of the machine", () => {
    const users = usersOf("--uidmap=0:0:4294967295");
    expect(users === undefined ? undefined : idmapOption(users)).toBe("");
  });

  it("are found for an ID of the container", () => {
    const uids = usersOf("--uidmap=0:1000:10", "--uidmap=+5:7")?.uids ?? [];
    expect([0, 5, 9, 10].map((id) => hostId(uids, id))).toEqual([1000, 7, 1009, undefined]);
  });

  it.each(["--user=65536", "--user=1:65536", "--group=65536", "--supplementary-gids=65536"])(
    "has no room for %s",
    (flag) => {
      const parse = (...flags: string[]) => parseRunArguments(["--private-users", ...flags, "image", flag]);
      expect(() => parse()).toThrow("65536 is not in the container's user namespace, which has the IDs 0 to 65535");
      expect(() => parse("--uidmap=65536:7")).not.toThrow();
    },
  );

  it.each(["0", "0:-1", "a:0:1", "0:0:0", "0:4294967295", "0:0:4294967296"])("refuses %j", (text) => {
    expect(() => usersOf(`--uidmap=${text}`)).toThrow("--uidmap: ");
  });
});
