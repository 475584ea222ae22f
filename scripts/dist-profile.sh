#!/usr/bin/env bash
# dist-profile.sh renews scripts/dist.pgo, the CPU profile with which `make dist` optimises. It needs kcat.
# Run it on an idle machine.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
GOFLAGS=$(make -s goflags)
export GOFLAGS
go build -o "$work/" ./cmd/korvet ./test/bench

# profile SYSTEM MEASURE SECONDS [OPTION...]
profile() {
  "$work/bench" -korvet-program "$work/korvet" -out "$(mktemp -d "$work/XXXXXX")" -systems "$1" -profile "$2" \
    -profile-for "$3s" -partitions 12 -producers 1 -idle-for 0 "${@:4}"
}

# The settings of korvet init: TLS, ACLs, the batch layout and auto tables. Its clusters compress batches.
profile init lz4 3 -sizes 1024 -records 1024=1000000
profile init large 3 -sizes 100,1024 -records 100=5000000,1024=1000000
profile init small 3 -sizes 1024 -records 1024=500000
profile init waiting 2 -sizes 1024 -records 1024=300000
profile init backlog 2 -sizes 1024 -records 1024=1000000
profile init table 6 -table-records 1500000
profile init large 3 -sizes 1024 -records 1024=500000 -replicated

# The default record layout, and tailing consumers.
profile korvet tail 2 -sizes 100 -records 100=1000000 -socket
profile korvet catchup 2 -sizes 100 -records 100=2000000 -socket
profile batch tail 2 -sizes 100 -records 100=4000000 -socket
profile default table 4 -table-records 700000 -table-events flat

# Columns from schemas.
go test -run '^$' -bench 'CopyTyped/batch/(avro|protobuf)' -benchtime 2x -o "$work/copying.test" \
  -cpuprofile "$work/copying.prof" ./internal/storage/worker/copying

go tool pprof -proto "$work"/*/*.prof "$work/copying.prof" >scripts/dist.pgo
