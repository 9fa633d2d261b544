#!/usr/bin/env bash
# Runs the tests that need a real PostgreSQL (build tag realpg) in the lab's Debian tree:
# tools/realpg.sh [quick] [FLAG...]
# "quick" runs only those that test/guards/lists names. Flags, such as -test.v, go to each test binary.
#
# The tests mostly wait, and many change the machine that they run on. So they run in small batches, each in a sandbox
# of its own, REALPG_JOBS of them at a time.
set -euo pipefail

: "${GO:=go}" "${TEST_TIMEOUT:=2h}" "${REALPG_JOBS:=$((3 * $(nproc)))}"
batch_size=5
tools=$(cd "$(dirname "$0")" && pwd)
binaries=$(mktemp -d)
trap 'rm -rf "$binaries"' EXIT

tests=$("$tools/tagged-tests.sh" realpg)
if [ "${1:-}" = quick ]; then
	of_guards=$(awk '$1 == "test" { sub("/.*", "", $3); print "./" $2, $3 }' "$tools"/../test/guards/lists/*)
	tests=$(grep -Fx "$of_guards" <<<"$tests")
	shift
fi
flags="$*"
export TEST_TIMEOUT tools binaries flags

# Go does not link a binary again that is up to date. The tests run a copy, which another run cannot replace meanwhile.
built=$tools/../.cache/realpg
cut -d ' ' -f 1 <<<"$tests" | sort -u |
	xargs -P "$(nproc)" -I {} "$GO" test -tags realpg -vet=off -ldflags='-s -w' -c -o "$built/{}/" {}
cp -R "$built/." "$binaries"
chmod -R a+rX "$binaries" # tests run their own binary as other users

# run_batch PACKAGE TESTS prints one line if they pass, and all that they wrote if not.
run_batch() {
	local output began=$SECONDS code=0
	# shellcheck disable=SC2086 # a list of flags
	output=$(cd "$1" && "$tools/in-sandbox.sh" "$binaries/$1/$(basename "$1").test" \
		-test.timeout "$TEST_TIMEOUT" -test.run "^($2)\$" $flags 2>&1) || code=$?
	if [ "$code" != 0 ]; then
		printf '%s\nFAIL\t%s\t%s\n' "$output" "$1" "$2"
		return 1
	fi
	[ -z "$flags" ] || echo "$output"
	printf 'ok  \t%s\t%s ...\t%ss\n' "$1" "${2%%|*}" $((SECONDS - began))
}
export -f run_batch

awk -v size="$batch_size" '
	$1 != package || count == size { if (count) print package, batch; package = $1; count = 0 }
	{ batch = count++ ? batch "|" $2 : $2 }
	END { print package, batch }' <<<"$(sort -s -k 1,1 <<<"$tests")" |
	xargs -P "$REALPG_JOBS" -L 1 bash -c 'run_batch "$@"' run_batch
