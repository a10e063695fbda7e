import { Etcd } from "@keelson/etcd";
import { Channel, Metadata } from "@keelson/grpc";
import { Auth, Cluster, Lease, Watch } from "@keelson/proto";
import { Prng, scaled, startUpstreamEtcd, upstreamEtcdServer } from "@keelson/testkit";
import { expect, it } from "vitest";
import { adjust } from "./allowed.ts";
import { type AuthStep, AuthSteps, NOBODY, STRANGER } from "./auth-steps.ts";
import { type Identity, type Plain, plain, plainError, revisionOf } from "./normalise.ts";

// As differential.test.ts, with users: SEED=n DIFF_SEEDS=n DIFF_STEPS=n.
const { DIFF_STEPS, DIFF_SEEDS, SEED } = process.env;
const STEPS = Number(DIFF_STEPS ?? 2_000);
const SEEDS = Number(DIFF_SEEDS ?? 1);
const FIRST_SEED = Number(SEED ?? 1);
const BUDGET_MS = DIFF_STEPS === undefined ? 10_000 : Number.POSITIVE_INFINITY;
const TIMEOUT_MS = 10_000;

const upstream = await upstreamEtcdServer("3.5");
if (!upstream.ok) process.stderr.write(`differential tests are skipped: ${upstream.reason}\n`);

it.skipIf(!upstream.ok)(
  "lets users do what Debian's etcd 3.5 lets them do, while their roles change",
  async () => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) await compare(seed);
  },
  scaled(Math.max(60_000, STEPS * SEEDS * 50)),
);

async function compare(seed: number): Promise<void> {
  const flags = ["--unsafe-no-fsync", "--bcrypt-cost=4"];
  await using theirs = await startUpstreamEtcd({ version: "3.5", members: 1, flags });
  await using ours = await Etcd.start({ inMemory: true, bcryptCost: 4 });
  using a = await Users.connect(theirs.endpoints[0] as string);
  using b = await Users.connect(ours.clientUrls[0] as string);
  const steps = new AuthSteps(new Prng(seed));
  const answers = new Map<string, number>();
  const deadlineMs = performance.now() + BUDGET_MS;
  let at = 0;
  for (; at < STEPS && performance.now() < deadlineMs; at++) {
    const step = steps.next();
    const [expected, actual] = await Promise.all([a.ask(step), b.ask(step)]);
    const same = hide(step, expected.plain, actual.plain);
    const { text = "ok" } = actual.plain as { readonly text?: string };
    answers.set(text, (answers.get(text) ?? 0) + 1);
    if (actual.revision > 0) steps.saw(step, actual.revision);
    if (text === "etcdserver: invalid auth token" || text === "etcdserver: user name is empty")
      steps.sawLoggedOut(step);
    const method = step.method === "watch" ? "Watch" : step.method.name;
    const what = `SEED=${seed} step ${at}: ${step.who}: ${method} ${JSON.stringify(plain(step.request, a.identity))}`;
    expect({ what, answer: same[1] }).toEqual({ what, answer: same[0] });
  }
  process.stderr.write(`SEED=${seed}: ${at} steps, ${JSON.stringify(Object.fromEntries(answers))}\n`);
}

/** Returns both responses without intended differences. */
function hide(step: AuthStep, upstream: Plain, ours: Plain): readonly [Plain, Plain] {
  // 3.7 returns the permissions of the role root, 3.5 returns none. Tokens always differ.
  const isRoot = step.method === Auth.method.roleGet && (step.request as { role?: string }).role === "root";
  if (isRoot || step.method === Auth.method.authenticate) {
    const without = (answer: Plain) => ({ ...(answer as object), perm: "", token: "" });
    return [without(upstream), without(ours)];
  }
  // Permitted to all users since 3.7.
  if (step.method === Auth.method.authStatus && "error" in (upstream as object)) return [ours, ours];
  // Restricted since the advisories of 2026.
  if (step.method === Lease.method.leaseLeases && "error" in (ours as object)) return [ours, ours];
  if (step.method === "watch") return [upstream, ours];
  return adjust({ kind: "unary", method: step.method, request: step.request }, upstream, ours);
}

/** A server with the tokens of the users who have logged in. */
class Users implements Disposable {
  readonly identity: Identity;
  readonly #channel: Channel;
  readonly #tokens = new Map([[STRANGER, "abcdefgh.1"]]);

  private constructor(channel: Channel, identity: Identity) {
    this.#channel = channel;
    this.identity = identity;
  }

  static async connect(url: string): Promise<Users> {
    const channel = new Channel(new URL(url).host);
    const { header } = await channel.unary(Cluster.method.memberList, {}, { timeoutMs: TIMEOUT_MS });
    return new Users(channel, { clusterId: header?.clusterId ?? 0n, memberId: header?.memberId ?? 0n });
  }

  async ask({ who, method, request }: AuthStep): Promise<{ readonly plain: Plain; readonly revision: number }> {
    const token = who === NOBODY ? undefined : this.#tokens.get(who);
    const options = { timeoutMs: TIMEOUT_MS, metadata: Metadata.of({ token }) };
    try {
      const response =
        method === "watch"
          ? await this.#watch(request, options)
          : await this.#channel.unary(method, request as never, options);
      if (method === Auth.method.authenticate) {
        this.#tokens.set(
          (request as unknown as { name: string }).name,
          (response as unknown as { token: string }).token,
        );
      }
      return { plain: plain(response, this.identity), revision: revisionOf(response) };
    } catch (error) {
      return { plain: plainError(error), revision: 0 };
    }
  }

  /** Returns the response to the creation of a watch. */
  async #watch(value: unknown, options: { readonly timeoutMs: number; readonly metadata: Metadata }) {
    const call = this.#channel.bidi(Watch.method.watch, options);
    try {
      await call.send({ requestUnion: { case: "createRequest", value: value as never } });
      const { value: response, done } = await call.next();
      if (done === true) throw new Error("the stream ended");
      return response;
    } finally {
      call.cancel();
    }
  }

  [Symbol.dispose](): void {
    this.#channel.close();
  }
}
