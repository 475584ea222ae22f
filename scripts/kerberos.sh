#!/usr/bin/env bash
# Unpacks Debian's MIT Kerberos for the tests, and prints its folder. Only the libraries are installed, because the
# packages of the programs would add system services and an /etc/krb5.conf.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh

if ! command -v dpkg-query >/dev/null; then
  echo 'the tests of Kerberos need Debian or Ubuntu' >&2
  exit 1
fi

mkdir -p .cache
exec 9>.cache/kerberos.lock
flock 9

# The last one is the plug-in with which librdkafka logs in.
for package in libkadm5srv-mit12 libkadm5clnt-mit12 libss2 libverto-libev1 libsasl2-modules-gssapi-mit; do
  status=$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null || true)
  if [[ $status != installed ]]; then install_package "$package" "$package"; fi
done

prefix=$PWD/.cache/kerberos
if [[ ! -f $prefix/complete ]]; then
  rm -rf "$prefix"
  mkdir "$prefix"
  cd "$prefix"
  apt-get download -q krb5-kdc krb5-admin-server krb5-user >&2
  for archive in *.deb; do dpkg-deb -x "$archive" .; done
  touch complete
fi
echo "$prefix"
