#!/usr/bin/env bash
# Writes three-members.tar.gz. The members listen on 127.66.79.1 to 127.66.79.3.
set -eu
old=$1 out=$2 # a checkout of a release with its packages installed; a new directory
mkdir "$out"; cd "$out"
ctl=etcdctl # of Debian's etcd-client 3.5: it passes bytes that are not UTF-8
all=m1=http://127.66.79.1:2380,m2=http://127.66.79.2:2380,m3=http://127.66.79.3:2380
start() {
pids=
for i in 1 2 3; do
  node $old/apps/etcd/src/main.ts --name m$i --data-dir $out/m$i --initial-cluster $all --initial-cluster-token field \
    --listen-peer-urls http://127.66.79.$i:2380 --initial-advertise-peer-urls http://127.66.79.$i:2380 \
    --listen-client-urls http://127.66.79.$i:2379 --advertise-client-urls http://127.66.79.$i:2379 \
    --enable-v2 --bcrypt-cost 4 --snapshot-count 20 --snapshot-catchup-entries 5 >>$out/m$i.log 2>&1 &
  pids="$pids $!"
done
until $ctl endpoint health 2>/dev/null; do sleep 1; done
}
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=http://127.66.79.1:2379,http://127.66.79.2:2379,http://127.66.79.3:2379
start
curl -sf http://127.66.79.1:2379/v2/keys/fleet/unit -XPUT -d value=v2-value
curl -sf http://127.66.79.1:2379/v2/keys/fleet/ending -XPUT -d value=v2-ttl -d ttl=3000000000
for i in $(seq 12); do $ctl put counter $i; done
$ctl put gone x; $ctl del gone; $ctl put gone again; $ctl del gone; $ctl put kept first
$ctl compaction 10
$ctl put kept second
printf '\377\000value' | $ctl put $'caf\351'
$ctl lease grant 900000000 | tee lease; l=$(cut -d' ' -f2 lease)
$ctl put leased/a 1 --lease $l; $ctl put leased/b 2 --lease $l
$ctl member add m4 --learner --peer-urls http://127.66.79.4:2380 | tee m4
$ctl member remove $(sed -n 's/^Member *\([0-9a-f]*\) added.*/\1/p' m4)
kill -TERM $pids; wait $pids || true; start # the first records are in tables now
$ctl user add root:top; $ctl role add root; $ctl user grant-role root root
$ctl role add reader; $ctl role grant-permission reader --prefix=true read leased/; $ctl role grant-permission reader readwrite counter
$ctl user add ann:secret; $ctl user grant-role ann reader; $ctl user add certificate --no-password
rev=$($ctl get counter -w json | sed 's/.*"revision":\([0-9]*\).*/\1/'); echo "revision $rev"
$ctl endpoint hashkv --rev $rev -w json; $ctl endpoint status -w table; $ctl member list
$ctl auth enable
curl -sf http://127.66.79.1:2379/v3/auth/authenticate -d '{"name":"root","password":"top"}' > token
t=$(sed 's/.*"token":"\([^"]*\)".*/\1/' token)
curl -sf -H "Authorization: $t" http://127.66.79.1:2379/v3/maintenance/alarm -d '{"action":"ACTIVATE","memberID":"2748","alarm":"NOSPACE"}'; echo
$ctl --user root:top alarm list
kill -TERM $pids; wait $pids || true
for i in 1 2 3; do rm -f m$i/member/db/LOG m$i/member/db/LOG.old; done
tar --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf - m1 m2 m3 | gzip -9n > three-members.tar.gz
