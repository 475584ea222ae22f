#!/usr/bin/env bash
# test-package.sh [COMMAND...] checks the output of `make dist`: it installs, runs, upgrades, removes and purges the .deb.
# COMMAND runs while the package is installed, with KORVET_TEST_BINARY=/usr/bin/korvet.
# It needs root on a Debian without korvet, the git history, and redis-server, curl, file, python3, rpm, systemd and bash-completion.
set -Eeuo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
root=$PWD arch=$(dpkg --print-architecture) unit=/usr/lib/systemd/system/korvet.service
deb=$(ls "$root"/dist/korvet_*_"$arch".deb)
unset "${!KORVET_@}"

if [[ $EUID != 0 || -e /usr/bin/korvet || -e /etc/korvet || -e /var/lib/korvet ]] || getent passwd korvet >/dev/null; then
  echo 'test-package.sh: run it as root on a machine without korvet, its user and its data' >&2
  exit 2
fi

cleanup() {
  local status=$?
  set +e
  trap - ERR
  ((status == 0)) || tail -n 20 "$work/broker.log"
  for pid in $(jobs -p); do kill "$pid"; done
  wait
  dpkg --purge korvet &>/dev/null
  userdel korvet
  rm -rf "$work" /var/lib/korvet /etc/korvet
}
work=$(mktemp -d)
trap cleanup EXIT
trap 'echo "FAIL at line $LINENO: $BASH_COMMAND" >&2' ERR
cd "$work" # the service's user cannot read it, like an administrator's home directory

has() { grep -E -- "$1" >/dev/null; } # grep -q would break the pipe
free_port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
from_unit() { sed -n "s/^$1=-\?//p" $unit; }
korvet_as() { setpriv --reuid "$1" --regid "$(id -g "$1")" --init-groups --reset-env /usr/bin/korvet "${@:2}"; }

# start_service [CURL_OPTION...] runs the unit's command with its user, directory, umask and environment, but without
# systemd's sandbox.
start_service() {
  # shellcheck disable=SC2046 # the values have no spaces
  (cd "$(from_unit WorkingDirectory)" && umask "$(from_unit UMask)" &&
    exec setpriv --reuid "$(from_unit User)" --regid "$(from_unit Group)" --init-groups --reset-env --no-new-privs --bounding-set -all \
      env $(grep -v '^#' "$(from_unit EnvironmentFile)") $(from_unit ExecStart)) &>>broker.log &
  service=$!
  curl -fs --retry 60 --retry-delay 1 --retry-connrefused "$@" "$http/readyz" >/dev/null
}

stop_service() {
  kill "$service"
  wait "$service"
}

expect_record() {
  start_service
  korvet_as nobody consume greetings --exit-at-end -b "$kafka" | has '^hello$'
  stop_service
}

echo '== archive and .rpm'
(cd "$root/dist" && sha256sum --check --quiet SHA256SUMS)
mkdir archive
tar -C archive --strip-components 1 -xzf "$root"/dist/korvet_*_linux_"$arch".tar.gz
file archive/korvet | has 'statically linked.*, stripped'
cmp archive/LICENSE "$root/LICENSE"
has twmb/franz-go <archive/THIRD_PARTY_LICENSES
rpm -qplv "$root"/dist/korvet-*."$(uname -m)".rpm >rpm.txt
for entry in '^-rwxr-xr-x.* /usr/bin/korvet$' '^-rw-r-----.* korvet .* /etc/korvet/korvet.yml$' $unit /copyright /_korvet; do
  has "$entry" <rpm.txt
done

echo '== install'
dpkg --install "$deb" >/dev/null
cmp archive/korvet /usr/bin/korvet
systemd-analyze verify --recursive-errors=no $unit
systemd-analyze security --offline=true --threshold=20 $unit | tail -n 1
bash -c 'source /usr/share/bash-completion/bash_completion; source /usr/share/bash-completion/completions/korvet
  COMP_LINE="korvet topics desc" COMP_POINT=18 COMP_WORDS=(korvet topics desc) COMP_CWORD=2
  __start_korvet 2>/dev/null; echo "${COMPREPLY[@]}"' | has '^describe'

echo '== first record'
kafka=127.0.0.1:$(free_port) http=http://127.0.0.1:$(free_port)
ports=("KORVET_BROKER_PORT=${kafka##*:}" "KORVET_HTTP_PORT=${http##*:}")
printf '%s\n' "${ports[@]}" >>/etc/korvet/environment
start_service
echo hello | korvet_as nobody produce greetings -b "$kafka"
curl -fs "$http/topics" | has greetings
curl -fs "$http/api/v1/topics/greetings/messages" | has '"hello"'
korvet_as nobody topics create tiered --config remote.storage.enable=true -b "$kafka"
korvet_as korvet doctor | has 'the catalog responds'
korvet_as korvet redis check | has 'appendfsync everysec: a crash'
korvet_as korvet redis check | has '^ok +maxmemory'
echo first-password | korvet_as korvet users create admin --password-stdin
korvet_as nobody doctor -b "$kafka" | has 'connected to broker 0'
korvet_as korvet cluster info | has "$kafka"
korvet_as korvet tables list | has tiered
if (($#)); then (cd "$root" && KORVET_TEST_BINARY=/usr/bin/korvet "$@"); fi

echo '== upgrade'
echo '# edited' >>/etc/korvet/korvet.yml
dpkg-deb --raw-extract "$deb" next
sed -i 's/^Version: .*/&+next/' next/DEBIAN/control
dpkg-deb -Znone --build next next.deb >/dev/null
dpkg --install next.deb >/dev/null
has '^# edited' </etc/korvet/korvet.yml
stop_service # fails if the upgrade stopped it
expect_record

echo '== remove and purge'
dpkg --remove korvet >/dev/null
[[ ! -e /usr/bin/korvet && -e /etc/korvet/korvet.yml ]]
dpkg --purge korvet >/dev/null
[[ ! -e /etc/korvet && -d /var/lib/korvet/tables ]]
dpkg --install "$deb" >/dev/null
printf '%s\n' "${ports[@]}" >>/etc/korvet/environment
expect_record
dpkg --purge korvet >/dev/null
rm -r /var/lib/korvet

echo '== korvet init'
dpkg --install "$deb" >/dev/null
printf '%s\n' "${ports[@]}" KORVET_BROKER_HOST=127.0.0.1 KORVET_HTTP_HOST=127.0.0.1 KORVET_POSTGRES_PORT=0 >>/etc/korvet/environment
as_admin() { env -u SUDO_USER -u XDG_CONFIG_HOME HOME="$work/admin" /usr/bin/korvet "$@"; }
(umask 077 && as_admin init server --host localhost --yes --no-download "--korvet.broker.port=${kafka##*:}") | has 'systemctl enable'
cmp /etc/korvet/korvet.yml.packaged /usr/share/korvet/korvet.yml
http=${http/http:/https:} start_service --cacert /etc/korvet/tls/ca.pem
as_admin topics create orders
korvet_as korvet doctor | has 'its certificate matches'
setpriv --reuid korvet --regid korvet --init-groups test ! -r /etc/korvet/admin/ca.key
setpriv --reuid nobody --regid korvet --clear-groups test ! -r /etc/korvet/tls/broker.key
(umask 077 && as_admin certificates renew) | has '^Renewed /etc/korvet/tls/broker.pem'
korvet_as korvet config --config /etc/korvet/korvet.yml | has '/var/lib/korvet/data'
stop_service
dpkg --purge korvet &>/dev/null
rm -r /var/lib/korvet /etc/korvet

echo '== upgrade from the packaging of 0.6.0, whose unedited korvet.yml names a Redis'
redis=$(free_port)
redis-server --bind 127.0.0.1 --port "$redis" --appendonly yes --dir "$(mktemp -d)" >/dev/null &
dpkg-deb --raw-extract "$deb" old
sed -i 's/^Version: .*/&~old/' old/DEBIAN/control
git -C "$root" show b71c006c:deploy/package/postinstall.sh >old/DEBIAN/postinst
git -C "$root" show b71c006c:deploy/package/korvet.yml | sed "s/:6379/:$redis/" >old/etc/korvet/korvet.yml
echo /etc/korvet/korvet.yml >>old/DEBIAN/conffiles
dpkg-deb -Znone --build old old.deb >/dev/null
dpkg --install old.deb >/dev/null
printf '%s\n' "${ports[@]}" >>/etc/korvet/environment
start_service
echo hello | korvet_as nobody produce greetings -b "$kafka"
stop_service
for package in "$deb" next.deb; do
  dpkg --install "$package" >/dev/null
  expect_record
done
[[ ! -e /var/lib/korvet/data ]]
echo ok
