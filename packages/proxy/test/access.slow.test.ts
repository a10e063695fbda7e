// Sends the same random requests to the ingress and to nginx. `SIM_SEEDS=n` sets the number of rule sets.
import { text } from "node:stream/consumers";
import { debianTree, scaled, withSeeds } from "@keelson/testkit";
import { expect, it } from "vitest";
import type { HostRule } from "../src/core/table.ts";
import { drawRules, drawVisit, encloses, TRUSTED, type Visit } from "./access-cases.ts";
import { KEYS, type LabMachine, openNetwork } from "./lab.ts";
import { FOREIGN_PATH, NGINX_PORT, startNginx } from "./nginx.ts";
import { ask, serviceOn, startReplica, tableOn } from "./traffic.ts";

const SEEDS = 15;
const VISITS_PER_SEED = 100;
const TIMEOUT_MS = 8_000 * Math.max(SEEDS, Number(process.env["SIM_SEEDS"]) || 0);

async function send(machine: LabMachine, port: number, { host, path, from, headers }: Visit): Promise<number> {
  const socket = await machine.connect(port, "127.0.0.1", from);
  socket.write([`GET ${path} HTTP/1.1`, `Host: ${host}`, ...headers, "Connection: close", "", ""].join("\r\n"));
  return Number((await text(socket)).split(" ")[1]);
}

const REFUSALS = [400, 401, 403, 429];
const isAdmitted = (status: number) => status === 200 || status === FOREIGN_PATH;

/** Returns the name of the outcome. Throws if the ingress admits too much or too little. */
async function compare(machine: LabMachine, rules: readonly HostRule[], visit: Visit): Promise<string> {
  const askNginx = (path: string) => send(machine, NGINX_PORT, { ...visit, path });
  const [ours, theirs] = await Promise.all([send(machine, machine.ingressPort, visit), askNginx(visit.path)]);
  const fail = (what: string) =>
    new Error(`${what}: the ingress answers ${ours} and nginx ${theirs} to ${JSON.stringify(visit)}`);
  if (![ours, theirs].every((status) => isAdmitted(status) || REFUSALS.includes(status)))
    throw fail("unexpected status");
  if (isAdmitted(ours)) {
    if (!isAdmitted(theirs)) throw fail("admitted a request that nginx refuses");
    // nginx does not know all spellings, so it is also asked for the path that an application would read.
    if (visit.path !== visit.plainPath && !isAdmitted(await askNginx(visit.plainPath)))
      throw fail("admitted another spelling of a path that nginx refuses");
    return "both admit";
  }
  if (!isAdmitted(theirs)) return "both refuse";
  const isNested = rules.some((a) => rules.some((b) => a.service !== b.service && encloses(a.prefix, b.prefix)));
  const oddity =
    visit.oddity ?? (theirs === FOREIGN_PATH && isNested ? "a stripped path of another service" : undefined);
  if (oddity === undefined) throw fail("refused an ordinary request");
  return `stricter for ${oddity}`;
}

for (const suite of ["bookworm", "trixie"] as const) {
  const needsRoot = { ok: false, reason: "network namespaces need root" } as const;
  const [haproxy, nginx] =
    process.getuid?.() === 0
      ? [
          await debianTree(["base-files", "dnsmasq-base", "haproxy", "nftables"], suite),
          await debianTree(["base-files", "nginx"], "trixie"),
        ]
      : [needsRoot, needsRoot];
  const missing = [haproxy, nginx].find((tree) => !tree.ok);
  if (missing !== undefined) process.stdout.write(`skipped: HAProxy of ${suite} against nginx: ${missing.reason}\n`);
  const [haproxyTree, nginxTree] = [haproxy.ok ? haproxy.dir : "", nginx.ok ? nginx.dir : ""];

  it.skipIf(missing !== undefined)(
    `HAProxy of ${suite} admits no request that nginx refuses, and the ordinary ones that nginx admits`,
    { timeout: scaled(TIMEOUT_MS) },
    async () => {
      await using parts = new AsyncDisposableStack();
      const machine = await (await openNetwork(parts, haproxyTree))(1);
      const replica = await startReplica(machine, "a");
      const services = [serviceOn(machine, [replica]), serviceOn(machine, [replica], "other", "240.1.2.0")];
      await machine.proxy.apply({ ...tableOn(machine, [replica]), services }, KEYS);
      await expect.poll(() => ask(machine)).toBe("a");
      const counts = new Map<string, number>();
      const { seedsRun } = await withSeeds(`access-${suite}`, {
        seeds: SEEDS,
        firstSeed: suite === "bookworm" ? 1 : 1_000_001,
        async run({ rng, trace }) {
          const rules = drawRules(rng);
          for (const rule of rules) trace.add({ type: "rule", ...rule });
          await machine.proxy.apply({ ...tableOn(machine, [], { hosts: rules, trusted: TRUSTED }), services }, KEYS);
          await using _ = await startNginx(nginxTree, machine, rules);
          for (let i = 0; i < VISITS_PER_SEED; i++) {
            const outcome = await compare(machine, rules, drawVisit(rng, rules));
            counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
          }
          replica.seen.length = 0;
        },
      });
      process.stdout.write(`${seedsRun} seeds on ${suite}: ${JSON.stringify(Object.fromEntries(counts))}\n`);
      // Both outcomes must be common, but a single seed may close or open everything.
      const expected = seedsRun < SEEDS ? 0 : (seedsRun * VISITS_PER_SEED) / 10;
      for (const outcome of ["both admit", "both refuse"])
        expect(counts.get(outcome) ?? 0).toBeGreaterThanOrEqual(expected);
    },
  );
}
