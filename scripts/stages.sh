# shellcheck shell=bash
# Sourced by .ci/run: runs stages, and reports their times and failures.

results=$PWD/.cache/ci
export KORVET_TEST_RESULTS=$results

# tree_hash identifies the content of the checkout, with its uncommitted and new files.
tree_hash() {
  {
    git rev-parse 'HEAD^{tree}'
    git diff --binary HEAD
    git ls-files --others --exclude-standard
    git ls-files --others --exclude-standard | git hash-object --stdin-paths
  } | git hash-object --stdin
}

# begin_results LEVEL CONTINUES removes the results of the last run, unless this one continues it on the same tree.
begin_results() {
  local run last=''
  run="$1 $(tree_hash)"
  if [[ -f $results/run ]]; then last=$(<"$results/run"); fi

  if $2 && [[ $last != "$run" ]]; then echo '== The last run had other files or another level, so all stages run'; fi
  if ! $2 || [[ $last != "$run" ]]; then rm -rf "$results"; fi

  mkdir -p "$results"
  echo "$run" >"$results/run"
  : >"$results/stages"
  touch "$results/tests"
}

# stage NAME COMMAND... runs a command and records its output, times and exit status. It succeeds even if the command fails.
stage() {
  local name=$1 began=$SECONDS status=0 TIMEFORMAT='%0R %0U %0S'
  shift
  if passed "$name"; then
    echo "== $name passed in an earlier run"
    return
  fi

  touch "$results/$name.log"
  { time "$@" 2>&1 | tee "$results/$name.log"; } 2>"$results/$name.time" || status=$?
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
  echo '== The slowest tests'
  printf '%7s %7s  %s\n' 'wall s' 'CPU s' test
  sort -rnk 2 "$results/tests" | awk 'NR <= 40 { printf "%7d %7d ", $2, $3; $1 = $2 = $3 = ""; print substr($0, 3) }'
  echo
  echo '== The packages with the most CPU time'
  printf '%7s %7s  %s\n' 'wall s' 'CPU s' package
  awk '{ wall[$4] += $2; cpu[$4] += $3 } END { for (p in cpu) printf "%7d %7d  %s\n", wall[p], cpu[p], p }' "$results/tests" |
    sort -rnk 2 | awk 'NR <= 30'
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
