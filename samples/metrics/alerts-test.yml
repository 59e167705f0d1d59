# promtool test rules alerts-test.yml
rule_files:
  - alerts.yml

evaluation_interval: 15s

tests:
  - name: a node is down, and one manager has stale state
    interval: 15s
    input_series:
      - series: 'swarmnet_node_ready{instance="host1:9323", node="host3", node_id="abc", role="worker"}'
        values: 1 1 0 0 0 1
      - series: 'swarmnet_node_ready{instance="host2:9323", node="host3", node_id="abc", role="worker"}'
        values: 1 1 1 1 1 1
    alert_rule_test:
      - eval_time: 15s
        alertname: SwarmNodeLost
      - eval_time: 30s
        alertname: SwarmNodeLost
        exp_alerts:
          - exp_labels: { severity: critical, node: host3, node_id: abc }
            exp_annotations:
              summary: "The managers receive no heartbeats from node host3"
              action: "Check the host and its daemon, and run swarmnet node ls"
      - eval_time: 75s
        alertname: SwarmNodeLost

  - name: a short election does not alert, but a longer leaderless period does
    interval: 15s
    input_series:
      - series: 'swarm_manager_leader{instance="host1:9323"}'
        values: 1 0 0 1 0 0 0 0
      - series: 'swarm_manager_leader{instance="host2:9323"}'
        values: 0 0 1 0 0 0 0 0
    alert_rule_test:
      - eval_time: 30s
        alertname: SwarmNoLeader
      - eval_time: 105s
        alertname: SwarmNoLeader
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "The cluster has no leader: tasks keep running, but cannot be replaced or changed"
              action: "Restore the quorum. Run swarmnet doctor on each manager to see which managers it can reach"

  - name: a service is missing a task for five minutes
    interval: 1m
    input_series:
      - series: 'swarmnet_service_wanted_tasks{instance="host1:9323", service="web"}'
        values: 3x10
      - series: 'swarmnet_service_running_tasks{instance="host1:9323", service="web"}'
        values: 3 2x9
      - series: 'swarmnet_service_wanted_tasks{instance="host1:9323", service="db"}'
        values: 1x10
      - series: 'swarmnet_service_running_tasks{instance="host1:9323", service="db"}'
        values: 1x10
    alert_rule_test:
      - eval_time: 5m
        alertname: SwarmServiceShort
      - eval_time: 7m
        alertname: SwarmServiceShort
        exp_alerts:
          - exp_labels: { severity: warning, service: web }
            exp_annotations:
              summary: "Service web has fewer running tasks than it should"
              action: "swarmnet service ps web; swarmnet explain service web"

  - name: a single-manager cluster does not alert about spare managers
    interval: 1m
    input_series:
      - series: 'swarmnet_managers_spare{instance="host1:9323"}'
        values: 0x10
      - series: 'swarm_node_manager{instance="host1:9323"}'
        values: 1x10
      - series: 'swarm_node_manager{instance="host2:9323"}'
        values: 0x10
    alert_rule_test:
      - eval_time: 10m
        alertname: SwarmNoManagerToSpare

  - name: a tenth of the requests fail, and a task stays ejected
    interval: 1m
    input_series:
      - series: 'swarmnet_http_requests_total{node="host1", service="web", caller="gateway", status="2xx"}'
        values: 0+90x15
      - series: 'swarmnet_http_requests_total{node="host2", service="web", caller="gateway", status="5xx"}'
        values: 0+10x15
      - series: 'swarmnet_http_ejected_tasks{node="host2", service="web"}'
        values: 1x15
    alert_rule_test:
      - eval_time: 3m
        alertname: SwarmHttpErrors
      - eval_time: 12m
        alertname: SwarmHttpErrors
        exp_alerts:
          - exp_labels: { severity: warning, service: web }
            exp_annotations:
              summary: "10% of the requests to web fail"
              action: "swarmnet route logs web --status 5xx"
      - eval_time: 12m
        alertname: SwarmTaskEjected
        exp_alerts:
          - exp_labels: { severity: warning, service: web }
            exp_annotations:
              summary: "The circuit breaker has ejected tasks of web"
              action: "swarmnet service logs web"
