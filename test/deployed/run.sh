#!/usr/bin/env bash
# run.sh [OPTION...] tests the packages in dist/ and the files in deploy/ in a virtual machine. go test gets the options.
# It needs root on an amd64 Debian with Linux 6.7 or later, micromamba and the git history.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
if ((EUID != 0)); then
  echo 'building the guest and isolating the tests needs root' >&2
  exit 2
fi

need qemu-system-x86_64 qemu-system-x86
need qemu-img qemu-utils
need qemu-aarch64 qemu-user
[[ -e /usr/aarch64-linux-gnu/lib/libstdc++.so.6 ]] || install_package libstdc++6-arm64-cross "the C++ library for arm64"
need mmdebstrap mmdebstrap
need dpkg-scanpackages dpkg-dev
need mke2fs e2fsprogs
need podman podman
need ip iproute2
scripts/deploy-tools.sh kubernetes
for part in cli data; do test/readers/install.sh $part >/dev/null; done

export KORVET_TEST_GUEST=${KORVET_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/korvet-test}/guest
test/deployed/guest.sh "$KORVET_TEST_GUEST"
test/deployed/payload.sh "$KORVET_TEST_GUEST"

# In a network namespace, the tests reach nothing but the guest, and can use korvet's default ports.
go list -deps -test ./test/deployed ./test/readers >/dev/null # downloads modules
KORVET_TEST_STRICT=1 KORVET_TEST_BINARY=$KORVET_TEST_GUEST/payload/korvet \
  unshare --net sh -c 'ip link set lo up && exec "$@"' - go test -vet=off -v -count 1 -timeout 3h ./test/deployed "$@"
