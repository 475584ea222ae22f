#!/bin/sh
set -e
getent group korvet >/dev/null || groupadd --system korvet
getent passwd korvet >/dev/null || useradd --system --gid korvet --home-dir /var/lib/korvet --shell /usr/sbin/nologin korvet
