#!/bin/sh
# dpkg passes "remove" and rpm passes 0, unless this is an upgrade. Data and the user are kept.
set -e
case $1 in
  remove | 0) if [ -d /run/systemd/system ]; then systemctl disable --now korvet; fi ;;
esac

# rpm saves no copy of a file that it has not installed itself.
if [ "$1" = 0 ] && [ -e /etc/korvet/korvet.yml ]; then mv -f /etc/korvet/korvet.yml /etc/korvet/korvet.yml.rpmsave; fi
