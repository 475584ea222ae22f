#!/usr/bin/env bash
# release-notes.sh TAG URL prints the changelog's section for a tag such as v0.7.0, with links into the repository at URL.
# It fails unless the program, the chart and the changelog all have the tag's version.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
usage='usage: release-notes.sh TAG URL'
tag=${1:?$usage}
url=${2:?$usage}
version=${tag#v}

status=0
require_line() {
  if ! grep -qxF "$2" "$1"; then
    echo "$1 does not match the tag $tag: it has no line '$2'" >&2
    status=1
  fi
}
require_line internal/cli/version/version.go "const Release = \"$version\""
require_line deploy/helm/korvet/Chart.yaml "version: $version"
require_line deploy/helm/korvet/Chart.yaml "appVersion: $version"
require_line CHANGELOG.md "## $version"
((status == 0)) || exit "$status"

awk -v heading="## $version" '/^## / { inside = ($0 == heading); next } inside' CHANGELOG.md |
  sed -E "s#\]\(([^):]+)\)#]($url/blob/$tag/\1)#g"
