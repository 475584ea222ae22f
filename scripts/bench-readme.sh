#!/usr/bin/env bash
# bench-readme.sh [PART...] measures the figures of the README with the binary of `make dist`, by default all parts.
# It needs KORVET_BENCH_KAFKA, kcat and an idle machine. docs/reference/benchmarks.md explains the parts.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

parts=(table traffic small replicated restart queries shards)
(($#)) || set -- "${parts[@]}"
for part; do
  [[ " ${parts[*]} " == *" $part "* ]] || { echo "unknown part $part: one of ${parts[*]}" >&2; exit 2; }
done
: "${KORVET_BENCH_KAFKA:?must name a script that runs Apache Kafka}"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
out=test/bench/out/readme-$(date +%Y%m%d-%H%M%S)
mkdir -p "$out"

GOFLAGS=$(make -s goflags)
export GOFLAGS
scripts/dist.sh "$(go env GOHOSTOS)/$(go env GOHOSTARCH)"
tar -xzf dist/korvet_*.tar.gz -C "$work" --strip-components 1
go build -o "$work/bench" ./test/bench
go test -c -o "$work/production.test" ./test/production

bench() {
  "$work/bench" -korvet-program "$work/korvet" -out "$out" -partitions 12 -producers 1 -idle-for 0 -rounds 3 "$@"
}

# both OPTION... compares the settings of korvet init with a Kafka that has TLS, and the defaults with one that has not.
both() {
  bench -systems init,kafka "$@"
  bench -systems default,kafka "$@"
}

measure() {
  case $1 in
    table) both -measures table -table-events flat -table-records 2000000 ;;
    traffic) both -measures lz4,large,backlog -sizes 1024 -records 1024=300000 ;;
    small) both -measures lz4,encoded,backlog -sizes 100 -records 100=2000000 ;;
    replicated)
      local load=(-replicated -measures 'lz4,large' -sizes 1024 -records '1024=200000')
      bench -systems init,kafka "${load[@]}"
      bench -systems korvet,kafka "${load[@]}"
      ;;
    restart)
      both -measures restart -restart-records 10000000 -rounds 1 -quiet-for 30s
      both -measures restart -restart-records 10000000 -rounds 1 -quiet-for 0
      ;;
    queries) bench -systems default-batch -measures queries ;;
    shards)
      (cd test/production && env -u KORVET_BENCH_KAFKA KORVET_TEST_BINARY="$work/korvet" \
        "$work/production.test" -test.run '^$' -test.bench Shards -test.benchtime 1x -test.timeout 1h)
      ;;
  esac
}

for part; do
  echo "== $part, after $SECONDS s"
  measure "$part" | tee "$out/$part.txt"
done
echo "== done after $SECONDS s; the reports are in $out"
