#!/usr/bin/env bash
# Lints and type-checks the Python in examples/.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh

if ! python=$(find_python "$python_version"); then
  echo "Python $python_version with venv is not installed: the examples' Python was not checked"
  exit 0
fi

# The examples' own requirements have the types that mypy checks against.
tools=.cache/lint-python-$python_version
[[ -x $tools/bin/pip ]] || "$python" -m venv "$tools"
"$tools/bin/pip" install -q --disable-pip-version-check ruff==0.17.8 mypy==2.5.0 -r examples/python-events/requirements.txt

"$tools/bin/ruff" check --no-cache --target-version "py${python_version/./}" examples
"$tools/bin/ruff" format --no-cache --target-version "py${python_version/./}" --diff examples
"$tools/bin/mypy" --strict --cache-dir .cache/mypy examples
