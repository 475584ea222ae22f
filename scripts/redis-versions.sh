#!/usr/bin/env bash
# The Redis servers that the storage tests run on. 7.0 is the system's package; the others are conda-forge's
# builds, and need micromamba.
#   redis-versions.sh list               the versions it knows
#   redis-versions.sh install VERSION    install it, if it is missing, and print the path of its redis-server
# Installed under KORVET_REDIS_HOME (default ~/.cache/korvet/redis).
set -euo pipefail
# shellcheck source=scripts/packages.sh
source "$(dirname "${BASH_SOURCE[0]}")/packages.sh"
home=${KORVET_REDIS_HOME:-${XDG_CACHE_HOME:-$HOME/.cache}/korvet/redis}

from_conda_forge() { # from_conda_forge PROGRAM VERSION: sets server; the package has the program's name
  local prefix=$home/$1-$2
  server=$prefix/bin/$1
  install_from_conda_forge "$prefix" "$1=$2"
}

install() { # prints the path
  local server
  case $1 in
    7.0) # Debian 12's; where the system has another one, that is what is tested
      need redis-server redis-server
      server=$(command -v redis-server) ;;
    6.2 | 7.4 | 8.[0-9]*) from_conda_forge redis-server "$1" ;;
    valkey-9.1) from_conda_forge valkey-server 9.1 ;;
    *) echo "unknown version $1" >&2; exit 2 ;;
  esac
  "$server" --version >&2
  echo "$server"
}

case ${1:-} in
  list) printf '%s\n' 6.2 7.0 7.4 8.8 valkey-9.1 ;;
  install) install "$2" ;;
  *) sed -n '2,6p' "$0" >&2; exit 2 ;;
esac
