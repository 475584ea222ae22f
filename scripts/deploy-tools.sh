#!/usr/bin/env bash
# Puts helm, promtool and prometheus in .cache/tools/bin, where a package manager has them.
# With the argument "kubernetes", it adds the control plane that the full level and `make test-long` install the chart on.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
tools=$PWD/.cache/tools
PATH=$PATH:$tools/bin
mkdir -p "$tools/bin"
cd "$tools"

if ! command -v helm >/dev/null && command -v micromamba >/dev/null; then
  install_from_conda_forge "$tools/helm" kubernetes-helm
  ln -sf ../helm/bin/helm bin/helm
fi
if [[ ${1:-} == kubernetes ]] && ! command -v kube-apiserver >/dev/null && command -v micromamba >/dev/null; then
  install_from_conda_forge "$tools/kubernetes" kubernetes-server etcd
  ln -sf ../kubernetes/bin/{etcd,kube-apiserver,kube-controller-manager,kube-scheduler} bin
fi
# The package is only unpacked, because installing it would start a server.
for program in promtool prometheus; do
  if ! command -v "$program" >/dev/null && { apt-get download -q "$program" || apt-get download -q prometheus; } 2>/dev/null; then
    dpkg-deb --fsys-tarfile prom*.deb | tar -x --strip-components=3 "./usr/bin/$program"
    mv "$program" bin/ # only a whole file may be found in PATH
    rm prom*.deb
  fi
done
