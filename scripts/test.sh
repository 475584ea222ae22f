#!/usr/bin/env bash
# test.sh [FLAG...] PART... runs parts of the tests side by side. test/runner/plan.go has their lists.
#   system          with -short, the slow packages: the remote tier, the storage worker, the commands and test/production
#   race            the concurrent packages with the race detector
#   core            what every change must pass of the suites
#   SUITE           a directory in test/, such as faults
#   PACKAGE:REGEXP  single tests, such as test/faults:Soak
#   all-suites      every suite but production and deployed
#   skipped         what the last runs of quick and system skipped
#   race-broker     the race detector on a whole broker, on the packages that wire it, and on test/model
#   newer-redis     what Debian's Redis cannot show
#   -count N        repeats them all
#   -cores N        puts them under load, with more cores than the machine has
#   -offline        gives each test a network namespace without a way out; needs root, and scripts/test-deps.sh full
# test.sh quick runs internal/ and test/layout with -short, except for the packages of system.
# test.sh compile PART... runs no test, but builds what quick and the parts need, with the S3 server and the releases.
# quick, system, skipped and all-suites together run every test once, but test/deployed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

if (($# == 0)); then
  sed -n '2,/^[^#]/s/^# //p' scripts/test.sh >&2
  exit 2
fi

# The go commands of this script share the build cache of the Makefile's.
GOFLAGS=$(make -s --no-print-directory goflags)
export GOFLAGS

# Released buffers are overwritten, so that a later use fails a test.
export KORVET_TEST_POISON_BUFFERS=1

runner=$PWD/.cache/bin/runner
go build -buildvcs=false -o "$runner" ./test/runner

# These tags leave out the largest dependencies, which halves the time to link a test.
lean=-tags=disable_grpc_modules,noclouds,nocatalogs

# summarize reduces the output of go test -v to one line for each package that passed. Of a package that failed, it
# leaves out what its passing tests logged.
summarize() {
  awk 'function reset() { held = 0; split("", passed); test = ""; fflush() }
    function show() { for (i = 1; i <= held; i++) if (!(owner[i] in passed)) print line[i] }
    /^(ok|\?) +\t/ { if (/^ok/) print; reset(); next }
    /^=== / { test = $3; next }
    /^ *--- (PASS|SKIP)/ { passed[$3]; test = ""; next }
    { line[++held] = $0; owner[held] = (/^    / && !/^ *--- /) ? test : "" }
    /^FAIL\t/ { show(); reset() }
    END { show() }'
}

# quick_packages prints the slowest packages first.
quick_packages() {
  go list ./internal/{storage/{partition,redisstream},app,redis/...} ./{cmd,internal}/... ./test/layout |
    grep -vxF "$("$runner" packages system)"
}

# run_quick uses go test, which repeats only the tests that a change affects, and keeps the whole output for skipped.
# Most tests wait for servers, so more packages run at once than two cores suggest. The compiler and the linker get a lower
# priority than the tests, which have timeouts. -s saves the linker the symbol table, and `make lint` runs vet.
run_quick() {
  local log=.cache/quick.log packages uncached=() status=0
  packages=$(quick_packages)
  if [[ -n ${KORVET_TEST_RESULTS:-} ]]; then uncached=(-count 1); fi

  rm -f "$log"
  # shellcheck disable=SC2086 # import paths have no spaces
  KORVET_TEST_ROOT=$PWD go test "$lean" -p 4 -short -v -vet=off -ldflags=-s -timeout 30m ${uncached[@]+"${uncached[@]}"} \
    -toolexec 'env GOGC=400 nice -n 5' -exec "'$runner' exec" $packages | tee "$log.partial" | summarize || status=$?
  mv "$log.partial" "$log"
  return "$status"
}

# compile fills the caches, so that no test competes with a compiler. go list -export compiles tests without linking them.
compile() {
  quick_packages | GOGC=400 xargs go list -export -test "$lean" >/dev/null
  "$runner" compile "$@"
  go run ./test/harness/cmd/prepare
}

case $1 in
  quick) run_quick ;;
  compile) compile "${@:2}" ;;
  *) exec "$runner" "$@" ;;
esac
