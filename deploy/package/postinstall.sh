#!/bin/sh
# A running broker is not restarted, so that operators can upgrade a cluster one broker at a time.
set -e
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
echo 'korvet: review /etc/korvet/korvet.yml, then run: systemctl enable korvet && systemctl restart korvet'
