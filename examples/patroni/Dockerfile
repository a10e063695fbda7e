# One image for all three services, made only of Debian's packages.
FROM docker.io/library/debian:trixie-slim
ARG PACKAGES="etcd-client etcd-server haproxy patroni postgresql-17 python3-etcd"

# The user has a fixed ID, so that every later build can read your volumes and backups.
RUN groupadd --system --gid 999 postgres \
 && useradd --system --uid 999 --gid 999 --home-dir /var/lib/postgresql postgres \
 && install -d -o postgres -g postgres /var/lib/postgresql \
 && mkdir /etc/postgresql-common \
 && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf \
 && apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends $PACKAGES \
 && rm -rf /var/lib/apt/lists/*

ENV PATH=/usr/local/bin:/usr/lib/postgresql/17/bin:/usr/sbin:/usr/bin
ENV LANG=C.UTF-8
USER postgres
