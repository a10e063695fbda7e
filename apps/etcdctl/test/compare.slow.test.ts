import {
  commandOf,
  freePort,
  runEtcdctl,
  startUpstreamEtcd,
  type UpstreamEtcd,
  upstreamEtcdctlCommands,
} from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { run } from "../src/cli.ts";
import { captureIo } from "./capture-io.ts";
import { withoutNews } from "./news.ts";
import { upstreamMissing } from "./upstream.ts";

/** Replaces ids, addresses, sizes and durations, which differ between two clusters and two runs. */
function normalise(text: string): string {
  return (
    text
      .replace(/127\.0\.0\.1:\d+/g, "ADDR")
      // Ids in JSON and in fields are decimal, elsewhere hexadecimal. Those that begin with zeros are shorter, and padded in some texts.
      .replace(/(?<=" ?: ?)\d{13,20}\b|\b\d{17,20}\b/g, "ID")
      .replace(/ *\b(?=[0-9a-f]*\d)[0-9a-f]{13,16}\b/g, " HEX")
      // The number of pages in a database depends on how transactions were batched.
      .replace(/(?<=dbSize(InUse)?"? ?: ?)\d+/gi, "SIZE")
      .replace(/\b\d+ kB\b/g, "SIZE")
      .replace(/\b[0-9.]+(ns|µs|ms|s)\b(?=[ "\n|]|$)/g, "TOOK")
      .replace(/remaining\(\d+s\)|(?<=TTL"? ?: ?)\d+$|(?<="ttl":)\d+/gm, "TTL")
      .replace(/ETCD_INITIAL_CLUSTER="(.*)"/, (_all, list: string) => list.split(",").toSorted().join(","))
      // 3.5 announces a change that 3.7 has made.
      .replace(/In etcd v3\.6, the operation will be suspended.*\n|Warning: Keys between.*\n/, "")
      // 3.7 writes URLs as in other names, and omits the revision 0.
      .replaceAll('"clientURLS"', '"clientURLs"')
      .replaceAll('"Revision" : 0\n', "")
      .replace(/^.*TOOK.*$|(?<=\n).*(?=\n\+-.*\n.*TOOK)/gm, (line) => line.replace(/ +/g, " "))
      // A member's id may begin with a zero, which makes its column narrower.
      .replace(/\|\s+ID\s+\|/g, "| ID |")
      .replace(/-{4,}/g, "----")
      .replace(/^.*"level":"(warn|info)".*\n/gm, "")
      // Ours also prints a hint.
      .replace(/(?<=Error: EOF\n)An empty line must end.*\n/, "")
  );
}

/** Arguments and standard input of one command. `LEASE` is replaced by the id of the last granted lease, `DEAD` by an address without a listener. */
type Step = readonly [args: string, input?: string];

const STEPS: readonly Step[] = [
  ["put foo bar"],
  ["put foo bar2 --prev-kv"],
  ["put foo bar3 --prev-kv -w json"],
  ["put foo bar4 --prev-kv -w fields"],
  ["put foo --ignore-lease", "from stdin\n"],
  ["put foo --ignore-value"],
  ["put none --ignore-value"],
  ["put"],
  ["put a", ""],
  ["put -- -dash -value"],
  ["put --lease=zz a b"],
  ["put --lease=123 a b"],
  ["put --lease=123 a b -w table"],
  ["get foo"],
  ["get foo -w fields"],
  ["get foo -w json"],
  ["get foo -w table"],
  ["get foo -w bogus"],
  ["get foo --keys-only"],
  ["get foo --print-value-only"],
  ["get foo --print-value-only -w json"],
  ["get foo --count-only"],
  ["get foo --count-only -w fields"],
  ["get foo --hex"],
  ["get foo --hex -w fields"],
  ["get none"],
  ["get none -w json"],
  ["get"],
  ["get foo --rev 2"],
  ["get foo --rev=2 -w json"],
  ["get foo --rev 1000"],
  ["get foo --consistency=s"],
  ["get foo --cacert ''"],
  ["get foo --consistency=x"],
  ["get foo --order=x"],
  ["get foo --sort-by=x"],
  ["get foo --prefix --from-key"],
  ["get foo goo --prefix"],
  ["get --prefix --order=DESCEND --sort-by=MODIFY --limit=2 f"],
  ["get --from-key a -w json"],
  ["get a z"],
  ["get '' --prefix=true --keys-only=true"],
  ["del foo --prev-kv"],
  ["del foo"],
  ["del foo -w json"],
  ["del foo -w fields"],
  ["del"],
  ["del a b c"],
  ["put a 1"],
  ["put b 2"],
  ["del a c --prev-kv -w fields"],
  ["del --prefix '' --prev-kv -w json"],
  ["put k1 v1"],
  ["put k2 v2"],
  ["txn", 'value("k1") = "v1"\n\nput k1 "new v"\nget k1\ndel k2\n\nget none\n\n'],
  ["txn", 'mod("k1") > "1"\nver("k1") = "9"\n\nget k1\n\nget --prefix k\nput x y\n\n'],
  ["txn -w json", 'c("k1") != "0"\n\nget k1\nput q r --prev-kv\ndel q2 --prev-kv\n\n\n'],
  ["txn -w fields", 'create("k1") != "0"\n\nget k1\nput q r --prev-kv\ndel q2 --prev-kv\n\n\n'],
  ["txn -w table", "\n\n\n"],
  ["txn -i", 'val("k1") = "new v"\n\nput z "a b"\n\n\n'],
  ["txn", 'bogus("k1") != "0"\n\n\n\n'],
  ["txn", 'mod("k1") = "abc"\n\n\n\n'],
  ["txn", "\nfoo k1\n\n\n"],
  ["txn", "\nput k1 --lease=zz v\n\n\n"],
  ["txn", "\nput k1\n\n\n"],
  ["txn", "\n\n\n"],
  ["txn", 'value("k1") = "v1"\n\nget k1\n'],
  ["endpoint hashkv"],
  ["endpoint hashkv -w json"],
  ["endpoint hashkv -w table"],
  ["endpoint hashkv -w fields"],
  ["lease grant 600"],
  ["lease grant 600 -w json"],
  ["lease grant 600 -w fields"],
  ["lease grant abc"],
  ["lease grant"],
  ["lease grant 600 600"],
  ["lease grant 9000000001"],
  ["put lk v --lease=LEASE"],
  ["get lk -w json"],
  ["get lk -w fields"],
  ["lease timetolive LEASE --keys"],
  ["lease timetolive LEASE"],
  ["lease timetolive LEASE --keys -w json"],
  ["lease timetolive LEASE -w fields --keys"],
  ["lease timetolive 123"],
  ["lease timetolive 123 -w json"],
  ["lease timetolive zz"],
  ["lease timetolive 1 2"],
  ["lease list"],
  ["lease list -w json"],
  ["lease list -w fields"],
  ["lease list -w table"],
  ["lease keep-alive --once LEASE"],
  ["lease keep-alive --once LEASE -w json"],
  ["lease keep-alive --once LEASE -w fields"],
  ["lease keep-alive --once 123"],
  ["lease keep-alive 123"],
  ["lease keep-alive 123 -w json"],
  ["lease keep-alive 1 2"],
  ["lease revoke LEASE"],
  ["lease revoke 1"],
  ["lease revoke zz"],
  ["lease revoke"],
  ["lease revoke 1 2"],
  ["member list"],
  ["member list -w json"],
  ["member list -w json --hex"],
  ["member list -w fields"],
  ["member list -w table"],
  ["member list -w fields --hex"],
  ["member add"],
  ["member add x"],
  ["member add y --peer-urls=bogus"],
  ["member remove zz"],
  ["member remove"],
  ["member update 1"],
  ["member update 123 --peer-urls=http://DEAD"],
  ["member promote 123"],
  ["member promote"],
  ["make-mirror"],
  ["make-mirror a b"],
  ["make-mirror --dest-prefix=x --no-dest-prefix=true http://DEAD"],
  ["check perf --load=x"],
  ["check datascale --load=x"],
  ["get k --cacert=/nosuch/ca"],
  ["get k --cacert=/"],
  ["get k --cert=/nosuch/cert --key=/nosuch/key"],
  ["get k --cert=/etc/passwd --key=/nosuch/key"],
  ["get k --cert=/etc/passwd --key=/etc/passwd"],
  ["get k --cert=/etc/passwd"],
  ["get k --key=/etc/passwd"],
  ["get k --key="],
  ["endpoint health --cacert=/nosuch/ca"],
  ["make-mirror --dest-cacert=/nosuch/ca http://DEAD"],
  ["endpoint health"],
  ["endpoint health -w json"],
  ["endpoint health -w table"],
  ["endpoint health -w fields"],
  ["endpoint health --cluster"],
  ["endpoint --cluster health"],
  ["endpoint status"],
  ["endpoint status -w json"],
  ["endpoint status -w table"],
  ["endpoint status -w fields"],
  ["endpoint status --cluster"],
  ["alarm list"],
  ["alarm list -w json"],
  ["alarm list -w fields"],
  ["alarm disarm"],
  ["alarm list x"],
  ["alarm disarm x"],
  ["defrag"],
  ["compaction 5"],
  ["compaction 5"],
  ["compaction 100000"],
  ["compaction abc"],
  ["compaction"],
  ["compaction 6 --physical"],
  ["watch a --rev=1"],
  ["watch"],
  ["move-leader 123"],
  ["snapshot save"],
  ["elect"],
  ["elect e"],
  ["lock"],
  ["member remove 1"],
  ["member add x --peer-urls=http://DEAD"],
];

/** Commands that other tests cover: their output depends on the program alone, or they run until interrupted. */
const ELSEWHERE: Readonly<Record<string, RegExp>> = {
  "programs.slow.test.ts": /^(watch|lock|elect|version|help|completion \w+|lease keep-alive)$/,
  "those of what makes them possible": /^(auth|user|role|snapshot) /,
};

function words(line: string): string[] {
  return [...line.matchAll(/'([^']*)'|(\S+)/g)].map((m) => m[1] ?? m[2] ?? "");
}

interface Outcome {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

describe.skipIf(upstreamMissing !== undefined)("etcdctl beside Debian's 3.5, each against its own etcd 3.5", () => {
  let theirs: UpstreamEtcd;
  let ours: UpstreamEtcd;
  const leases = { theirs: "", ours: "" };
  let dead: string;

  beforeAll(async () => {
    dead = `127.0.0.1:${await freePort()}`;
    [theirs, ours] = await Promise.all([
      startUpstreamEtcd({ version: "3.5", members: 1 }),
      startUpstreamEtcd({ version: "3.5", members: 1 }),
    ]);
  });
  afterAll(async () => {
    await theirs?.[Symbol.asyncDispose]();
    await ours?.[Symbol.asyncDispose]();
  });

  const runTheirs = (args: readonly string[], input = ""): Promise<Outcome> =>
    runEtcdctl("3.5", theirs.endpoints, args, { input, timeoutMs: 30_000 });
  // Runs in this process, because starting Node for each step would take most of the time.
  const runOurs = async (args: readonly string[], input = ""): Promise<Outcome> => {
    const captured = captureIo(input);
    const code = await run([`--endpoints=${ours.endpoints.join(",")}`, ...args], captured.io);
    return { code, ...captured.result() };
  };

  it("has a case for every command that the other's help names", async () => {
    const commands = await upstreamEtcdctlCommands("3.5");
    const tested = new Set(STEPS.map(([line]) => commandOf(words(line), commands)));
    const elsewhere = (command: string) => Object.values(ELSEWHERE).some((pattern) => pattern.test(command));
    expect(commands.filter((command) => !tested.has(command) && !elsewhere(command))).toEqual([]);
  });

  it.each(STEPS.map(([line, input]) => ({ line, input })))("$line", async ({ line: step, input }) => {
    const line = step.replace("DEAD", dead);
    const [want, got] = await Promise.all([
      runTheirs(words(line.replace("LEASE", leases.theirs)), input),
      runOurs(words(line.replace("LEASE", leases.ours)), input),
    ]);
    const granted = /^lease ([0-9a-f]{16}) granted/;
    leases.theirs = granted.exec(want.stdout)?.[1] ?? leases.theirs;
    leases.ours = granted.exec(got.stdout)?.[1] ?? leases.ours;
    expect({ code: got.code, stdout: normalise(withoutNews(line, got.stdout)), stderr: normalise(got.stderr) }).toEqual(
      {
        code: want.code,
        stdout: normalise(want.stdout),
        stderr: normalise(want.stderr),
      },
    );
  });
});
