services:
  web:
    build: .
    init: true
    secrets: [password]
    depends_on:
      db: { condition: service_healthy }
    deploy:
      replicas: 2
      labels:
        swarmnet.domain: ${DOMAIN:?}
        swarmnet.ready.http: :8000/ready
  db:
    image: postgres:17
    init: true
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    volumes:
      - data:/var/lib/postgresql/data
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres]
      interval: 5s
      start_period: 2m
volumes:
  data:
secrets:
  password: { file: ./password }
