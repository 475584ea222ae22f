#!/bin/sh
# korvet.yml says which Redis has the data. dpkg and rpm replace a packaged file that was not edited, so this script
# writes it instead, once. It asks no Redis, because that may be down.
set -e
root=${DPKG_ROOT:-}
settings=$root/etc/korvet/korvet.yml
state=$root/var/lib/korvet

# restore_saved FILE brings back what rpm has saved at a removal, unless the file has settings of its own.
restore_saved() {
  if [ -e "$1.rpmsave" ] && ! grep -qs '^[^#]' "$1"; then
    mv -f "$1.rpmsave" "$1"
    echo "korvet: restored $1 from the earlier installation"
  fi
}

# ran_without_child succeeds if a service whose settings were deleted has left its files, and none of a child Redis.
ran_without_child() {
  [ ! -e "$state/data/redis.json" ] && { [ -d "$state/tables" ] || [ -d "$state/.cache/korvet" ]; }
}

write_settings() {
  if ran_without_child; then
    echo "korvet: $state is from an installation with a separate Redis, so no settings were written"
    echo "korvet: copy /usr/share/korvet/korvet.yml to $settings with 'cp -p', and replace 'child: true' with that Redis's uri"
    return
  fi
  cp -p "$root/usr/share/korvet/korvet.yml" "$settings.new"
  mv "$settings.new" "$settings"
}

# Unless this is an upgrade, dpkg passes "configure" without a version, and rpm passes 1.
case $1:${2:-} in
  configure: | 1:)
    restore_saved "$settings"
    restore_saved "$root/etc/korvet/environment"
    if [ ! -e "$settings" ] && [ ! -L "$settings" ]; then write_settings; fi
    ;;
esac

# A running broker is not restarted, so that operators can upgrade a cluster one broker at a time.
if [ -d "$root/run/systemd/system" ]; then systemctl daemon-reload; fi
echo "korvet: run 'korvet init' for a new server, or review /etc/korvet/korvet.yml"
echo 'korvet: then run: systemctl enable korvet && systemctl restart korvet'
