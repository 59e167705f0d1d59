# Each start appends a line to every volume.
services:
  app:
    image: with-volume:local
    pull_policy: never
    command:
      - sh
      - -ec
      - |
        for folder in /named /anonymous /image; do echo $$VERSION >>$$folder/starts; done
        hostname >>/named/hosts-$$VERSION
        touch /dev/shm/ready
        exec sleep 36000
    restart: unless-stopped
    stop_grace_period: 0s
    environment: {VERSION: "${VERSION}"}
    volumes: ["named:/named", /anonymous]
    volumes_from: [seed]
    deploy: {replicas: 2}
  seed:
    image: busybox:local
    command: [sh, -c, 'echo seed >>/seed/starts']
    volumes: [/seed]
volumes:
  named:
