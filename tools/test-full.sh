#!/usr/bin/env bash
# Runs the parts of "make test-full" that have not passed with these sources yet, and prints a table:
#
#   tools/test-full.sh run|table|list PROGRAM [PATTERN...]
#
# PROGRAM prints a line "NAME COMMAND" for each part. Shell patterns choose among the names.
# The exit code is 0 if all chosen parts have passed, 1 if not, and 2 if the run cannot go on.
set -euo pipefail
exec </dev/null

die() {
	echo "test-full: $*" >&2
	exit 2
}

# sources prints the commit, and a hash of what differs from it. The input that a failing fuzz test saves is left out.
sources() {
	local commit changes
	commit=$(git rev-parse --verify HEAD) || die "results are kept for a commit, and git finds none here"
	changes=$(git diff --no-ext-diff --binary HEAD &&
		git ls-files -z --others --exclude-standard -x '**/testdata/fuzz/' | xargs -0r sha256sum --) ||
		die "cannot tell what differs from the commit"
	echo "${commit:0:12}${changes:+-dirty-$(sha256sum <<<"$changes" | cut -c 1-8)}"
}

# choose PATTERN... fills the array "chosen".
choose() {
	local pattern name found
	for pattern in "$@"; do
		found=
		for name in "${names[@]}"; do
			# shellcheck disable=SC2053 # a pattern
			[[ $name == $pattern ]] || continue
			found=yes
			[[ " ${chosen[*]} " == *" $name "* ]] || chosen+=("$name")
		done
		[ -n "$found" ] || die "no part matches $pattern; \"make test-parts\" lists them"
	done
}

# A part's file of results has a line "passed|failed SECONDS" for each run that has ended.
count() { if [ -e "$out/$1.result" ]; then grep -c "^$2 " "$out/$1.result" || true; else echo 0; fi; }

run() {
	local log began=$SECONDS result=passed
	log=$out/$1.$(($(count "$1" failed) + 1)).log
	echo "$1: ${commands[$1]} >$log"
	set -m # a process group of its own, so that an interruption reaches all of the part
	bash -c "${commands[$1]}" >"$log" 2>&1 9>&- &
	set +m
	wait $! || result=failed
	[ "$(sources)" = "$tested" ] ||
		die "the sources have changed while $1 ran, so its result is not kept:" $'\n'"$(git status --short)"
	echo "$result $((SECONDS - began))" >>"$out/$1.result"
	[ "$result" = passed ] || tail -n 30 "$log"
}

table() {
	local name result seconds failures note
	local -A total=([passed]=0 [failed]=0 ['not run']=0)
	local row='%-40s %-8s %7s%s\n'
	printf "\n$row" part result seconds ''
	for name in "${chosen[@]}"; do
		result='not run' seconds=- note='' failures=$(count "$name" failed)
		[ ! -s "$out/$name.result" ] || read -r result seconds < <(tail -n 1 "$out/$name.result")
		[ -z "${kept[$name]:-}" ] || note='  from an earlier run'
		[ "$failures" = 0 ] || note+="  failures: $failures, see $out/$name.$failures.log"
		printf "$row" "$name" "$result" "$seconds" "$note"
		total[$result]=$((${total[$result]} + 1))
	done
	[[ $tested != *-dirty-* ]] || echo "uncommitted changes have results of their own; see git status"
	echo "$tested, ${#chosen[@]} of ${#names[@]} parts:" \
		"${total[passed]} passed, ${total[failed]} failed, ${total['not run']} not run"
	[ "${total[passed]}" = "${#chosen[@]}" ]
}

[[ $# -ge 2 && $1 =~ ^(run|table|list)$ ]] || die "usage: $0 run|table|list PROGRAM [PATTERN...]"
mode=$1
parts=$("$2") || die "$2 cannot list the parts"
shift 2
names=() chosen=()
declare -A commands kept
while read -r name command; do
	names+=("$name")
	commands[$name]=$command
done <<<"$parts"
choose "${@:-*}"
if [ "$mode" = list ]; then
	printf '%s\n' "${chosen[@]}"
	exit
fi

tested=$(sources)
out=test-out/$tested
if [ "$mode" = run ]; then
	[ "$(git rev-parse --is-shallow-repository)" = false ] ||
		die "this clone is shallow, so the upgrade from 0.5.0 would not be tested; run git fetch --unshallow"
	mkdir -p "$out"
	exec 9>test-out/lock
	flock --nonblock 9 || die "another run uses this checkout"
	# A result must mean the same in each run, so nothing of the caller's narrows a part, or has it test another agent.
	unset MAKEFLAGS FAULTSFLAGS FUZZTIME GUARDS KEEP N RUNS SCENARIOS SEED FOR SIMFLAGS OUT
	unset PGSQLMS_AGENT PGSQLMS_BINDIR PGSQLMS_SUITE RAPID_CHECKS
	export PGSQLMS_FULL=1
	trap 'kill -- -${!:-} 2>/dev/null || true; wait; table || true; exit 130' INT TERM HUP
	for part in "${chosen[@]}"; do
		if [ "$(count "$part" passed)" = 0 ]; then run "$part"; else kept[$part]=yes; fi
	done
fi
table
