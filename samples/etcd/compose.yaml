services:
  etcd:
    image: quay.io/coreos/etcd:v3.5.16
    hostname: "etcd-{{.Task.Slot}}"
    environment:
      ETCD_NAME: "etcd-{{.Task.Slot}}"
      ETCD_DATA_DIR: /data/etcd
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
      ETCD_ADVERTISE_CLIENT_URLS: "http://etcd-{{.Task.Slot}}:2379"
      ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://etcd-{{.Task.Slot}}:2380"
      ETCD_INITIAL_CLUSTER: etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380
      ETCD_INITIAL_CLUSTER_STATE: ${ETCD_STATE:-new}
    volumes:
      - data:/data
    healthcheck:
      test: [CMD, etcdctl, endpoint, health]
      interval: 5s
      retries: 12
      start_period: 2m
    deploy:
      replicas: 3
      placement:
        max_replicas_per_node: 1
      labels:
        # The health check needs a quorum, so members must resolve each other before they are healthy.
        swarmnet.publish-not-ready: "true"
        swarmnet.max-unavailable: "1"

volumes:
  data:
    name: "etcd-data-{{.Task.Slot}}"
