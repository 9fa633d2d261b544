#!/usr/bin/env bash
# Runs the tests that bring up clusters (build tag lab): tools/lab-test.sh quick|full
# "quick" runs those of test/tiers/quick.txt. LAB_JOBS runs go on at a time, because a cluster waits more than it works.
set -euo pipefail

: "${GO:=go}" "${TEST_TIMEOUT:=2h}" "${LAB_JOBS:=2}"
export GO TEST_TIMEOUT
all=$(tools/tagged-tests.sh lab)

# quick and full print lines of "PACKAGE TEST [RUN]".
quick() {
	local package rest
	while read -r package rest; do
		case $package in
		'' | '#'* | skip) ;;
		*/...) grep "^${package%/...}[/ ]" <<<"$all" || true ;;
		*) echo "$package $rest" ;;
		esac
	done <test/tiers/quick.txt
}

# The end-to-end tests take as long as all others together, so they are two runs, each with a cluster of its own. Each page
# that is typed on hosts with systemd is a run, too. The long runs come first.
full() {
	awk '$1 == "./test/e2e" { print $0, ($2 < "TestR" ? "first" : "second") }' <<<"$all"
	awk '$2 ~ /OnHosts$/ { print $0, $2 }' <<<"$all"
	awk '$1 != "./test/e2e" && $2 !~ /OnHosts$/' <<<"$all"
}

# run PACKAGE TESTS prints what it has to say in one piece, at its end.
run() {
	local output code=0
	[ -z "${PGSQLMS_LAB:-}" ] || [ "$slot" = 0 ] || PGSQLMS_LAB+=$slot # runs beside each other cannot share a cluster's name
	output=$("$GO" test -tags lab -count=1 -timeout "$TEST_TIMEOUT" -run "^($2)\$" "$1" 2>&1) || code=1
	echo "$output"
	return "$code"
}
export -f run

case ${1:-} in
quick | full) ;;
*) echo "usage: $0 quick|full" >&2; exit 2 ;;
esac

"$1" | awk '
	{ key = $1 " " $3 }
	key in tests { tests[key] = tests[key] "|" $2; next }
	{ order[++runs] = key; package[key] = $1; tests[key] = $2 }
	END { for (n = 1; n <= runs; n++) print package[order[n]], tests[order[n]] }' |
	xargs -P "$LAB_JOBS" --process-slot-var slot -L 1 bash -c 'run "$@"' run
