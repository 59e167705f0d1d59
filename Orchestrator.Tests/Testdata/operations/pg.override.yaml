# Extends the postgres-ha sample with a client on every node. All hosts see the folder LEDGERS.
services:
  writer:
    image: ${COMPOSE_PROJECT_NAME}_patroni
    build: .
    command: [python3, -u, /writer.py]
    init: true
    user: root
    environment:
      CONNECTION: ${CONNECTION}
      NODE: "{{.Node.Hostname}}"
    secrets: [app]
    configs:
      - { source: writer, target: /writer.py }
    volumes:
      - ${LEDGERS}:/ledgers
    deploy:
      mode: global

configs:
  writer: { file: ./pg.writer.py }
