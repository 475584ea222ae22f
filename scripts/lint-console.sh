#!/usr/bin/env bash
# Lints and type-checks the JavaScript and CSS of the console and the manual. With --write it also formats them.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../internal/web"

if ! command -v npm >/dev/null; then
  echo "npm is not installed: the console's JavaScript was not checked"
  exit 0
fi
# The editor's packages have its types, and must give the committed bundle.
(cd console/editor && npm ci --ignore-scripts --no-audit --no-fund && node build.js --check)
npm exec --yes --package @biomejs/biome@2.6.11 -- biome check --error-on-warnings "$@"
npm exec --yes --package typescript@7.1.2 -- tsc --checkJs --project .
