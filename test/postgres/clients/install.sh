#!/usr/bin/env bash
# install.sh python|tools|superset|dbt|node|java|psql|rails: brings some of PostgreSQL's clients, in the versions pinned beside
# it, and prints their folder. Nothing is done when they are there already. psql and rails are the system's, and have no folder.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${KORVET_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/korvet-test}
# shellcheck source=scripts/packages.sh
source "$here/../../../scripts/packages.sh"

install_python() {
  make_venv "$dir" "$python_version"
  "$dir/bin/pip" install -q --disable-pip-version-check --no-deps -r "$pins"
}

install_node() {
  need node nodejs
  need npm npm
  cp "$here"/node/package{,-lock}.json "$dir"
  npm ci --prefix "$dir" --ignore-scripts --no-fund --no-audit
}

install_java() {
  need javac default-jdk-headless
  need mvn maven
  mvn -q -B -f "$pins" dependency:copy-dependencies -DoutputDirectory="$dir" -Dbuild.dir="$dir/target"
}

# need_gem LIBRARY PACKAGE
need_gem() {
  ruby -r "$1" -e '' 2>/dev/null || install_package "$2" "Ruby's $1"
}

mkdir -p "$cache"
exec 9>"$cache/postgres-clients-install.lock"
if command -v flock >/dev/null; then flock 9; fi # two test runs at once: the second waits for the first

case ${1:-} in
  python) pins=$here/python/requirements.txt install=install_python ;;
  tools) pins=$here/python/tools.txt install=install_python ;;
  superset) pins=$here/python/superset.txt install=install_python python_version=3.11 ;; # for its NumPy 1 and pandas 2.1
  dbt) pins=$here/python/dbt.txt install=install_python python_version=3.11 ;;
  node) pins=$here/node/package-lock.json install=install_node ;;
  java) pins=$here/java/pom.xml install=install_java ;;
  psql) need psql postgresql-client; exit ;;
  rails) need_gem active_record ruby-activerecord; need_gem pg ruby-pg; exit ;;
  *) echo "usage: install.sh python|tools|superset|dbt|node|java|psql|rails" >&2; exit 2 ;;
esac

dir=$cache/postgres-$1-$(cat "$pins" <(echo "python $python_version") | sha256sum | cut -c1-12)
if [[ ! -f $dir/complete ]]; then
  rm -rf "$dir"
  mkdir -p "$dir"
  "$install" >&2
  touch "$dir/complete"
fi
echo "$dir"
