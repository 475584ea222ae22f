#!/bin/sh
# dpkg does not know the settings that postinstall.sh has written.
set -e
if [ "$1" = purge ]; then rm -f /etc/korvet/korvet.yml; fi
