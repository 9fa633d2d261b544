#!/usr/bin/env bash
# Runs the parts of the tests that have not passed with these sources yet, and prints a table:
#
#   tools/run-parts.sh run|table|list PROGRAM [PATTERN...]
#
# PROGRAM prints a line "NAME alone|beside COMMAND" for each part. Shell patterns choose among the names, and give the
# order. Of the parts with "beside", LAB_JOBS run at a time. No other part runs beside one with "alone".
# The exit code is 0 if all chosen parts have passed, 1 if not, and 2 if the run cannot go on.
set -euo pipefail
exec </dev/null

: "${LAB_JOBS:=2}"

die() {
	echo "run-parts: $*" >&2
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

log_of() { echo "$out/$1.$(($(count "$1" failed) + 1)).log"; }

# start PART runs a part in the first free lane. The arrays running, pids and began have an entry for each busy lane.
start() {
	local lane=0 log
	while [ -n "${running[lane]:-}" ]; do lane=$((lane + 1)); done
	log=$(log_of "$1")
	echo "$1: ${commands[$1]} >$log"
	set -m # a process group of its own, so that an interruption reaches all of the part
	# Labs beside each other cannot share a name. Without one, each test takes a name of its own.
	PGSQLMS_LAB=${PGSQLMS_LAB:+$PGSQLMS_LAB$lane} bash -c "${commands[$1]}" >"$log" 2>&1 9>&- &
	set +m
	running[lane]=$1 pids[lane]=$! began[lane]=$SECONDS
}

# finish LANE keeps the result of a part that has ended.
finish() {
	local part=${running[$1]} seconds=$((SECONDS - began[$1])) result=passed
	wait "${pids[$1]}" || result=failed
	unset "running[$1]"
	[ "$(sources)" = "$tested" ] ||
		die "the sources have changed while $part ran, so its result is not kept:" $'\n'"$(git status --short)"
	[ "$result" = passed ] || tail -n 30 "$(log_of "$part")"
	echo "$result $seconds" >>"$out/$part.result"
	echo "$part: $result after $seconds s"
}

# await COUNT returns when no more parts than that run. It polls, because "wait -n" can miss a part that has ended.
await() {
	local lane
	while [ "${#running[@]}" -gt "$1" ]; do
		sleep 0.1
		for lane in "${!running[@]}"; do
			kill -0 "${pids[lane]}" 2>/dev/null || finish "$lane"
		done
	done
}

end_parts() {
	local pid
	for pid in $(jobs -p); do kill -- "-$pid" 2>/dev/null || true; done
	wait
}

run() {
	local part
	for part in "${chosen[@]}"; do
		if [ "$(count "$part" passed)" != 0 ]; then
			kept[$part]=yes
		elif [ "${kinds[$part]}" = beside ]; then
			await $((LAB_JOBS - 1))
			start "$part"
		else
			await 0
			start "$part"
			await 0
		fi
	done
	await 0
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
	[ "$mode" != run ] || printf "$row" 'this run' '' "$SECONDS" "  $(((SECONDS + 30) / 60)) min"
	[[ $tested != *-dirty-* ]] || echo "uncommitted changes have results of their own; see git status"
	echo "$tested, ${#chosen[@]} of ${#names[@]} parts:" \
		"${total[passed]} passed, ${total[failed]} failed, ${total['not run']} not run"
	[ "${total[passed]}" = "${#chosen[@]}" ]
}

[[ $# -ge 2 && $1 =~ ^(run|table|list)$ ]] || die "usage: $0 run|table|list PROGRAM [PATTERN...]"
[[ $LAB_JOBS =~ ^[1-9]$ ]] || die "LAB_JOBS is $LAB_JOBS, expected 1 to 9"
mode=$1
parts=$("$2") || die "$2 cannot list the parts"
shift 2
names=() chosen=() running=() pids=() began=()
declare -A kinds commands kept
while read -r name kind command; do
	names+=("$name")
	kinds[$name]=$kind commands[$name]=$command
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
	trap end_parts EXIT
	trap 'end_parts; table || true; exit 130' INT TERM HUP
	run
fi
table
