scope: postgres
etcd3:
  hosts: [etcd-1:2379, etcd-2:2379, etcd-3:2379]
restapi:
  listen: 0.0.0.0:8008
watchdog:
  mode: "off"

postgresql:
  listen: 0.0.0.0:5432
  data_dir: /data/postgres
  pgpass: /tmp/pgpass
  use_unix_socket: true
  use_pg_rewind: true # lets a former primary rejoin without a full copy
  basebackup:
    checkpoint: fast
  parameters:
    unix_socket_directories: /tmp
    hot_standby_feedback: "on" # a dump on a standby is otherwise cancelled by VACUUM
    max_slot_wal_keep_size: 4GB # a lost member must not fill the other disks
    wal_retrieve_retry_interval: 500ms # commits wait until a standby follows the new primary
  pg_hba:
    - local all postgres peer
    - host all all all scram-sha-256
    - host replication replicator all scram-sha-256

# Read only at the first start. Later, change the settings under dcs with `patronictl edit-config`.
bootstrap:
  initdb: [data-checksums]
  post_bootstrap: create-database
  dcs:
    ttl: 20 # seconds until a lost primary is replaced; Patroni's minimum
    loop_wait: 2
    retry_timeout: 9
    member_slots_ttl: 7d # how long WAL is kept for an absent member
    synchronous_mode: true
    synchronous_mode_strict: true # without a standby, commits wait
    failsafe_mode: true # without etcd, the primary continues while it reaches both standbys
