# Scrape all managers and workers. Each node reports its own tasks, and each manager also reports the cluster state.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: swarmnet
    static_configs:
      - targets:
          - host1:9323
          - host2:9323
          - host3:9323
