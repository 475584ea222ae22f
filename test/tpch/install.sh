#!/usr/bin/env bash
# install.sh [tpch|tpcds]: brings DuckDB's extensions of these names, in the versions pinned beside it, and prints the path
# of one's file. Nothing is done when they are there already. They have a folder of their own, so that the DuckDB of the
# other suites lacks them.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${KORVET_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/korvet-test}
dir=$cache/tpch-$(sha256sum <"$here/requirements.txt" | cut -c1-12)
readers=$("$here/../readers/install.sh" engines)

exec 9>"$cache/tpch-install.lock"
if command -v flock >/dev/null; then flock 9; fi # two test runs at once: the second waits for the first
if [[ ! -f $dir/complete ]]; then
  rm -rf "$dir"
  "$readers/python/bin/pip" install -q --disable-pip-version-check --no-deps --target "$dir" -r "$here/requirements.txt" >&2
  touch "$dir/complete"
fi
name=${1:-tpch}
echo "$dir/duckdb_extension_$name"/extensions/*/"$name.duckdb_extension"
