# The names and addresses of the members are in pg.container, and the passwords are secrets.
scope: main
restapi:
  listen: 0.0.0.0:8008
etcd3:
  hosts:
    - 1.etcd.patroni.fleet.internal:2379
    - 2.etcd.patroni.fleet.internal:2379
    - 3.etcd.patroni.fleet.internal:2379

# This section applies only when the database is created. To change `dcs` later, use `member ctl edit-config`.
bootstrap:
  dcs:
    ttl: 20
    loop_wait: 2
    retry_timeout: 9
    # A commit is acknowledged only when one of the standbys has it on its disk. Without a standby, commits wait.
    synchronous_mode: quorum
    synchronous_mode_strict: true
    # The primary keeps running without etcd, as long as it reaches all other members.
    failsafe_mode: true
    postgresql:
      use_pg_rewind: true
      parameters:
        # A standby that is offline must not fill the disks of the others.
        max_slot_wal_keep_size: 10GB
  initdb:
    - data-checksums
    - encoding: UTF8

postgresql:
  listen: 0.0.0.0:5432
  data_dir: /var/lib/postgresql/data
  # This file contains a password, so it stays in memory.
  pgpass: /dev/shm/pgpass
  authentication:
    superuser: { username: postgres }
    replication: { username: replicator }
  parameters:
    unix_socket_directories: /tmp
  basebackup:
    checkpoint: fast
  pg_hba:
    - local all postgres peer
    - local replication postgres peer
    - host all all all scram-sha-256
    - host replication replicator all scram-sha-256

watchdog:
  mode: "off"
