# Variables, files and names.
services:
  app:
    image: busybox:local
    command: [sh, -c, 'touch /dev/shm/ready; exec sleep 36000']
    restart: always
    stop_grace_period: 0s
    environment:
      VERSION: ${VERSION}
      APP_BRACES: '{{ x }} {{.Task.Slot}}'
      APP_DOLLAR: $$HOME
      APP_EMPTY: ""
    env_file: app.env
    secrets: [password, empty]
    configs:
      - {source: script, target: /etc/app/script}
      - {source: empty, target: /etc/app/empty}
    tmpfs: ["/scratch:exec,uid=33,mode=750", /plain]
    links: ["peer:linked"]
    depends_on:
      peer: {condition: service_healthy}
  peer:
    image: busybox:local
    command: [sh, -c, 'echo peer >/tmp/index.html; exec httpd -f -h /tmp']
    restart: always
    stop_grace_period: 0s
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1"], interval: 1s, start_period: 1m, start_interval: 500ms}
    networks:
      default: {aliases: [alias]}
secrets:
  password: {file: ./password}
  empty: {file: ./empty}
configs:
  script: {file: ./script}
  empty: {file: ./empty}
