#!/usr/bin/env bash
# guest.sh DIR builds what does not depend on korvet: the kernel and the disk of a Debian 13 guest, and the tree of a
# Debian 12, which stands in for the image debian:bookworm-slim. It does nothing if this script has filled DIR before.
set -euo pipefail
script=$(realpath "${BASH_SOURCE[0]}")
mkdir -p "$1"
cd "$1"
if cmp -s "$script" built-by; then exit; fi
rm -rf built-by root disk.img bookworm.tar

packages=(
  linux-image-cloud-amd64 systemd-sysv udev dbus kmod e2fsprogs openssh-server sudo procps ca-certificates
  iproute2 iptables docker.io docker-cli docker-compose containernetworking-plugins
)
# The guest has no way out, so it gets a local source for the Redis that korvet's package recommends.
# shellcheck disable=SC2016 # mmdebstrap's shell expands these
download_redis='mkdir -p "$1/pool/partial" && APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get -qq --download-only \
  -o Dir::State::status="$1/var/lib/dpkg/status" -o Dir::Cache::archives="$1/pool" install redis-server'
mmdebstrap --quiet --variant=minbase --dpkgopt=force-unsafe-io --include="${packages[*]}" --customize-hook="$download_redis" trixie root
rm root/etc/dpkg/dpkg.cfg.d/99mmdebstrap # in the guest, dpkg syncs as usual
(cd root/pool && dpkg-scanpackages . >Packages)
echo 'deb [trusted=yes] file:/pool ./' >root/etc/apt/sources.list

echo guest >root/etc/hostname
echo '127.0.0.1 localhost guest' >root/etc/hosts
rm -f root/etc/resolv.conf
touch root/etc/resolv.conf
printf '%s\n' '/dev/vda / ext4 defaults 0 1' '/dev/vdb /payload ext4 ro 0 0' >root/etc/fstab
printf '%s\n' '[Match]' Name=eth0 '[Network]' Address=10.0.2.15/24 LinkLocalAddressing=no >root/etc/systemd/network/eth0.network
# Only the tests' own network namespace reaches the guest, so root needs no password.
printf '%s\n' 'PermitRootLogin yes' 'PermitEmptyPasswords yes' 'UsePAM no' >root/etc/ssh/sshd_config.d/test.conf

# Emulation is slow, so the guest starts no service that the tests do not need.
chroot root sh -ec 'passwd --quiet --delete root
  apt-get -qq update
  systemctl --quiet enable systemd-networkd
  systemctl --quiet disable docker docker.socket containerd
  systemctl --quiet mask timers.target getty.target e2scrub_reap ldconfig systemd-journal-catalog-update systemd-hwdb-update'
cp --dereference root/vmlinuz root/initrd.img .
mke2fs -q -t ext4 -E lazy_itable_init=0,lazy_journal_init=0 -d root disk.img 12G
rm -r root

# shellcheck disable=SC2016 # as above
mmdebstrap --quiet --variant=apt --dpkgopt=force-unsafe-io \
  --customize-hook='cd "$1/usr/share" && rm -rf doc info locale' bookworm bookworm.tar
cp "$script" built-by
