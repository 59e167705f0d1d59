# Each run appends a line to a file with its service's name.
x-common: &common
  image: busybox:local
  stop_grace_period: 0s
  volumes: ["runs:/runs"]

services:
  app:
    <<: *common
    command: [sh, -c, 'echo >>/runs/app; touch /dev/shm/ready; exec sleep 36000']
    restart: on-failure
    environment: {VERSION: "${VERSION}"}
    pre_start:
      - command: [sh, -c, 'echo >>/runs/hook']
    depends_on:
      migrate: {condition: service_completed_successfully}
      broken: {condition: service_completed_successfully, required: false}
      slow: {condition: service_healthy, required: false}
  setup:
    <<: *common
    command: [sh, -c, 'echo >>/runs/setup']
  migrate:
    <<: *common
    command: [sh, -c, 'echo >>/runs/migrate']
  broken:
    <<: *common
    command: [sh, -c, 'echo >>/runs/broken; exit 1']
  # Its start outlasts its health check on any machine, because the app starts only once it is unhealthy.
  slow:
    <<: *common
    command: [sh, -c, 'echo >>/runs/slow; exec sleep 36000']
    restart: always
    healthcheck: {test: [CMD, test, -e, /runs/app], interval: 1s, retries: 1}
volumes:
  runs:
