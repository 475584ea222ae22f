#!/usr/bin/env bash
# install.sh: brings DuckDB's tpch extension, in the version pinned beside it, and prints the path of its file.
# Nothing is done when it is there already. It has a folder of its own, so that the DuckDB of the other suites lacks it.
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
echo "$dir"/duckdb_extension_tpch/extensions/*/tpch.duckdb_extension
