# The stack of try-reboots.sh and try-machine-reboot.sh.
services:
  web:
    image: nginx:1.26
    healthcheck:
      test: [CMD, wget, -qO-, "http://127.0.0.1/"]
      interval: 10s
      timeout: 30s # for an emulated machine
    deploy:
      replicas: 2
      labels:
        swarmnet.domain: "*=80"
  db:
    image: postgres:17
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    ports: ["5432:5432"]
    volumes: [data:/var/lib/postgresql/data]
secrets:
  password:
    external: true
volumes:
  data:
