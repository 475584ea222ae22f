#!/usr/bin/env bash
# payload.sh DIR packs what is under test as payload.img, which the guest in DIR mounts at /payload.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
guest=$1
payload=$guest/payload
index=${PIP_INDEX_URL:-https://pypi.org/simple}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# unpack_binary ARCH FILE takes a binary from its archive in dist/.
unpack_binary() {
  tar -xzOf dist/korvet_*_linux_"$1".tar.gz --wildcards --no-wildcards-match-slash '*/korvet' >"$2"
  chmod +x "$2"
}

# package_release COMMIT VERSION builds the .deb of a release, with that release's own packaging.
package_release() {
  local tree=$work/$2 nfpm
  mkdir -p "$tree/dist/stage/completions"
  git archive "$1" | tar -x -C "$tree"
  cp "$(go run ./test/harness/cmd/prepare "$1")" "$tree/dist/stage/korvet"
  touch "$tree"/dist/stage/{README.md,THIRD_PARTY_LICENSES,completions/korvet.{bash,zsh,fish}}
  cp -R "$tree/docs" "$tree/dist/stage" # From 0.8.0 on, the package takes the manual from there.

  nfpm=$(sed -n 's/^nfpm=//p' scripts/dist.sh)
  VERSION=$2 ARCH=amd64 go -C "$tree" run "$nfpm" package --config deploy/package/nfpm.yml --target "$payload/korvet-$2.deb"
}

podman() { command podman --root "$work/store" --runroot "$work/run" --storage-driver vfs --events-backend none "$@"; }

# build_image NAME [OPTION...] builds the Dockerfile on standard input. As with Debian's image, apt's cache stays out of it.
build_image() {
  podman build --quiet --isolation chroot --format docker --layers=false --pull-never \
    --volume "$work/apt:/var/cache/apt" --tag "$@" --file - "$work/context"
}

# build_images builds the last stage of korvet's image, and stand-ins for the images that would come from a registry.
build_images() {
  mkdir "$work/context" "$work/apt"
  cp "$payload/korvet" "$work/context"
  strip -o "$work/context/versitygw" "$(go run ./test/harness/cmd/prepare s3)"
  cp --parents /etc/ssl/certs/ca-certificates.crt "$work/context"
  podman import --quiet "$guest/bookworm.tar" docker.io/library/debian:bookworm-slim

  build_image docker.io/library/korvet:latest --build-arg "PIP_INDEX_URL=$index" \
    < <(sed -n '/^FROM debian/,$ { s/--from=build //; p }' deploy/Dockerfile)
  build_image docker.io/library/redis:7.2 <<'EOF'
FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y redis-server && rm -r /var/lib/apt/lists/*
WORKDIR /data
RUN cd /usr/local/bin && printf '#!/bin/sh\nexec "$@" --protected-mode no\n' > docker-entrypoint.sh && chmod +x docker-entrypoint.sh
ENTRYPOINT ["docker-entrypoint.sh"]
EOF
  build_image docker.io/versity/versitygw:v1.8.0 <<'EOF'
FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends e2fsprogs && rm -r /var/lib/apt/lists/*
COPY versitygw /usr/local/bin/
ENTRYPOINT ["versitygw"]
EOF
  build_image registry.k8s.io/pause:3.8 <<'EOF'
FROM debian:bookworm-slim
ENTRYPOINT ["sleep", "infinity"]
EOF

  podman save --quiet --multi-image-archive --output "$payload/docker.tar" korvet redis:7.2 versitygw:v1.8.0
  podman save --quiet --multi-image-archive --output "$payload/kubernetes.tar" korvet pause:3.8
}

rm -rf "$payload" "$payload.img"
mkdir "$payload"
cp -R deploy "$payload"
cp dist/korvet_*_amd64.deb "$payload/korvet.deb"
unpack_binary amd64 "$payload/korvet"
unpack_binary arm64 "$guest/korvet-arm64"
"$payload/korvet" duckdb download --index-url "$index" "$payload/wheels"
"$payload/korvet" duckdb download --index-url "$index" --platform linux/arm64 "$guest/wheels-arm64"
package_release b71c006c 0.6.0
package_release 0c85a792 0.7.0
package_release 2f0c6657 0.8.0
build_images
install_from_conda_forge "$guest/node" kubernetes-node coredns
cp "$guest"/node/bin/{kubelet,coredns} "$payload"
mke2fs -q -t ext4 -O ^has_journal -d "$payload" "$payload.img" 3G
