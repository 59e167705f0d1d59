# Every manager reports the cluster state, but a partitioned manager reports stale values. The rules therefore use the
# worst value of all managers.
groups:
  - name: swarmnet
    rules:
      - alert: SwarmNodeLost
        # No delay is needed: the managers have already waited for --down-after.
        expr: min by (node, node_id) (swarmnet_node_ready) == 0
        labels:
          severity: critical
        annotations:
          summary: "The managers receive no heartbeats from node {{ $labels.node }}"
          action: "Check the host and its daemon, and run swarmnet node ls"

      - alert: SwarmNoLeader
        expr: sum(swarm_manager_leader) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The cluster has no leader: tasks keep running, but cannot be replaced or changed"
          action: "Restore the quorum. Run swarmnet doctor on each manager to see which managers it can reach"

      - alert: SwarmNoManagerToSpare
        expr: min(swarmnet_managers_spare) < 1 and count(swarm_node_manager == 1) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "One more manager failure will cause a loss of quorum"
          action: "swarmnet node ls shows the managers that are not reachable"

      - alert: SwarmServiceShort
        expr: max by (service) (swarmnet_service_wanted_tasks) > max by (service) (swarmnet_service_running_tasks)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Service {{ $labels.service }} has fewer running tasks than it should"
          action: "swarmnet service ps {{ $labels.service }}; swarmnet explain service {{ $labels.service }}"

      - alert: SwarmCrashLoop
        expr: max by (service) (swarmnet_service_failures) >= 3
        labels:
          severity: warning
        annotations:
          summary: "Tasks of {{ $labels.service }} have failed {{ $value }} times in a row"
          action: "swarmnet service logs {{ $labels.service }}"

      - alert: SwarmUpdatePaused
        expr: max by (service) (swarmnet_service_update{state=~"paused|rollback_paused"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The update of {{ $labels.service }} is paused"
          action: "swarmnet service inspect --pretty {{ $labels.service }} shows the reason"

      - alert: SwarmHttpErrors
        # Every node reports its own requests, so these are summed.
        expr: |
          sum by (namespace, service) (rate(swarmnet_http_requests_total{status="5xx"}[5m]))
            / sum by (namespace, service) (rate(swarmnet_http_requests_total[5m])) > 0.05
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.service }} fail"
          action: "swarmnet route logs {{ $labels.service }} --status 5xx"

      - alert: SwarmTaskEjected
        expr: max by (namespace, service) (swarmnet_http_ejected_tasks) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The circuit breaker has ejected tasks of {{ $labels.service }}"
          action: "swarmnet service logs {{ $labels.service }}"

      - alert: SwarmTasksWait
        expr: max(swarmnet_unplaced_tasks) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} tasks cannot be placed on any node"
          action: "swarmnet service ps shows the reason for each task"

      - alert: SwarmSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(swarmnet_raft_flush_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The disk of manager {{ $labels.instance }} is slow and delays cluster changes"
          action: "Move the data directory to a dedicated disk"

      - alert: SwarmDaemonSilent
        expr: up{job="swarmnet"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not respond to Prometheus"
          action: "Check the daemon on that host: systemctl status swarmnet"
