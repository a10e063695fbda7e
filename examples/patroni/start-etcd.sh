#!/bin/sh
# start-etcd.sh NUMBER: starts a member of etcd. With an empty volume, it takes the place of the lost member with this number.
set -eu
domain=etcd.patroni.fleet.internal
own=http://$1.$domain
cluster= others= state=new
for number in 1 2 3; do
  cluster=$cluster,etcd$number=http://$number.$domain:2380
  if [ "$number" != "$1" ]; then others=$others,http://$number.$domain:2379; fi
done
ask() { etcdctl --endpoints="${others#,}" "$@"; }

# At the first deploy, nobody answers.
if [ ! -d /data/etcd/member/wal ] && members=$(ask member list); then
  state=existing
  # A member that has run before has a client URL. It has forgotten its votes, so it must join under a new ID.
  lost=$(echo "$members" | while IFS=, read -r id rest; do case $rest in *"$own:2379"*) echo "$id" ;; esac; done)
  if [ -n "$lost" ]; then
    ask member remove "$lost"
    members=
  fi
  case $members in *"$own:2380"*) ;; *) ask member add "etcd$1" --peer-urls="$own:2380" ;; esac
fi

exec etcd --name="etcd$1" --data-dir=/data/etcd --auto-compaction-retention=1h --log-level=warn \
  --listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls="$own:2379" \
  --listen-peer-urls=http://0.0.0.0:2380 --initial-advertise-peer-urls="$own:2380" \
  --initial-cluster="${cluster#,}" --initial-cluster-state="$state"
