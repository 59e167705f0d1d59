services:
  db:
    image: ${COMPOSE_PROJECT_NAME}_patroni
    build: .
    command: [start-patroni]
    init: true
    hostname: "db-{{.Task.Slot}}"
    environment:
      PATRONI_NAME: "db-{{.Task.Slot}}"
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: "db-{{.Task.Slot}}:5432"
    networks: [default, election]
    secrets: [app, superuser, replication, patroni]
    configs:
      - { source: settings, target: /patroni.yaml }
    volumes:
      - data:/data
    stop_grace_period: 1m
    deploy:
      replicas: 3
      placement:
        max_replicas_per_node: 1
      labels:
        swarmnet.primary.http: ":8008/primary"
        swarmnet.ready.cmd: check-replication
        swarmnet.ready.interval: 5s
        swarmnet.max-unavailable: "1"

  etcd:
    image: ${COMPOSE_PROJECT_NAME}_patroni
    build: .
    command: [start-etcd]
    init: true
    hostname: "etcd-{{.Task.Slot}}"
    environment:
      ETCD_NAME: "etcd-{{.Task.Slot}}"
      ETCD_DATA_DIR: /data/etcd
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
      ETCD_ADVERTISE_CLIENT_URLS: "http://etcd-{{.Task.Slot}}:2379"
      ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://etcd-{{.Task.Slot}}:2380"
      ETCD_INITIAL_CLUSTER: etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380
      ETCD_AUTO_COMPACTION_RETENTION: 1h
    networks: [election]
    volumes:
      - etcd:/data
    deploy:
      replicas: 3
      placement:
        max_replicas_per_node: 1
      labels:
        swarmnet.ready.http: ":2379/health"
        swarmnet.ready.interval: 5s
        swarmnet.max-unavailable: "1"

networks:
  default:
  # Keep applications off this network: etcd accepts every client.
  election:

volumes:
  data:
    name: "${COMPOSE_PROJECT_NAME}_data-{{.Task.Slot}}"
    x-swarmnet-backup:
      repository: ${BACKUP_REPOSITORY:-/var/backups/postgres-ha}
      password-secret: backup
      access-key-secret: ${S3_ID_SECRET:-}
      secret-key-secret: ${S3_KEY_SECRET:-}
      schedule: "@hourly"
      keep-hourly: 24
      keep-daily: 14
      members: one
      command: dump-app
      restore-command: psql --quiet --dbname=app
  etcd:
    name: "${COMPOSE_PROJECT_NAME}_etcd-{{.Task.Slot}}"

configs:
  settings: { file: ./patroni.yaml }

secrets:
  app: { file: ./app.password }
  superuser: { file: ./superuser.password }
  replication: { file: ./replication.password }
  patroni: { file: ./patroni.password }
  backup: { file: ./backup.password }
