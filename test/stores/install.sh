#!/usr/bin/env bash
# install.sh garage|seaweedfs|minio|azurite|adlfs|hadoop|hive installs a store, a catalog or a client, unless it is
# there already, and prints the folder of its programs. They are kept in
# ${KORVET_TEST_CACHE:-${XDG_CACHE_HOME:-~/.cache}/korvet-test}/stores.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${KORVET_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/korvet-test}/stores
# shellcheck source=scripts/packages.sh
source "$here/../../scripts/packages.sh"

from_conda_forge() { # from_conda_forge PACKAGE VERSION
  install_from_conda_forge "$cache/$1-$2" "$1=$2"
  echo "$cache/$1-$2/bin"
}

from_npm() { # from_npm PACKAGE VERSION
  local prefix=$cache/$1-$2
  if [[ ! -f $prefix/complete ]]; then
    need npm npm
    rm -rf "$prefix"
    npm install --prefix "$prefix" --ignore-scripts --no-audit --no-fund "$1@$2" >&2
    touch "$prefix/complete"
  fi
  echo "$prefix/node_modules/.bin"
}

from_pypi() { # from_pypi PACKAGE VERSION: prints a folder for PYTHONPATH, to use with the engines of test/readers
  local prefix=$cache/$1-$2 engines
  if [[ ! -f $prefix/complete ]]; then
    engines=$("$here/../readers/install.sh" engines)
    rm -rf "$prefix"
    "$engines/python/bin/pip" install -q --disable-pip-version-check --target "$prefix" "$1==$2" >&2
    touch "$prefix/complete"
  fi
  echo "$prefix"
}

from_maven() { # from_maven FOLDER: prints a folder with the dependencies of FOLDER/pom.xml, whose archives are unpacked
  local prefix
  prefix=$cache/$1-$(sha256sum <"$here/$1/pom.xml" | cut -c1-12)
  need javac default-jdk-headless
  if [[ ! -f $prefix/complete ]]; then
    need mvn maven
    mvn -q -B -f "$here/$1/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$prefix" \
      -Dbuild.dir="$prefix/target" >&2
    find "$prefix" -maxdepth 1 -name '*.tar.gz' -print0 | xargs -0 -I{} tar -xzf {} -C "$prefix" --strip-components=1
    touch "$prefix/complete"
  fi
  echo "$prefix"
}

mkdir -p "$cache"
exec 9>"$cache/install.lock"
flock 9 # of two test runs at once, the second waits for the first

case ${1:-} in
  garage) from_conda_forge garage 2.2.0 ;;
  seaweedfs) from_conda_forge seaweedfs 4.18 ;;
  minio) from_conda_forge minio-server 2025.01.20.14.49.07 ;;
  azurite) from_npm azurite 3.35.0 ;; # this version runs on Node.js 20
  adlfs) from_pypi adlfs 2026.8.0 ;; # PyIceberg reads from Azure with it
  hadoop | hive) from_maven "$1" ;;
  *) echo 'usage: install.sh garage|seaweedfs|minio|azurite|adlfs|hadoop|hive' >&2; exit 2 ;;
esac
