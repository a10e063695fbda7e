import { expect, it } from "vitest";
import { liveKeys, usableTokens } from "./members.ts";
import { planRemoval } from "./removal.ts";
import { addMachines, bootstrappedCluster, idOf, type LittleCluster } from "./testing/little-cluster.ts";
import { put, TOKENS_PREFIX } from "./view.ts";

const tokensOf = ({ view, clock }: LittleCluster) => usableTokens(view, clock.wallMs()).map(([id]) => id);
const keysOf = ({ view }: LittleCluster, name: string) => liveKeys(view, name).map(([id]) => id.replace(/_+$/, ""));
const logIn = (cluster: LittleCluster, key: string, id: string) =>
  cluster.ask("m1", { key: idOf(key), isMachine: false, token: { id, hash: idOf(id) } });

/** Returns a cluster in which the admin bob has the keys home and laptop. */
function withBob(): LittleCluster {
  const cluster = bootstrappedCluster();
  cluster.token("first", "admin", "bob", 2);
  for (const key of ["home", "laptop"]) logIn(cluster, key, "first");
  return cluster;
}

/** Adds a token for eve that bob has created. Without a key it is one of an earlier version. */
function addTokenOfBob(cluster: LittleCluster, id: string, key?: string): void {
  const endMs = cluster.clock.wallMs() + 1_000;
  const record = { version: 1, hash: idOf(id), role: "admin", name: "eve", uses: 1, endMs, by: "bob" } as const;
  cluster.etcd.commit([], [put(TOKENS_PREFIX + id, key === undefined ? record : { ...record, byKey: idOf(key) })]);
}

it("revokes the keys of a user, the tokens for the name, and the tokens that the user has created", () => {
  const cluster = withBob();
  cluster.token("spare", "admin", "bob");
  cluster.token("other", "read", "carl");
  addTokenOfBob(cluster, "new", "home");
  addTokenOfBob(cluster, "old");
  const { keys, tokens } = cluster.remove({ type: "user", name: "bob" });
  expect([keys.length, tokens.map(({ id }) => id), tokensOf(cluster)]).toEqual([2, ["new", "old", "spare"], ["other"]]);
  expect(logIn(cluster, "again", "spare")).toMatchObject({ message: expect.stringContaining("was revoked") });
  expect(cluster.remove({ type: "user", name: "bob" })).toMatchObject({ keys: [], tokens: [] });
});

it("revokes more tokens than one transaction holds", () => {
  const cluster = withBob();
  for (let i = 0; i < 300; i++) addTokenOfBob(cluster, `t${i}`, "home");
  const order = { by: "ann", nowMs: cluster.clock.wallMs() };
  expect(planRemoval(cluster.view, { type: "user", name: "bob" }, order).transaction?.writes.length).toBeLessThan(128);
  cluster.remove({ type: "user", name: "bob" });
  expect([keysOf(cluster, "bob"), tokensOf(cluster)]).toEqual([[], []]);
});

it("plans again when a token is created between the plan and its commit", () => {
  const cluster = withBob();
  const { transaction } = planRemoval(cluster.view, { type: "user", name: "bob" }, { by: "ann", nowMs: 0 });
  addTokenOfBob(cluster, "late", "home");
  expect(cluster.etcd.commit(transaction?.conditions ?? [], transaction?.writes ?? []).isCommitted).toBe(false);
});

it("revokes one key with its tokens, and with the last key the tokens for the name", () => {
  const cluster = withBob();
  cluster.token("spare", "admin", "bob");
  for (const key of ["home", "laptop"]) addTokenOfBob(cluster, `of-${key}`, key);
  for (const key of ["", "l", "ann_"])
    expect(() => cluster.remove({ type: "user", name: "bob", key })).toThrow("is not the id of one key of bob");
  cluster.remove({ type: "user", name: "bob", key: "laptop__…" });
  expect([keysOf(cluster, "bob"), tokensOf(cluster)]).toEqual([["home"], ["of-home", "spare"]]);
  cluster.remove({ type: "user", name: "bob", key: "home" });
  expect(tokensOf(cluster)).toEqual([]);
});

it("refuses to revoke the caller's key, and names the command for the other keys", () => {
  const cluster = bootstrappedCluster();
  expect(() => cluster.remove({ type: "user", name: "ann" })).toThrow("the key that you are using; another admin");
  cluster.ask("m1", { key: idOf("lost"), isMachine: false, introduced: { name: "ann", role: "admin" } });
  expect(() => cluster.remove({ type: "user", name: "ann" })).toThrow("osctl user remove ann --key=lost____");
  cluster.remove({ type: "user", name: "ann", key: "lost____" });
  expect(keysOf(cluster, "ann")).toEqual(["ann"]);
});

it("removes a name that has only a token, and a token by its id", () => {
  const cluster = bootstrappedCluster();
  cluster.token("a", "worker", "w1");
  cluster.token("b", "worker", undefined, 5);
  expect(() => cluster.remove({ type: "user", name: "w1" })).toThrow("there is no user w1");
  expect(() => cluster.remove({ type: "token", id: "c" })).toThrow("there is no token c");
  cluster.remove({ type: "machine", name: "w1", isCompromised: false });
  expect(tokensOf(cluster)).toEqual(["b"]);
  cluster.remove({ type: "token", id: "b" });
  expect(tokensOf(cluster)).toEqual([]);
});

it("rotates the CA once for a compromised server, also if it was removed before", () => {
  const cluster = bootstrappedCluster();
  addMachines(cluster, "server", "m2");
  addMachines(cluster, "worker", "w1");
  const rotates = (name: string, isCompromised: boolean) =>
    cluster.remove({ type: "machine", name, isCompromised }).rotatesCa;
  expect([rotates("w1", true), rotates("m2", false), rotates("m2", true)]).toEqual([false, false, true]);
  expect([cluster.view.caBundle?.rotation?.isCompromised, rotates("m2", true)]).toEqual([true, false]);
});

it("deletes all tokens when the CA is compromised", () => {
  const cluster = withBob();
  addTokenOfBob(cluster, "spare", "home");
  expect(cluster.remove({ type: "ca" })).toMatchObject({ rotatesCa: true, tokens: [{ id: "spare" }] });
  expect(cluster.view.tokens.size).toBe(0);
});
