#!/usr/bin/env bash
# test.sh quick|rest|race runs a part of the tests. quick and rest together run every test once.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

quick=(./test/production ./internal/... ./test/layout)
concurrent=(
  ./internal/{buffer,kafka/...,coordinator/{groupcoord,txncoord},metadata,redis/{redisconn,redisio,mailbox},security/...,web/console}
  ./internal/storage/{batchcache,partition,redisstream,dictionary,l0,pressure,remote,worker}
  ./test/model
)
# These keep a core busy. They run beside the production tests, which mostly wait, and not beside the JVMs.
busy=(./test/model ./test/sim)
log=.cache/quick.log

# Released buffers are overwritten, so that a later use fails a test.
export KORVET_TEST_POISON_BUFFERS=1

# Most tests wait for servers, so more packages run at once than two cores suggest. `make lint` runs vet.
go_test() { go test -vet=off -timeout 25m -p 4 "$@"; }

# summarize reduces the output of go test -v to one line for each package that passed.
summarize() {
  awk '/^(ok|\?) +\t/ { if (/^ok/) print; held = ""; fflush(); next }
    /^=== |^ *--- (PASS|SKIP)/ { next }
    { held = held $0 "\n" }
    /^FAIL\t/ { printf "%s", held; held = "" }
    END { printf "%s", held }'
}

run_quick() {
  mkdir -p "$(dirname "$log")"
  rm -f "$log"
  go_test -short -v "${quick[@]}" | tee "$log.partial" | summarize
  mv "$log.partial" "$log"
}

# run_rest runs the tests that the last quick run skipped, in whole or in part, and then all other packages.
run_rest() {
  [[ -f $log ]] || run_quick
  local names computing status=0
  go_test -p 1 "${busy[@]}" &
  computing=$!
  names=$(sed -nE 's/^ *--- SKIP: (Test[^ /]+).*/\1/p' "$log" | sort -u | paste -sd '|' -)
  # shellcheck disable=SC2046 # import paths have no spaces
  go_test -run "^($names)\$" $(awk '/^ *--- SKIP: Test/ { skipped = 1 } /^ok +\t/ { if (skipped) print $2; skipped = 0 }' "$log") || status=$?
  wait "$computing" || status=$?
  # shellcheck disable=SC2046
  go_test -p 3 $(go list ./... | grep -vxFf <(go list "${quick[@]}" "${busy[@]}"))
  return "$status"
}

case ${1:-} in
  quick) run_quick ;;
  rest) run_rest ;;
  race) go_test -short -race "${concurrent[@]}" ;;
  *) echo 'usage: test.sh quick|rest|race' >&2; exit 2 ;;
esac
