# shellcheck shell=bash
# Sourced by the other scripts.

# Tests run with a temporary home directory, but package managers need the user's settings and caches.
HOME=${KORVET_TEST_USER_HOME:-$HOME}

# The tests' Python is not the latest, because the pinned DuckDB has no wheels for that.
python_version=$(<"$(dirname "${BASH_SOURCE[0]}")/../.python-version")

# need PROGRAM PACKAGE: the program is in PATH, or apt-get brings it; where that cannot be, says what to install.
need() {
  command -v "$1" >/dev/null || install_package "$2" "$1"
}

# install_package PACKAGE WHAT: apt-get brings the package, which holds what is missing; where that cannot be, says what to install.
install_package() {
  local as_root=()
  if ((EUID != 0)); then as_root=(sudo); fi
  if ! command -v apt-get >/dev/null || ! command -v "${as_root[0]:-true}" >/dev/null; then
    echo "$2 is missing: please install $1" >&2
    exit 1
  fi
  { # stdout may be somebody's input
    "${as_root[@]}" apt-get update -q
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "$1"
  } >&2
}

# install_from_conda_forge PREFIX PACKAGE... installs packages in a folder of their own, unless they are there already.
# The programs know their path, so they are installed in place, and a marker tells a whole install from an interrupted one.
install_from_conda_forge() {
  local prefix=$1
  shift
  if [[ -f $prefix/complete ]]; then return; fi
  if ! command -v micromamba >/dev/null; then
    echo "$1 comes from conda-forge: please install micromamba" >&2
    exit 1
  fi

  rm -rf "$prefix"
  mkdir -p "$(dirname "$prefix")"
  micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "$@" >&2
  touch "$prefix/complete"
}

# find_python VERSION prints the path of a Python of that version, such as 3.14, that can make virtual environments.
# It runs each candidate, because a version manager has a shim in PATH even for a version that is not selected.
find_python() {
  local program
  while read -r program; do
    "$program" -c "import ensurepip, sys; sys.exit(not sys.version.startswith('$1.'))" 2>/dev/null || continue
    echo "$program"
    return
  done < <(type -ap "python$1" python3)
  return 1
}

# make_venv FOLDER [VERSION] makes a virtual environment, by default with the Python of .python-version. If the machine
# lacks that version, it comes from conda-forge.
make_venv() {
  local version=${2:-$python_version} python prefix
  if ! python=$(find_python "$version"); then
    prefix=${KORVET_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/korvet-test}/python-$version
    install_from_conda_forge "$prefix" "python=$version"
    python=$prefix/bin/python3
  fi

  "$python" -m venv "$1"
}
