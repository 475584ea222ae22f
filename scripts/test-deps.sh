#!/usr/bin/env bash
# Installs what the tests use and this machine lacks: redis-server, redis-cli, kcat, Chromium, the clients of other languages, the systems that stand on Kafka
# and the engines that read its tables.
# With the argument "full", it adds what the slow suites would otherwise install while other tests run.
# Where it cannot, it says what to install.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh

need redis-server redis-server
need redis-cli redis-tools
need kcat kcat
need zstd zstd
need chromium chromium
if [[ $OSTYPE == linux* ]]; then
  need ip iproute2
  need mkfs.ext4 e2fsprogs
fi
test/clients/install.sh >/dev/null
for system in kafka spark rsyslog; do test/ecosystem/install.sh "$system" >/dev/null; done
for part in engines cli data serializers; do test/readers/install.sh "$part" >/dev/null; done
scripts/deploy-tools.sh

if [[ ${1:-} == full ]]; then
  GOWORK=off go mod download # test/install needs the modules that no build of korvet fetches, too
  for part in debezium rest spark; do test/readers/install.sh "$part" >/dev/null; done
  for system in flink mirrormaker; do test/ecosystem/install.sh "$system" >/dev/null; done
  for client in psql rails python tools node java superset dbt; do test/postgres/clients/install.sh "$client" >/dev/null; done
  test/tpch/install.sh >/dev/null
  test/console/provider/install.sh >/dev/null
  scripts/kerberos.sh >/dev/null
  scripts/deploy-tools.sh kubernetes
  for store in garage seaweedfs minio azurite adlfs hadoop hive; do test/stores/install.sh "$store" >/dev/null; done
fi
