# Turns the application of compose.yaml into the preview of one pull request (docs/deploy/previews.md).
services:
  web:
    deploy:
      labels:
        swarmnet.domain: pr-${PR:?}.preview.example.com
        swarmnet.autoscale: min=0,max=1
        swarmnet.autoscale.idle: 15m
