#!/usr/bin/env bash
# check-disk.sh GB fails unless each folder that builds and tests write to has that much free space.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
needed=${1:?usage: check-disk.sh GB}
test_cache=${KORVET_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/korvet-test}

status=0
for folder in "$PWD" "${TMPDIR:-/tmp}" "$(go env GOCACHE)" "$test_cache"; do
  mkdir -p "$folder"
  free=$(df -Pk "$folder" | awk 'NR == 2 { print int($4 * 1024 / 1e9) }')
  if ((free < needed)); then
    echo "$folder has $free GB free, and the tests need $needed GB" >&2
    status=1
  fi
done
exit "$status"
