FROM debian:13-slim
ARG PACKAGES="postgresql-17 patroni python3-etcd python3-psycopg2 etcd-server etcd-client curl"
# The user ID is fixed, because the files in the volumes outlive the image.
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $PACKAGES \
 && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/* \
 && usermod --uid 5432 postgres \
 && install -d -o postgres -m 700 /data
COPY scripts/ /usr/local/bin/
ENV PATH=/usr/lib/postgresql/17/bin:/usr/local/bin:/usr/bin LANG=C.UTF-8 PGHOST=/tmp \
    PATRONICTL_CONFIG_FILE=/patroni.yaml
USER postgres
