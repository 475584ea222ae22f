#!/usr/bin/env bash
# install.sh installs the OpenID Connect provider beside it, unless it is there already, and prints its folder.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${KORVET_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/korvet-test}
dir=$cache/provider-$(cat "$here"/{package-lock.json,provider.js} | sha256sum | cut -c1-12)
# shellcheck source=scripts/packages.sh
source "$here/../../../scripts/packages.sh"

mkdir -p "$cache"
exec 9>"$cache/provider-install.lock"
if command -v flock >/dev/null; then flock 9; fi # of two test runs at once, the second waits for the first
if [[ ! -f $dir/complete ]]; then
  need npm npm
  rm -rf "$dir"
  mkdir "$dir"
  cp "$here"/{package.json,package-lock.json,provider.js} "$dir"
  npm ci --prefix "$dir" --ignore-scripts --no-audit --no-fund >&2
  touch "$dir/complete"
fi
echo "$dir"
