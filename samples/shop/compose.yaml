# The "images" are programs on the host, so no registry or Docker is needed. On Docker nodes, use real images.
services:
  web:
    image: swarmnet
    command: sample web
    ports: ["8080:8080"]
    depends_on: [cache]
    deploy:
      replicas: 2
      update_config: { order: start-first }

  cache:
    image: swarmnet
    command: sample web --port 6000

  worker:
    image: sh
    # In a container, these files are at /run/secrets/api_key and /goods.
    command:
      - -c
      - |
        while sleep 1; do
          echo "$$(cat $$SWARMNET_CONFIGS/goods) are counted every $$EVERY, with a key of $$(wc -c <$$SWARMNET_SECRETS/api_key) bytes"
        done
    environment:
      EVERY: ${EVERY:-5 seconds}
    secrets: [api_key]
    configs: [goods]
    depends_on: [cache]

secrets:
  api_key: { file: ./api_key }

configs:
  goods: { content: apples }
