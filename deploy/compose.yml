# For trying korvet: no authentication, and ports open on this machine only.
# Clients on the host use localhost:9092, and other containers korvet:19092.
# SQL: psql postgresql://localhost:5433/korvet
name: korvet
services:
  korvet:
    build: {context: .., dockerfile: deploy/Dockerfile}
    depends_on: [redis, s3]
    restart: unless-stopped
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8080:8080", "127.0.0.1:5433:5433"]
    environment:
      KORVET_BROKER_ADVERTISED_HOST: localhost
      KORVET_BROKER_LISTENERS_0_NAME: containers
      KORVET_BROKER_LISTENERS_0_PORT: "19092"
      KORVET_BROKER_LISTENERS_0_ADVERTISED_HOST: korvet
      KORVET_POSTGRES_PORT: "5433"
      KORVET_ALLOW_ANONYMOUS: "true" # add logins before you publish a port beyond 127.0.0.1
      KORVET_SQL_ENABLED: "true" # also on Linux before 6.7, which cannot fully confine a query; remove it if you open the port
      KORVET_REDIS_URI: redis://redis:6379
      KORVET_STORAGE_REMOTE_PATH: s3://korvet/tables
      KORVET_STORAGE_REMOTE_OVERFLOW: "true" # large topics move to the bucket before Redis is full
      KORVET_STORAGE_REMOTE_S3_ENDPOINT: http://s3:7070
      KORVET_STORAGE_REMOTE_S3_PATH_STYLE_ACCESS: "true"
      KORVET_STORAGE_REMOTE_S3_ACCESS_KEY_ID: korvet
      KORVET_STORAGE_REMOTE_S3_SECRET_ACCESS_KEY: for-local-use-only
      KORVET_STORAGE_REMOTE_CATALOG_VENDED_ENABLED: "true" # query engines on the host cannot resolve "s3"
      KORVET_STORAGE_REMOTE_CATALOG_VENDED_ENDPOINT: http://localhost:7070
  redis:
    image: redis:7.2
    restart: unless-stopped
    # A power failure can leave zeros at the end of Redis's file, which Redis refuses to load. A whole command never ends
    # in a zero, so they are cut off first.
    # A crash can tear the last append in that file, and what is left of it would later displace acknowledged records.
    # Two starts without clients remove it: the first cuts the torn command, and the second the rest of its transaction.
    # redis-check-aof --fix would also discard everything after damage in the middle of the file.
    entrypoint:
      - sh
      - -c
      - |
        manifest=appendonlydir/appendonly.aof.manifest
        if [ -e $$manifest ]; then
          last=appendonlydir/$$(grep ' type i' $$manifest | tail -n 1 | cut -d ' ' -f 2)
          ends_in_zeros() { tail -c $$1 $$last | cmp -s -n $$1 - /dev/zero; }
          if ends_in_zeros 1; then echo "$$last ends in zeros, so its last writes are lost: cutting the zeros off"; fi
          for bytes in 1048576 65536 4096 256 16 1; do
            while ends_in_zeros $$bytes; do truncate -s -$$bytes $$last || exit; done
          done
        fi
        if [ -e $$manifest ] && ! redis-check-aof $$manifest; then
          for start in 1 2; do
            redis-server --appendonly yes --save '' --port 0 --unixsocket repair.sock --replicaof 127.0.0.1 0 &
            while kill -0 $$! && [ "$$(redis-cli -s repair.sock ping)" != PONG ]; do sleep 0.1; done 2>/dev/null
            kill $$!
            wait
          done
        fi
        exec docker-entrypoint.sh "$$@"
      - sh
    command: redis-server --appendonly yes --appendfsync always --aof-load-truncated no --maxmemory 512mb --maxmemory-policy noeviction
    volumes: ["redis:/data"]
  s3:
    image: versity/versitygw:v1.8.0
    restart: unless-stopped
    # versitygw does not sync its files, so a power failure would lose records that have already left Redis. With the
    # attribute S, the file system syncs each write. chattr logs an error on a file system that lacks the attribute.
    entrypoint: [sh, -c, 'chattr -R +S /buckets/korvet; exec versitygw "$$@"', sh]
    command: posix /buckets
    ports: ["127.0.0.1:7070:7070"]
    environment:
      ROOT_ACCESS_KEY: korvet
      ROOT_SECRET_KEY: for-local-use-only
    volumes: ["bucket:/buckets/korvet"] # each directory is a bucket
volumes:
  redis:
  bucket:
