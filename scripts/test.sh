#!/usr/bin/env bash
# test.sh PART... runs parts of the tests, one after another. quick and rest together run every test once, but test/deployed.
#   quick        internal/ and test/layout with -short, except for the packages of system
#   rest         these parts, whose names `list` prints:
#     system     with -short, the slow packages: the remote tier, the storage worker, the commands and test/production
#     skipped    what the last runs of quick and system skipped
#     SUITE      a directory in test/, such as faults
#   main-job     on real servers: from a producer to a query, a small Redis, a crashed primary, a backup and the releases' data
#   apps         the applications in examples/ that need nothing beyond `make deps`
#   race         the concurrent packages with the race detector
#   race-model   test/model with the race detector
#   newer-redis  what Debian's Redis cannot show
#   compile      no test, but what they would compile: themselves, the race build, the S3 server and the releases
# If KORVET_TEST_TIMES names a file, no result comes from Go's cache, and each package appends its times to the file.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# In each list the slowest packages come first.
quick=(./internal/{storage/{partition,redisstream},app,redis/...} ./{cmd,internal}/... ./test/layout)
system=(
  ./test/production ./internal/{iceberg/tables/...,cli,storage/live,migrate/...,objstore,tiermove}
  ./internal/{storage/{worker/...,remote,segmentevents,tornwrite},recovery,erasure,health/inspect,iceberg/extcatalog}
  ./internal/{admin/{doctor,erase},backend,datadir}
)
concurrent=(
  ./internal/storage/{partition,redisstream,worker,remote,pressure,batchcache,dictionary,l0}
  ./internal/{util/{buffer,netio},kafka/...,coordinator/{groupcoord,txncoord},metadata,redis/{redisconn,redisio,mailbox},security/...,web/console}
)
# These tags leave out the largest dependencies, which only system and the suites need. That halves the time to link a
# test, and spares the race detector its own build of them.
lean='-tags=disable_grpc_modules,noclouds,nocatalogs'
race=(-race "$lean")

# The go commands of this script share the build cache of the Makefile's.
GOFLAGS=$(make -s --no-print-directory goflags)
export GOFLAGS

# Released buffers are overwritten, so that a later use fails a test.
export KORVET_TEST_POISON_BUFFERS=1

# go_test gives the compiler and the linker a lower priority than the tests, which have timeouts. `make lint` runs vet.
go_test() {
  local timed=()
  if [[ -n ${KORVET_TEST_TIMES:-} ]]; then timed=(-count 1 -exec "'$PWD/scripts/time-package.sh'"); fi
  go test -vet=off -timeout 60m -toolexec 'env GOGC=400 nice -n 5' ${timed[@]+"${timed[@]}"} "$@"
}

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

# run_short NAME ARGUMENT... runs tests with -short, and keeps their whole output in .cache/NAME.log. Most of them wait
# for servers, so more packages run at once than two cores suggest. -s saves the linker the symbol table.
run_short() {
  local log=.cache/$1.log status=0
  shift
  mkdir -p .cache
  rm -f "$log"
  go_test -p 4 -short -v -ldflags=-s "$@" | tee "$log.partial" | summarize || status=$?
  mv "$log.partial" "$log"
  return "$status"
}

quick_packages() { go list "${quick[@]}" | grep -vxF "$(go list "${system[@]}")"; }

run_quick() {
  local packages
  packages=$(quick_packages)
  # shellcheck disable=SC2086 # import paths have no spaces
  run_short quick "$lean" $packages
}

run_system() { run_short system "${system[@]}"; }

# run_skipped runs the tests that the last runs of quick and system skipped, in whole or in part.
run_skipped() {
  local logs=(.cache/{system,quick}.log) names packages status=0
  [[ -f .cache/quick.log ]] || run_quick || status=$?
  [[ -f .cache/system.log ]] || run_system || status=$?
  names=$(sed -nE 's/^ *--- SKIP: (Test[^ /]+).*/\1/p' "${logs[@]}" | sort -u | paste -sd '|' -)
  packages=$(awk '/^ *--- SKIP: Test/ { skipped = 1 } /^(ok +|FAIL)\t/ { if (skipped) print $2; skipped = 0 }' "${logs[@]}")
  # shellcheck disable=SC2086 # import paths have no spaces
  go_test -p 1 -parallel 4 -run "^($names)\$" $packages || status=$?
  return "$status"
}

# list_rest prints the parts that complete a quick run. It finds the suites in the tree, so that a new one is not left out.
list_rest() {
  echo system
  echo skipped
  find test -name '*_test.go' | grep -vE '^test/(production|layout|deployed)/[^/]+$' | cut -d / -f 2 | sort -u
}

# compile fills the caches, so that no test competes with a compiler. go list -export compiles tests without linking them.
compile() {
  GOGC=400 go list -export -test ./... github.com/twmb/franz-go/pkg/{kgo,kadm} >/dev/null
  quick_packages | GOGC=400 xargs go list -export -test "$lean" >/dev/null
  GOGC=400 go list -export -test "${race[@]}" "${concurrent[@]}" ./test/model >/dev/null
  go run ./test/harness/cmd/prepare
}

run_main_job() {
  go_test -run '^TestMainJob$' ./test/readers
  go_test "$lean" -run 'Guard|Exact|AfterManyRows' ./internal/query/engine
  go_test -run '^TestMoreThanRedisHoldsPassesThroughBothTiers$' ./test/production
  go_test -run '^TestWritesGoOnWhenThePrimaryCrashes$' ./test/replicated
  go_test -run '^TestABackupUnderTrafficIsRestoredAtAnotherPath$' ./test/backup
  go_test -run '^TestFormat.*OpensWhole$' ./test/upgrade
}

# Debian's Redis has no WAITAOF. volatile-lru is the eviction policy of the large hosted services.
run_newer_redis() {
  local oldest older newer newest valkey server status=0
  oldest=$(scripts/redis-versions.sh install 6.2)
  older=$(scripts/redis-versions.sh install 7.0)
  newer=$(scripts/redis-versions.sh install 7.4)
  newest=$(scripts/redis-versions.sh install 8.8)
  valkey=$(scripts/redis-versions.sh install valkey-9.1)
  for server in "$oldest" "$older" "$newer" "$newest" "$valkey"; do
    KORVET_TEST_REDIS_SERVER=$server go_test ./internal/storage/tornwrite || status=$?
  done
  KORVET_TEST_REDIS_SERVER=$newer go_test -run WaitAOF ./test/production ./test/replicated || status=$?
  KORVET_TEST_REDIS_SERVER=$newest KORVET_TEST_REDIS_POLICY=volatile-lru \
    go_test -run '^(TestMainJob|TestNoKeyCanBeEvicted|TestWritesGoOnWhenThePrimaryCrashes)$' \
    ./test/readers ./test/production ./test/replicated || status=$?
  KORVET_TEST_REDIS_UPGRADES="$older:$newest $older:$valkey" \
    go_test -parallel 1 -run '^TestRedisUpgrade' ./test/replicated || status=$?
  KORVET_TEST_REDIS_UPGRADES="$oldest:$newer $valkey:$newest $newest:$valkey" \
    go_test -run '^TestRedisUpgradeCannotBeUndone' ./test/replicated || status=$?
  KORVET_TEST_REDIS_UPGRADES="$oldest:$newer $older:$newest $older:$valkey" \
    go_test -run '^TestABackupNeedsARedis' ./test/backup || status=$?
  return "$status"
}

usage() {
  sed -n '2,/^[^#]/s/^# //p' scripts/test.sh >&2
  exit 2
}

(($#)) || usage
for part in "$@"; do
  case $part in
    quick) run_quick ;;
    system) run_system ;;
    rest) list_rest | xargs -n 1 scripts/test.sh ;;
    list) list_rest ;;
    skipped) run_skipped ;;
    main-job) run_main_job ;;
    apps) go_test -skip Debezium ./test/examples ;;
    race) go_test -p 2 -short "${race[@]}" "${concurrent[@]}" ;;
    race-model) go_test -short "${race[@]}" ./test/model ;;
    newer-redis) run_newer_redis ;;
    compile) compile ;;
    faults | replicated) go_test -p 1 -parallel 1 "./test/$part/..." ;; # each of these tests needs the machine to itself
    *)
      [[ -n $part && -d test/$part ]] || usage
      go_test -p 1 "./test/$part/..."
      ;;
  esac
done
