import { Cluster } from "@keelson/proto";
import { eventually, freePort, scaled, startUpstreamEtcd } from "@keelson/testkit";
import { expect, it } from "vitest";
import { TestClient, TestCluster } from "./support.ts";

/** A cluster of three whose last member can be stopped. */
interface Subject extends AsyncDisposable {
  /** A client URL of the first member. */
  readonly url: string;
  /** Stops the last member and waits until the first one has noticed. */
  stopLast(): Promise<void>;
}

async function upstream(): Promise<Subject> {
  const cluster = await startUpstreamEtcd({ version: "3.5", members: 3 });
  const [first, , last] = cluster.members;
  if (first === undefined || last === undefined) throw new Error("three members were started");
  const active = async () => {
    const metrics = await (await fetch(`${first.clientUrl}/metrics`)).text();
    return [...metrics.matchAll(/^etcd_network_active_peers\{.*\} (\d+)$/gm)].filter(([, n]) => n !== "0").length;
  };
  return {
    url: first.clientUrl,
    stopLast: async () => {
      await eventually(async () => (await active()) === 2 || undefined);
      await last.kill();
      await eventually(async () => (await active()) === 1 || undefined);
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

async function ours(): Promise<Subject> {
  const cluster = await TestCluster.start(3);
  return {
    url: cluster.members[0]?.clientUrls[0] as string,
    stopLast: async () => {
      const last = cluster.members[2]?.server.id ?? 0n;
      await cluster.stopMember(2);
      await eventually(() => cluster.members[0]?.server.member.transport.connectedForMs(last) === undefined);
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

/** Changes the members while one of three is down, then down to the last one. Returns what each step came to. */
async function changeMembers(subject: Subject): Promise<string[]> {
  using client = new TestClient(subject.url);
  const call = { timeoutMs: 10_000 };
  const outcomes: string[] = [];
  const attempt = async (step: string, change: () => Promise<unknown>) => {
    const outcome = await change().then(
      () => "accepted",
      (error: Error) => error.message,
    );
    outcomes.push(`${step}: ${outcome}`);
  };
  const add = async (isLearner = false) => {
    const peerURLs = [`http://127.0.0.1:${await freePort()}`];
    return client.channel.unary(Cluster.method.memberAdd, { peerURLs, isLearner }, call);
  };
  const remove = async (name: string) => {
    const { members } = await client.channel.unary(Cluster.method.memberList, {}, call);
    const ID = members.find((m) => m.name === name)?.ID ?? 0n;
    return client.channel.unary(Cluster.method.memberRemove, { ID }, call);
  };
  const leader = () => eventually(() => client.put("a", "1"));
  /** Waits for a leader, and for upstream to accept that the members are connected: it takes 5 s. */
  const attemptWhenCalm = async (step: string, change: () => Promise<unknown>) => {
    await leader();
    const calmed = eventually(
      () =>
        change().catch((error: Error) => (error.message.includes("unhealthy") ? undefined : Promise.resolve(error))),
      { what: `an answer to "${step}"` },
    );
    await attempt(step, () => calmed.then((answer) => (answer instanceof Error ? Promise.reject(answer) : answer)));
  };
  await subject.stopLast();
  // Upstream loses a change that it forwards to the stopped leader.
  await leader();
  await attempt("add a member while one of three is down", () => add());
  await attempt("add a learner while one is down", () => add(true));
  await attempt("remove a running member while one is down", () => remove("m2"));
  await attempt("remove the member that is down", () => remove("m3"));
  await attemptWhenCalm("remove one of two running members", () => remove("m2"));
  await attemptWhenCalm("remove the only member", () => remove("m1"));
  await attemptWhenCalm("add a second member", () => add());
  await attempt("add a third member before the second has started", () => add());
  return outcomes;
}

it("rejects membership changes that endanger the quorum, like upstream 3.5", {
  timeout: scaled(120_000),
}, async () => {
  await using theirs = await upstream();
  const expected = await changeMembers(theirs);
  await using own = await ours();
  expect(await changeMembers(own)).toEqual(expected);
  process.stdout.write(`${expected.join("\n")}\n`);
  expect(expected.filter((outcome) => !outcome.endsWith("accepted"))).toHaveLength(5);
});
