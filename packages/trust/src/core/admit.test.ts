import { expect, it } from "vitest";
import type { CertificateRequest } from "./admit.ts";
import { liveKeys } from "./members.ts";
import type { Role } from "./roles.ts";
import { bootstrappedCluster, idOf, type LittleCluster } from "./testing/little-cluster.ts";

/** Asks m1 for a certificate, and returns what the answer says. */
function ask(
  cluster: LittleCluster,
  key: string,
  request: Partial<CertificateRequest> & { use?: string } = {},
): string {
  const { use, ...rest } = request;
  const token = use === undefined ? {} : { token: { id: use, hash: idOf(use) } };
  const answer = cluster.ask("m1", { key: idOf(key), isMachine: true, ...token, ...rest });
  return answer.kind === "certificate" ? `${answer.name} ${answer.role}` : answer.message;
}

function withToken(role: Role, name?: string, uses?: number): LittleCluster {
  const cluster = bootstrappedCluster();
  cluster.token("t", role, name, uses);
  return cluster;
}

it("counts a token once, and knows the key from then on", () => {
  const cluster = withToken("worker");
  expect(ask(cluster, "k", { name: "w1", use: "t" })).toBe("w1 worker");
  expect(ask(cluster, "k", { name: "w1", use: "t" })).toBe("w1 worker");
  expect(ask(cluster, "k")).toBe("w1 worker");
  expect(ask(cluster, "other", { name: "w2", use: "t" })).toBe(
    "the token has been used; osctl token makes another one",
  );
});

it.each([
  ["without a token", {}, "this key is unknown to the cluster, and there is no token; osctl token makes one"],
  ["with a token that does not exist", { use: "x" }, "this key is unknown to the cluster, and the token is not valid"],
  [
    "with a wrong secret",
    { token: { id: "t", hash: idOf("x") } },
    "this key is unknown to the cluster, and the token is",
  ],
  ["without a name", { use: "t" }, "a machine or user needs a name of letters, digits and . - _"],
  [
    "with the name of another machine",
    { use: "t", name: "m1" },
    "there is another machine m1; for a machine that has lost",
  ],
  ["as a person", { use: "t", name: "bob", isMachine: false }, "the token is for a machine; use it in osctl join"],
])("refuses a stranger %s", (_title, request, why) => {
  const cluster = withToken("worker");
  expect(ask(cluster, "k", request)).toContain(why);
  expect(cluster.view.keys.size).toBe(2);
});

it("refuses an expired token by the clock of the server", () => {
  const cluster = withToken("worker");
  cluster.pass(1);
  expect(ask(cluster, "k", { name: "w1", use: "t" })).toBe("the token has expired; osctl token makes another one");
});

it("replaces a machine that has lost its disk, with a token for its name", () => {
  const cluster = withToken("worker", "w1", 2);
  expect(ask(cluster, "old", { use: "t" })).toBe("w1 worker");
  expect(ask(cluster, "new", { name: "w2", use: "t" })).toBe("the token is for w1, not for w2");
  expect(ask(cluster, "new", { name: "w1", use: "t" })).toBe("w1 worker");
  expect(ask(cluster, "old")).toBe("w1 was removed from the cluster");
  expect(liveKeys(cluster.view, "w1").map(([id]) => id)).toEqual([idOf("new")]);
});

it("notes the certificates of users, who may have several keys", () => {
  const cluster = withToken("read", "bob", 2);
  for (const key of ["home", "laptop"]) expect(ask(cluster, key, { use: "t", isMachine: false })).toBe("bob read");
  expect(cluster.view.seen.get(idOf("home"))).toMatchObject({ issuer: idOf("ca1"), holds: [] });
  cluster.remove({ type: "user", name: "bob" });
  for (const key of ["home", "laptop"]) expect(ask(cluster, key)).toBe("bob was removed from the cluster");
});

it("admits an admin whom the CA's key has introduced, and nobody else", () => {
  const cluster = bootstrappedCluster();
  const introduced = (role: Role) => ({ isMachine: false, introduced: { name: "eve", role } });
  expect(ask(cluster, "k", introduced("server"))).toContain("this key is unknown");
  expect(ask(cluster, "k", introduced("admin"))).toBe("eve admin");
});

it("gives a name one role, by whatever way its keys come", () => {
  const cluster = withToken("read", "bob");
  expect(() => cluster.token("u", "admin", "bob")).toThrow("bob has the role read, and a name has one role");
  expect(ask(cluster, "home", { use: "t", isMachine: false })).toBe("bob read");
  expect(ask(cluster, "k", { isMachine: false, introduced: { name: "bob", role: "admin" } })).toMatch(/one role/);
  cluster.token("w", "worker");
  expect(ask(cluster, "k", { use: "w", name: "bob" })).toMatch(/one role/);
  expect(() => cluster.token("u", "admin", "m1")).toThrow("osctl cluster remove m1");
  cluster.remove({ type: "user", name: "bob" });
  cluster.token("u", "admin", "bob");
  expect(ask(cluster, "k", { use: "u", isMachine: false })).toBe("bob admin");
});
