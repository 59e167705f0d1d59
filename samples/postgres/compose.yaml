services:
  db:
    image: postgres:17
    init: true
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    configs:
      - { source: schema, target: /docker-entrypoint-initdb.d/schema.sql }
    volumes:
      - data:/var/lib/postgresql/data
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres]
      interval: 5s
      start_period: 2m
    stop_grace_period: 1m

  # A placeholder for your application.
  writer:
    image: postgres:17
    command: /writer.sh
    init: true
    stop_signal: SIGTERM
    secrets: [password]
    configs:
      - { source: writer, target: /writer.sh, mode: 0555 }
    volumes:
      - ledger:/ledger
    deploy:
      mode: global

volumes:
  data:
  ledger:

secrets:
  password: { file: ./password }

configs:
  schema: { file: ./schema.sql }
  writer: { file: ./writer.sh }
