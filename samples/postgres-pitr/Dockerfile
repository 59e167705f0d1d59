ARG VERSION=17
FROM postgres:$VERSION
ARG PACKAGES="pgbackrest ca-certificates jq"
RUN apt-get update \
 && apt-get install -y --no-install-recommends $PACKAGES \
 && rm -rf /var/lib/apt/lists/*
COPY ca/ /usr/local/share/ca-certificates/
RUN update-ca-certificates
COPY scripts/ /usr/local/bin/
# Each major version has its own data directory and its own archive, which pgBackRest calls a stanza.
ENV PGDATA=/var/lib/postgresql/$PG_MAJOR/docker PGBACKREST_STANZA=pg$PG_MAJOR
USER postgres
ENTRYPOINT ["start-database"]
CMD ["postgres"]
