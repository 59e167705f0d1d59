x-archive: &archive
  PGBACKREST_REPO1_TYPE: s3
  PGBACKREST_REPO1_S3_ENDPOINT: ${S3_ENDPOINT:?}
  PGBACKREST_REPO1_S3_BUCKET: ${S3_BUCKET:?}
  PGBACKREST_REPO1_S3_REGION: ${S3_REGION:-us-east-1}
  PGBACKREST_REPO1_S3_URI_STYLE: path
  PGBACKREST_REPO1_PATH: ${ARCHIVE_PATH:?}
  PGBACKREST_REPO1_CIPHER_TYPE: aes-256-cbc
  PGBACKREST_REPO1_BUNDLE: "y" # few large objects instead of one for each file
  PGBACKREST_REPO1_RETENTION_FULL_TYPE: time
  PGBACKREST_REPO1_RETENTION_FULL: ${KEEP_DAYS:-14}
  PGBACKREST_ARCHIVE_PUSH_QUEUE_MAX: ${MAX_WAITING_WAL:-8GiB} # later WAL is dropped, which check-archive reports
  PGBACKREST_COMPRESS_TYPE: zst
  PGBACKREST_START_FAST: "y"
  PGBACKREST_LOG_LEVEL_FILE: "off"
  PGBACKREST_PG1_SOCKET_PATH: /var/lib/postgresql # in the volume, where the jobs reach it
  PGUSER: postgres

x-common: &common
  image: ${COMPOSE_PROJECT_NAME}_postgres
  build:
    context: .
    args: { VERSION: "${POSTGRES_VERSION:-17}" }
  init: true
  environment: *archive
  secrets: [s3-id, s3-key, archive]

services:
  db:
    <<: *common
    environment:
      <<: *archive
      POSTGRES_DB: app
      POSTGRES_PASSWORD_FILE: /run/secrets/password
    secrets: [s3-id, s3-key, archive, password]
    volumes: [data:/var/lib/postgresql]
    stop_grace_period: 2m # a stop archives the last WAL
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1]
      interval: 5s
      start_period: 30m
    deploy:
      labels:
        swarmnet.single-writer: /var/lib/postgresql

  backup:
    <<: *common
    command: [base-backup]
    volumes: [data:/var/lib/postgresql:ro]
    deploy:
      mode: replicated-job
      labels:
        swarmnet.schedule: ${BACKUP_SCHEDULE:-30 2 * * *}
        swarmnet.schedule.concurrency: forbid
        swarmnet.backoff-limit: "1"

  check:
    <<: *common
    command: [check-archive]
    volumes: [data:/var/lib/postgresql:ro]
    deploy:
      mode: replicated-job
      labels:
        swarmnet.schedule: ${CHECK_SCHEDULE:-*/5 * * * *}
        swarmnet.schedule.concurrency: forbid
        swarmnet.backoff-limit: "0"

  # Only for `swarmnet exec --new`. It has no access to the database's volume.
  copy:
    <<: *common
    command: ["true"]
    deploy:
      replicas: 0

volumes:
  data:
    name: ${COMPOSE_PROJECT_NAME}_data-${POSTGRES_VERSION:-17}

secrets:
  s3-id: { file: ./s3-id.secret }
  s3-key: { file: ./s3-key.secret }
  archive: { file: ./archive.secret }
  password: { file: ./password.secret }
