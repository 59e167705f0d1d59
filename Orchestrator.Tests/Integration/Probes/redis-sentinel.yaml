# Sentinel and the clients run on the manager, so that the test can cut the host of any member.
services:
  redis:
    image: lab/redis:8
    hostname: "redis-{{.Task.Slot}}"
    stop_grace_period: 30s
    command:
      - bash
      - -c
      - |
        until master=$$(redis-cli -h sentinel -p 26379 sentinel get-master-addr-by-name m | grep -F .); do
          [ "$$HOSTNAME" = redis-1 ] && break
          sleep 0.5
        done
        exec redis-server --protected-mode no --repl-diskless-sync-delay 0 $${master:+--replicaof $$master 6379}
    deploy:
      replicas: 3
      placement:
        constraints: [node.role == worker]
      labels:
        swarmnet.reschedule: never
        swarmnet.primary.cmd: redis-cli role | grep -qx master
        swarmnet.ready.cmd: >-
          redis-cli role | grep -qx master || { redis-cli role | grep -qx connected
          && redis-cli -h sentinel -p 26379 sentinel replicas m
          | grep -qx "$$(redis-cli info server | sed -n 's/^run_id:\([0-9a-f]*\).*/\1/p')"; }
        swarmnet.pre-stop: >-
          redis-cli role | grep -qx master || exit 0;
          until redis-cli -h sentinel -p 26379 sentinel failover m | grep -qx OK; do sleep 1; done;
          while redis-cli -h sentinel -p 26379 sentinel master m | grep -q failover_in_progress; do sleep 0.2; done
  sentinel:
    image: lab/redis:8
    command:
      - bash
      - -c
      - |
        until redis-cli -h primary.redis ping; do sleep 0.5; done
        read -r master _ < <(getent ahostsv4 redis-1)
        printf 'sentinel %s\n' "monitor m $$master 6379 1" 'down-after-milliseconds m 5000' \
          'failover-timeout m 10000' >/sentinel.conf
        exec redis-sentinel /sentinel.conf
    deploy:
      placement:
        constraints: [node.role == manager]
