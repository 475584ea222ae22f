# shellcheck shell=bash
# Sourced by .ci/run: runs stages, and reports their times and failures.

results=$PWD/.cache/ci
rm -rf "$results"
mkdir -p "$results"
export KORVET_TEST_TIMES=$results/packages
touch "$KORVET_TEST_TIMES"

# stage NAME COMMAND... runs a command and records its output, times and exit status. It succeeds even if the command fails.
stage() {
  local name=$1 began=$SECONDS status=0 TIMEFORMAT='%0R %0U %0S'
  shift
  touch "$results/$name.log"
  { time KORVET_TEST_STAGE=$name "$@" 2>&1 | tee "$results/$name.log"; } 2>"$results/$name.time" || status=$?
  echo "$began $(tail -n 1 "$results/$name.time") $name $status" >>"$results/stages"
  if ((status == 0)); then
    touch "$results/$name.passed"
    echo "== $name passed, $SECONDS s after the start"
  else
    echo "== $name FAILED, $SECONDS s after the start"
  fi
}

passed() { [[ -f $results/$1.passed ]]; }

# required NAME COMMAND... runs a stage. If it fails, the script ends with the report.
required() {
  stage "$@"
  if ! passed "$1"; then
    report || exit
  fi
}

report_times() {
  echo
  echo '== Packages, slowest first'
  printf '%7s %7s  %-12s %s\n' 'wall s' 'CPU s' stage package
  sort -rn "$KORVET_TEST_TIMES" | awk '/^[0-9]/ { printf "%7d %7d  %-12s %s\n", $1, $2 + $3, $4, $5 }'
  echo
  echo '== Stages'
  printf '%7s %7s %7s  %s\n' 'from s' 'wall s' 'CPU s' stage
  sort -n "$results/stages" | awk -v seconds="$SECONDS" '
    { printf "%7d %7d %7d  %s%s\n", $1, $2, $3 + $4, $5, ($6 ? " FAILED" : ""); cpu += $3 + $4 }
    END { printf "%7d %7d %7d  in all\n", 0, seconds, cpu }'
}

# report prints the times, the output of each stage that did not pass, and last the messages and names of the tests
# that failed. It fails if any stage did.
report() {
  local log name failed=()
  report_times
  for log in "$results"/*.log; do
    name=$(basename "$log" .log)
    if passed "$name"; then continue; fi
    failed+=("$name")
    echo
    echo "== Output of $name, which failed"
    grep -avE '^(ok|\?) +[[:space:]]' "$log" || true
  done
  echo
  if ((${#failed[@]} == 0)); then
    echo "== All stages passed in $SECONDS s"
    return
  fi
  for name in "${failed[@]}"; do
    echo "== $name FAILED: $results/$name.log"
    grep -aE '^ +[[:alnum:]_]+\.go:[0-9]+: ' "$results/$name.log" | head -n 10 | cut -c 1-500 || true
    grep -aE '^( *--- FAIL|FAIL[[:space:]]|panic: )' "$results/$name.log" | head -n 20 || true
  done
  return 1
}
