#!/usr/bin/env bash
# Runs the tests that bring up clusters (build tag lab): tools/lab-test.sh [list | GROUP...]
# The tests of a group share a process. LAB_JOBS groups run at a time, because a cluster waits more than it works.
set -euo pipefail

: "${GO:=go}" "${TEST_TIMEOUT:=2h}" "${LAB_JOBS:=2}"
export GO TEST_TIMEOUT

# Lines of "GROUP PACKAGE TESTS". A group is a package, half of the end-to-end tests, or one test on hosts with systemd.
groups=$(tools/tagged-tests.sh lab | awk '
	{ group = $1; sub("^./test", "lab", group); gsub("/", "-", group) }
	$1 == "./test/e2e" { group = group ($2 < "TestR" ? "-1" : "-2") }
	$2 ~ /OnHosts$/ { group = $2; gsub("^Test|OnHosts$", "", group); group = "hosts-" tolower(group) }
	{ key = group " " $1; tests[key] = tests[key] "|" $2 }
	END { for (key in tests) print key, substr(tests[key], 2) }' | sort)

if [ "${1:-}" = list ]; then
	cut -d ' ' -f 1 <<<"$groups"
	exit
fi
[ $# = 0 ] || groups=$(for group in "$@"; do
	grep "^$group " <<<"$groups" || { echo "no group $group; \"$0 list\" names them" >&2; exit 2; }
done)

# run GROUP PACKAGE TESTS prints what it has to say in one piece, at its end.
run() {
	local output code=0
	# runs beside each other cannot share a cluster's name
	[ -z "${PGSQLMS_LAB:-}" ] || [ "$slot" = 0 ] || PGSQLMS_LAB+=$slot
	output=$("$GO" test -tags lab -count=1 ${PGSQLMS_FULL:+-v} -timeout "$TEST_TIMEOUT" \
		-run "^($3)\$" "$2" 2>&1) || code=1
	echo "$output"
	return "$code"
}
export -f run

xargs -P "$LAB_JOBS" --process-slot-var slot -L 1 bash -c 'run "$@"' run <<<"$groups"
