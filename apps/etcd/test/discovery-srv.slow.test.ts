import { fileURLToPath } from "node:url";
import { runProcess, scaled, TestCa, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { MAIN } from "./support.ts";

const CTL = fileURLToPath(new URL("../../etcdctl/src/main.ts", import.meta.url));

const canRun =
  (await runProcess("unshare", ["--net", "--mount", "dnsmasq", "--version"]).catch(() => undefined))?.code === 0;
if (!canRun) process.stderr.write("skipped: discovery by DNS needs dnsmasq and unshare (Linux, root)\n");

// Three members get only their own names and a short name of the domain, which resolv.conf completes; a client and a gateway get only
// the domain. A proxy finds a server with TLS.
const SCRIPT = `set -eu
node=$1 etcd=$2 etcdctl=$3 dir=$4
export ETCDCTL_COMMAND_TIMEOUT=60s ETCDCTL_DIAL_TIMEOUT=60s
ip link set lo up
printf 'search test\\nnameserver 127.0.0.1\\n' >$dir/resolv.conf
mount --bind $dir/resolv.conf /etc/resolv.conf
records=
for i in 1 2 3; do
  ip addr add 10.0.0.$i/32 dev lo
  records="$records --host-record=m$i.example.test,10.0.0.$i"
  records="$records --srv-host=_etcd-server-blue._tcp.example.test,m$i.example.test,2380"
  records="$records --srv-host=_etcd-client-blue._tcp.example.test,m$i.example.test,2379"
done
ip addr add 10.0.0.4/32 dev lo
records="$records --host-record=secure.example.test,10.0.0.4"
records="$records --srv-host=_etcd-client-ssl._tcp.example.test,secure.example.test,2379"
dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --user=root --pid-file --listen-address=127.0.0.1 --bind-interfaces $records
for i in 1 2 3; do
  $node $etcd --name=m$i --data-dir=$dir/m$i --discovery-srv=example --discovery-srv-name=blue \\
    --listen-peer-urls=http://10.0.0.$i:2380 --initial-advertise-peer-urls=http://m$i.example.test:2380 \\
    --listen-client-urls=http://10.0.0.$i:2379 --advertise-client-urls=http://m$i.example.test:2379 2>$dir/m$i.log &
done
$node $etcd --name=secure --data-dir=$dir/secure --listen-peer-urls=http://10.0.0.4:2380 \\
  --initial-advertise-peer-urls=http://10.0.0.4:2380 --cert-file=$dir/server.crt --key-file=$dir/server.key \\
  --listen-client-urls=https://10.0.0.4:2379 --advertise-client-urls=https://10.0.0.4:2379 2>$dir/secure.log &
trap 'code=$?; [ $code = 0 ] || tail -n 4 $dir/*.log; exit $code' EXIT
until grep -q 'ready to serve client requests' $dir/m1.log; do sleep 0.1; done
from="--discovery-srv=example.test --discovery-srv-name=blue --insecure-discovery"
$node $etcdctl $from member list
$node $etcdctl $from put greeting hello
$node $etcd gateway start $from 2>$dir/gateway.log &
until grep -q 'ready to proxy' $dir/gateway.log; do sleep 0.1; done
$node $etcdctl --endpoints=127.0.0.1:23790 get greeting
until grep -q 'ready to serve client requests' $dir/secure.log; do sleep 0.1; done
$node $etcd grpc-proxy start --discovery-srv=example.test --cacert=$dir/ca.crt --listen-addr=:23791 \\
  --experimental-enable-grpc-logging 2>$dir/proxy.log &
until grep -q 'ready to serve' $dir/proxy.log; do kill -0 $!; sleep 0.1; done
$node $etcdctl --endpoints=127.0.0.1:23791 put through proxy
`;

// The name server never answers, so the proxy still waits for it when the signal arrives.
const STOP_SCRIPT = `set -eu
node=$1 etcd=$2 dir=$3
ip link set lo up
echo 'nameserver 127.0.0.1' >$dir/resolv.conf
mount --bind $dir/resolv.conf /etc/resolv.conf
$node -e 'require("dgram").createSocket("udp4").on("message", () => console.log("asked"))
  .bind(53, "127.0.0.1", () => console.log("ready"))' >$dir/dns.log &
until grep -q ready $dir/dns.log; do sleep 0.1; done
$node $etcd grpc-proxy start --discovery-srv=example.test --listen-addr=127.0.0.1:23790 &
until grep -q asked $dir/dns.log; do kill -0 $!; sleep 0.1; done
kill -TERM $!
wait $!
`;

it.skipIf(!canRun)("handles SIGTERM while the gRPC proxy waits for DNS, as PID 1 has no default action", async () => {
  await using dir = await tempDir("srv-stop");
  const namespaces = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
  const command = [...namespaces, "sh", "-c", STOP_SCRIPT, "sh", process.execPath, MAIN, dir.path];
  const { code, stderr } = await runProcess("unshare", command);
  expect(code, `the script failed: ${stderr}`).toBe(0);
});

it.skipIf(!canRun)(
  "lets members, clients and a gateway find the cluster by SRV records",
  { timeout: scaled(300_000) },
  async () => {
    await using dir = await tempDir("srv");
    new TestCa(dir.path).issue("server", { hosts: ["example.test", "secure.example.test"] });
    const { code, stdout, stderr } = await runProcess(
      "unshare",
      ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", SCRIPT, "sh"].concat(
        process.execPath,
        MAIN,
        CTL,
        dir.path,
      ),
      { timeoutMs: 280_000 },
    );
    expect(code, `${stdout}\n${stderr}`).toBe(0);
    const members = stdout.split("\n").filter((line) => line.includes("started"));
    expect(members.map((line) => line.split(", ").slice(2, 5).join(" ")).toSorted()).toEqual(
      [1, 2, 3].map((i) => `m${i} http://m${i}.example.test:2380 http://m${i}.example.test:2379`),
    );
    expect(stdout).toContain("OK\ngreeting\nhello\nOK\n");
  },
);
