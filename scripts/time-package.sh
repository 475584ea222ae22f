#!/usr/bin/env bash
# For go test -exec: runs a test binary, and appends to the file KORVET_TEST_TIMES its wall, user and system seconds, the
# stage of CI and the package. The CPU time includes the servers and programs that the tests have waited for.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
TIMEFORMAT="%0R %0U %0S ${KORVET_TEST_STAGE:--} ${PWD#"$root"/}"
{ time "$@" 2>&3 3>&-; } 3>&2 2>>"$KORVET_TEST_TIMES"
