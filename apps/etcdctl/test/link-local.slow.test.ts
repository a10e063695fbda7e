import { fileURLToPath } from "node:url";
import { runProcess, tempDir, upstreamEtcdctl } from "@keelson/testkit";
import { expect, it } from "vitest";

// Two members and the programs in a network namespace whose only addresses are link-local. m1 and m2 are the ends of a cable.
const SCRIPT = `set -eu
ip link set lo up
ip link add v1 type veth peer name v2
for i in 1 2; do ip link set v$i up; ip -6 addr add fe80::$i/64 dev v$i nodad; done
c1='http://[fe80::1%25v1]:2379' c2='http://[fe80::2%25v2]:2379' p1='http://[fe80::1%25v1]:2380' p2='http://[fe80::2%25v2]:2380'
trap 'kill $(jobs -p) 2>/dev/null; wait' EXIT
start() { # NAME CLIENT-URL PEER-URL ARGUMENT...
  $ETCD --name "$1" --data-dir "$DIR/$1" --listen-client-urls "$2" --advertise-client-urls "$2" --listen-peer-urls "$3" \\
    --initial-advertise-peer-urls "$3" "\${@:4}" >"$DIR/$1.log" 2>&1 &
  for i in $(seq 300); do $ETCDCTL --endpoints "$2" get k >/dev/null 2>&1 && return; done
  tail -3 "$DIR/$1.log" >&2; exit 1
}
start m1 "$c1" "$p1" --initial-cluster "m1=$p1"
$ETCDCTL --endpoints "$c1" member add m2 --peer-urls "$p2" >/dev/null
start m2 "$c2" "$p2" --initial-cluster "m1=$p1,m2=$p2" --initial-cluster-state existing
$ETCDCTL --endpoints "$c1" put k v
$ETCDCTL --endpoints "$c2" get k --print-value-only
for ctl in "$ETCDCTL" "$UPSTREAM"; do
  $ctl --endpoints "$c1" endpoint health --cluster 2>&1 | grep -o '^http.* is healthy' | sort
done
`;

it("members and clients use link-local IPv6 addresses with their interface", async ({ skip }) => {
  if (process.getuid?.() !== 0) return skip("needs root, for a network namespace");
  const upstream = await upstreamEtcdctl("3.5");
  const main = (app: string) =>
    `${process.execPath} ${fileURLToPath(new URL(`../../${app}/src/main.ts`, import.meta.url))}`;
  await using dir = await tempDir("link-local");
  const env = {
    ...process.env,
    ...(upstream.ok ? upstream.env : {}),
    ETCD: main("etcd"),
    ETCDCTL: main("etcdctl"),
    UPSTREAM: upstream.ok ? upstream.binary("etcdctl") : main("etcdctl"),
    DIR: dir.path,
  };
  const result = await runProcess("unshare", ["--net", "bash", "-c", SCRIPT], { env, timeoutMs: 110_000 });
  if (/unshare failed|not supported|Operation not permitted/.test(result.stderr)) return skip(result.stderr);
  const healthy = "http://[fe80::1%25v1]:2379 is healthy\nhttp://[fe80::2%25v2]:2379 is healthy\n";
  expect(result).toMatchObject({ stderr: "", stdout: `OK\nv\n${healthy}${healthy}` });
});
