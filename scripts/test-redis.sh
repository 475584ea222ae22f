#!/usr/bin/env bash
# test-redis.sh [VERSION...]: runs the tests that depend on Redis's behaviour on each version (default: all that
# redis-versions.sh knows). KORVET_TEST_REDIS_SERVER tells the tests which server to start, and korvet finds
# its child in PATH.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
packages=(./internal/redis/redisconn/... ./internal/redis/redisio/... ./internal/redis/redisproc/... ./internal/storage/redisstream/... ./internal/storage/partition/... ./internal/metadata/... ./internal/coordinator/... ./internal/storage/worker/... ./internal/app/... ./internal/datadir/... ./test/sim/... ./test/model/... ./test/atrest/... ./test/documents/...)

versions=("$@")
if ((${#versions[@]} == 0)); then mapfile -t versions < <(scripts/redis-versions.sh list); fi

programs=$(mktemp -d)
trap 'rm -r "$programs"' EXIT

failed=()
for version in "${versions[@]}"; do
  echo "== Redis $version"
  server=$(scripts/redis-versions.sh install "$version")
  ln -sf "$server" "$programs/redis-server"
  run=(env "KORVET_TEST_REDIS_SERVER=$server" "PATH=$programs:$PATH" go test -count=1 -timeout 30m)
  "${run[@]}" -p 2 "${packages[@]}" &&
    "${run[@]}" -parallel 4 -run 'WaitAOF|Resharding|ShardFailovers|Sentinel' ./test/production &&
    "${run[@]}" -run PowerFailure ./test/faults || failed+=("$version")
done
if ((${#failed[@]})); then echo "failed on: ${failed[*]}" >&2; exit 1; fi
echo "== passed on: ${versions[*]}"
