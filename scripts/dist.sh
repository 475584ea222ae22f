#!/usr/bin/env bash
# dist.sh [OS/ARCH...] builds archives, Linux packages and their checksums in dist/.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.2
(($#)) || set -- linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
host=$(go env GOHOSTOS)/$(go env GOHOSTARCH)
stage=dist/stage

# build OS/ARCH compiles a stripped binary into the stage. Only the host's platform has a C compiler for libzstd.
build() {
  local cgo=0 ldflags='-s -w'
  if [[ $1 == "$host" ]]; then cgo=$(go env CGO_ENABLED); fi
  if [[ $cgo == 1 && $1 == linux/* ]]; then ldflags+=' -extldflags=-static'; fi
  GOOS=${1%/*} GOARCH=${1#*/} CGO_ENABLED=$cgo \
    go build -trimpath -pgo=scripts/dist.pgo -tags netgo,osusergo,disable_grpc_modules -gcflags=all=-dwarf=false \
    -ldflags "$ldflags" -o $stage/korvet ./cmd/korvet
}

# licenses prints the licence and notice files of Go, every module and the console's editor, which must accompany the binary.
licenses() {
  {
    echo "go $(go env GOROOT)"
    go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}} {{.Dir}}{{end}}{{end}}' ./cmd/korvet | sort -u
  } | while read -r module dir; do
    printf '\n======== %s\n\n' "$module"
    find "$dir/" -maxdepth 1 -type f \( -iname '*licen[cs]e*' -o -iname 'notice*' -o -iname 'copying*' \) ! -name '.*' ! -name '*.go' -exec cat {} +
  done
  cat internal/web/console/static/codemirror.licenses.txt internal/web/docsite/static/minisearch.licenses.txt
}

rm -rf dist
mkdir -p $stage/completions
cp -R LICENSE README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md docs deploy examples $stage
rm $stage/docs/*.go
licenses >$stage/THIRD_PARTY_LICENSES
build "$host"
read -r _ version _ < <($stage/korvet version)
version=${version%%+*}
for shell in bash zsh fish; do $stage/korvet completion $shell >$stage/completions/korvet.$shell; done

for platform; do
  build "$platform"
  name=korvet_${version}_${platform/\//_}
  cp -R $stage "dist/$name"
  tar -C dist -czf "dist/$name.tar.gz" "$name"
  rm -r "dist/$name"
  if [[ $platform == linux/* ]]; then
    for format in deb rpm; do
      VERSION=$version ARCH=${platform#*/} go run $nfpm package --config deploy/package/nfpm.yml --packager $format --target dist
    done
  fi
done

rm -r $stage
cd dist
if command -v sha256sum >/dev/null; then sha256sum korvet*; else shasum -a 256 korvet*; fi >SHA256SUMS
cat SHA256SUMS
