#!/usr/bin/env bash
# emulate-arm64.sh COMMAND... runs a command in a user namespace whose arm64 programs the kernel hands to an emulator.
# That includes the programs that an emulated one starts. Since Linux 6.7 a namespace has its own list of emulators, so
# the machine's list stays as it is.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The options are in a script and not in variables, because the broker starts DuckDB without an environment.
cat >"$work/emulator" <<'END'
#!/bin/sh
exec /usr/bin/qemu-aarch64 -cpu neoverse-n1 -L /usr/aarch64-linux-gnu "$@"
END
chmod +x "$work/emulator"

# The rule matches the field e_machine of the ELF header, at offset 18.
printf '%s' ":arm64:M:18:\\xb7\\x00::$work/emulator:" >"$work/rule"
# shellcheck disable=SC2016 # the inner shell expands these
unshare --map-root-user --mount sh -ec 'mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
  cat "$0" >/proc/sys/fs/binfmt_misc/register
  exec "$@"' "$work/rule" "$@"
