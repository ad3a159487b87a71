# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# Assertions for the tests of the fence programs and of degraded results. A test ends with `finish`.
failed=0

fail() {
	echo "not ok: line ${BASH_LINENO[-2]}: $*"
	failed=1
}

# expect STATUS PATTERN COMMAND...: the pattern must match the whole output.
expect() {
	local output status
	output=$("${@:3}" 2>&1)
	status=$?
	# shellcheck disable=SC2053
	[[ $status == "$1" && $output == $2 ]] || fail "${*:3}: status $status, '$output' instead of $1, '$2'"
}

# eventually COMMAND...
eventually() {
	local deadline=$((SECONDS + 60))
	until "$@" >/dev/null 2>&1; do
		((SECONDS < deadline)) || { fail "timed out: $*"; return; }
		sleep 0.1
	done
}

finish() {
	((failed == 0))
}
