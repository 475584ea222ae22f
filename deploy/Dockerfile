# From the repository's root: docker build -f deploy/Dockerfile -t korvet .
FROM golang:1.27-bookworm AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY go.work go.work.sum ./
COPY cmd cmd
COPY docs docs
COPY internal internal
RUN go build -trimpath -tags disable_grpc_modules -ldflags='-s -w' -o /korvet ./cmd/korvet

FROM debian:bookworm-slim
# Redis is for the members of a replicated cluster, and for a broker that is given no Redis.
RUN apt-get update && apt-get install -y --no-install-recommends redis-server tini && rm -r /var/lib/apt/lists/*
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /korvet /usr/bin/korvet
# DuckDB runs SQL. Root installs it below /usr/local, outside the volume. The argument selects a mirror of PyPI.
ARG PIP_INDEX_URL
RUN korvet duckdb install
RUN useradd --uid 10001 --user-group --create-home --home-dir /var/lib/korvet korvet
USER 10001:10001
WORKDIR /var/lib/korvet
# That Redis keeps its data below HOME.
ENV HOME=/var/lib/korvet
# With this, a server answers the health check and listens on all addresses. It then needs logins,
# KORVET_ALLOW_ANONYMOUS=true or --ephemeral.
ENV KORVET_IN_CONTAINER=true
VOLUME /var/lib/korvet
EXPOSE 9092 9093 8080
# The start period leaves Redis time to load its data.
HEALTHCHECK --interval=10s --start-period=10m CMD ["korvet", "healthcheck"]
# tini reaps orphans, such as the fork of a Redis that was killed. With -s, it also does so under "docker run --init".
ENTRYPOINT ["tini", "-s", "--", "korvet"]
CMD ["server"]
