#!/bin/sh
# Tries other releases of Debian, PostgreSQL and Pacemaker, and PAF, in slices: tools/matrix.sh [SLICE...]
# Without a name it plays all, which takes hours; "list" lists them. The result of each is a line of a table, and its
# log is in the directory OUT.
set -u

# Debian 12 and its PostgreSQL 15 have no slice: all other tests run on them.
releases='bullseye trixie testing'
out=${OUT:-matrix-out}
go=${GO:-go}

slices() {
	for major in 12 13 14 16 17 18 19; do
		echo "postgresql-$major"
	done
	for release in $releases; do
		echo "$release-quickstart $release-e2e $release-faults"
	done
	echo 'cluster-19 logical paf pacemaker postgresql-minor arm64 release'
}

# tests TAGS PACKAGE PATTERN: in the cluster's lab, to their end or their own bounds
tests() {
	"$go" test -tags "$1" -count=1 -v -timeout 3h -run "$3" "$2"
}

play() {
	case $1 in
	postgresql-minor) tests lab,matrix ./test/pages '^TestMinorUpgradeOfPostgreSQL$' ;;
	postgresql-*) GO="$go" tools/postgresql.sh "${1#postgresql-}" tools/realpg.sh ;;
	cluster-*)
		tools/postgresql.sh "${1#cluster-}" "$go" test -tags lab,matrix -count=1 -v -timeout 3h \
			-run '^TestClusterOfAnotherPostgreSQL$' ./test/mixed
		;;
	*-quickstart) PGSQLMS_SUITE=${1%-quickstart} tests lab ./test/pages '^TestManualSetupDebian$' ;;
	*-e2e) PGSQLMS_SUITE=${1%-e2e} tests lab ./test/e2e . ;;
	*-faults) bin/faults -suite "${1%-faults}" -name "${1%-faults}" -mode sync -brief ${FAULTSFLAGS:-} ;;
	logical) tests lab,matrix ./test/topology/logical . ;;
	paf) tests lab,matrix ./test/mixed '^(TestFromPAFAndBack|TestFromAsynchronousPAFAndBack)$' ;;
	pacemaker) tests lab,matrix ./test/mixed '^TestPacemakerIsUpgradedNodeByNode$' ;;
	release) GO="$go" tools/release-twice.sh ;;
	arm64) GO="$go" tools/arm64.sh ;;
	*) echo "no slice $1, expected some of:" $(slices) >&2; return 2 ;;
	esac
}

[ "${1:-}" = list ] && { slices; exit; }
[ $# -gt 0 ] || set -- $(slices)
mkdir -p "$out"
failed=0
for slice in "$@"; do
	began=$(date +%s)
	if play "$slice" >"$out/$slice.log" 2>&1; then result=passed; else result="failed, see $out/$slice.log" failed=1; fi
	[ "$result" = passed ] || tail -n 200 "$out/$slice.log"
	printf '| %-18s | %s | %d s |\n' "$slice" "$result" "$(($(date +%s) - began))" | tee -a "$out/table.md"
done
exit $failed
