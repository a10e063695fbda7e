import { runProcess, scaled, startUpstreamEtcd, upstreamEtcdctl } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { bundleEtcdctl } from "./bundle.ts";
import { upstreamMissing } from "./upstream.ts";

// Node passes only UTF-8 to a program, a shell any bytes. It runs the script with each etcdctl, each time against a new etcd.
const SCRIPT = String.raw`
export LC_ALL=C
key() { grep -a -E '"(Prev)?(Key|Value|RangeEnd)"'; }
echo "= put, get"
$CTL put $'k\xe91' $'v\xe9'
$CTL put $'k\xe92' $'\xff\xfe'
$CTL put $'k\u00e9' $'\ufffd'
printf 'from\xe9stdin' | $CTL put $'k\xe93'
$CTL get $'k\xe91'
$CTL get $'k\xe91' --hex
$CTL get --prefix $'k\xe9' -w fields | key
$CTL get --prefix $'k\xe9' -w json | grep -o '"kvs".*' | sed 's/_revision":[0-9]*//g'
$CTL get --prefix $'k\xe9' --print-value-only
$CTL get $'k\xe91' $'k\xe93' --keys-only
$CTL put $'k\xe91' again --prev-kv
$CTL put k $'\x01\x7f"\\'; $CTL get k -w fields | key
# Upstream changes such bytes in quotes (Sscanf), so there they are escaped.
echo "= txn"
printf 'value("k\\xe92") = "\\xff\\xfe"\n\nget "k\\351\\x32"\nput k\xe94 "\\u00e9\\xe9"\nget --prefix k\xe94\n\nput wrong branch\n\n' | $CTL txn
printf 'val("k\\xe92") = "\\xff\\xfe"\r\n  \r\n\tdel k\xe92 --prev-kv  \r\n\r\nput wrong branch\r\n \t \r\n' | $CTL txn
echo "= del"
$CTL del --prev-kv $'k\xe93'
$CTL del --prefix $'k\xe9'
$CTL get --prefix '' --keys-only
echo "= watch"
$CTL put $'w\xe9' $'v\xe9'
$CTL watch $'w\xe9' --rev=1 -- sh -c 'echo "$ETCD_WATCH_KEY $ETCD_WATCH_VALUE $1"; kill $PPID' - $'arg\xe9'
$CTL watch --prefix $'w\xe9' --rev=1 -- sh -c 'kill $PPID'
ETCDCTL_WATCH_KEY=$'w\xe9' $CTL watch --rev=1 -- sh -c 'kill $PPID'
echo "= roles"
$CTL role add r
$CTL role grant-permission r read $'a\xe9' $'a\xea'
$CTL role grant-permission r readwrite $'p\xe9' --prefix
$CTL role get r
$CTL role get r -w fields | key
$CTL role revoke-permission r $'a\xe9' $'a\xea'
echo "= lock, elect"
$CTL lock $'l\xe9' -- sh -c 'printf "%s\n" "$ETCD_LOCK_KEY" "$@"' - $'arg\xe9\n' "" "a'b" | sed 's|/[0-9a-f]*$||'
exec 3< <(exec $CTL elect $'e\xe9' $'p\xe9')
read -r name <&3; read -r proposal <&3
echo "$name $proposal" | sed 's|/[0-9a-f]*||'
exec 4< <(exec $CTL elect -l $'e\xe9')
listener=$!
read -r name <&4; read -r proposal <&4
echo "$name $proposal" | sed 's|/[0-9a-f]*||'
kill $listener
echo "= make-mirror"
$CTL put $'s\xe91' $'v\xe9'
$CTL make-mirror --prefix $'s\xe9' --dest-prefix $'t\xe9' $ETCDCTL_ENDPOINTS & mirror=$!
$CTL watch --prefix t --rev=1 -- sh -c 'kill $PPID'
kill $mirror
`;

describe.skipIf(upstreamMissing !== undefined)("bytes that are not UTF-8", () => {
  const run = async (command: string, env: NodeJS.ProcessEnv): Promise<string[]> => {
    await using etcd = await startUpstreamEtcd({ version: "3.5", members: 1 });
    const { stdout } = await runProcess("bash", ["-c", `{ ${SCRIPT}\n} 2>/dev/null | od -An -v -tx1 -w1`], {
      env: { ...env, CTL: command, ETCDCTL_ENDPOINTS: etcd.endpoints.join(","), ETCDCTL_API: "3" },
      timeoutMs: 300_000,
    });
    const bytes = Buffer.from(stdout.replaceAll(/\s/g, ""), "hex");
    return bytes.toString("latin1").split("\n");
  };

  it("are read and printed by every command as by Debian's 3.5 and 3.4", { timeout: scaled(900_000) }, async () => {
    const main = await bundleEtcdctl();
    const got = await run(`${process.execPath} ${main}`, process.env);
    for (const version of ["3.5", "3.4"] as const) {
      const client = await upstreamEtcdctl(version);
      if (!client.ok) throw new Error(client.reason);
      expect(got).toEqual(await run(client.binary("etcdctl"), client.env));
    }
  });
});
