#!/usr/bin/env bash
# Lists the parts of the tests:
#
#   tools/test-parts.sh                 all, as lines of "NAME alone|beside COMMAND" for tools/run-parts.sh
#   tools/test-parts.sh release         the names of those that a release needs
#   tools/test-parts.sh night DAY...    the same, and each day's share of the others; Monday is 1
set -euo pipefail

# In the order in which they run. Of those that run beside each other, the longest begin first.
release='workflow-check tidy-check grafana seeds realpg test lab-packages
	restore-main faults-main matrix-paf hosts-migration hosts-quickstart lab-mixed'

# A part with "beside" has one lab that mostly waits. It must not replace what make has built before the run.
all() {
	local target mode
	for target in workflow-check tidy-check grafana unit unprivileged fuzz race realpg guards cookbook soak; do
		echo "$target alone make $target"
	done
	echo 'test alone make test PGSQLMS_FULL='
	echo 'properties alone make unit RAPID_SEED=0 PGSQLMS_FULL='
	echo 'seeds alone make sim FOR=6m'
	echo 'seeds-long alone make sim FOR=1h'
	# lab-packages compiles the program for two architectures.
	tools/lab-test.sh list | awk '{ print $1, ($1 == "lab-packages" ? "alone" : "beside"), "tools/lab-test.sh", $1 }'
	echo "restore-main beside ${GO:-go} test -tags lab -count=1 -v -timeout 2h -run '^TestRestoreOnHosts\$'" \
		"-skip '^TestRestoreOnHosts\$/^(barman|slot|rsync)-' ./test/pages"
	echo "faults-main beside make faults SCENARIOS='F1 F5 F6 F10 F17 F18 F23'" \
		"FAULTSFLAGS='-mode sync -name main -evidence test-out/faults-main'"
	for mode in sync async; do
		echo "faults-$mode alone make faults FAULTSFLAGS='-mode $mode -name $mode -evidence test-out/faults-$mode'"
	done
	tools/matrix.sh list | tr ' ' '\n' |
		awk '{ print "matrix-" $1, ($1 == "paf" ? "beside" : "alone"), "make matrix SLICE=" $1 }'
}

# shellcheck disable=SC2086 # a list of names
of_release() { printf '%s\n' $release; }

if [ $# = 0 ]; then
	all
elif [ "$*" = release ]; then
	of_release
elif [[ $* =~ ^night(\ [1-7])+$ ]]; then
	others=$(all | cut -d ' ' -f 1 | grep -Fvx "$(of_release)")
	of_release
	for day in "${@:2}"; do awk -v day="$day" 'NR % 7 == day % 7' <<<"$others"; done
else
	echo "usage: $0 [release | night DAY...], with days from 1 to 7" >&2
	exit 2
fi
