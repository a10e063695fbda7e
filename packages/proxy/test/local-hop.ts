// The tests of a service whose replicas are all on the caller's machine. They share the proxies of proxy.slow.test.ts.
import { expect, it } from "vitest";
import type { Lab } from "./lab.ts";
import { ADDRESS, answers, applyService, ask, send, startReplica } from "./traffic.ts";

export function describeLocalHop(lab: () => Lab): void {
  const deploy = async () => {
    const [m1] = lab();
    const all = await Promise.all([startReplica(m1, "a"), startReplica(m1, "b"), startReplica(m1, "c")]);
    await applyService([m1], all);
    await expect.poll(() => answers(m1)).toEqual(["a", "b", "c"]);
    return { m1, all };
  };

  it("reaches local replicas without its port for peers, and counts their responses", async () => {
    const { m1, all } = await deploy();
    const count = async () => [
      (await m1.proxy.traffic()).get("web")?.failed ?? 0,
      (await m1.proxy.countOutcomes?.(new Map([["web", ["h0"]]])))?.get("web")?.get(1)?.failed ?? 0,
    ];
    await using parts = new AsyncDisposableStack();
    await m1.nft?.(
      "table ip cut { chain out { type filter hook output priority 0; oif lo tcp dport 49154 reject with tcp reset; }; }",
    );
    parts.defer(async () => {
      await m1.nft?.("delete table ip cut");
    });
    expect(await answers(m1, { method: "POST" })).toEqual(["a", "b", "c"]);
    for (const port of [8080, all[0].port]) expect(await send(m1.connect(port, ADDRESS))).toMatch(/^[abc]$/);
    const [ofService = 0, ofReplica = 0] = await count();
    for (const _ of all) await ask(m1, { path: "/status-500" });
    const [total, own] = await count();
    // Requests of an earlier test may still be failing.
    expect(total).toBeGreaterThanOrEqual(ofService + 3);
    expect(own).toBe(ofReplica + 1);
  });

  it.each([
    ["GET", "/crash", "502", 2],
    ["POST", "/crash", "502", 1],
    ["GET", "/status-503", "503", 1],
  ])("answers a local %s %s with %s after it has reached %i replicas", async (method, path, status, count) => {
    const { m1, all } = await deploy();
    // When a reused connection breaks, HAProxy 3.0 closes that of the client, as it does on the normal path.
    const found = await answers(m1, { method, path });
    expect(found.filter((answer) => method === "GET" || answer !== "closed")).toEqual([status]);
    expect(all.flatMap(({ seen }) => seen).filter(({ url }) => url === path)).toHaveLength(8 * count);
  });

  it("loses no POST when two of three local replicas crash, whatever route the client claims", async () => {
    const { m1, all } = await deploy();
    for (const replica of all.slice(1)) replica.stop();
    const headers = { host: "shop.example", "x-fleet-route": "other-h0" };
    expect(await answers(m1, { method: "POST", headers })).toEqual(["a"]);
  });

  it("avoids a local replica that fails its checks, without a new table", async () => {
    const { m1, all } = await deploy();
    all[1].state.healthStatus = 500;
    await expect.poll(() => answers(m1)).toEqual(["a", "c"]);
  });
}
