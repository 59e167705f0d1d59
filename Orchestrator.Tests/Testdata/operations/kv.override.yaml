# Extends the etcd sample. With a port in host mode, the client can address each member.
services:
  etcd:
    environment:
      RELEASE: ${RELEASE}
    ports:
      - { target: 2379, published: 2379, mode: host }
    healthcheck:
      interval: 30s
      start_interval: 2s
