#!/bin/sh
# Runs a command with a PostgreSQL of another major version for the tests: tools/postgresql.sh MAJOR COMMAND...
#
# 15 is that of Debian 12, in the lab's tree. 19 is from Debian's experimental, and the others are from conda-forge,
# which needs micromamba. They stay in .cache/postgresql-MAJOR.
set -eu

[ $# -ge 2 ] || { echo "usage: $0 MAJOR COMMAND..." >&2; exit 2; }
major=$1
shift

# The tests of Pacemaker's tools among them are written for that release's.
export PGSQLMS_SUITE=bookworm
[ "$major" != 15 ] || exec "$@"

here=$(cd "$(dirname "$0")/.." && pwd -P)
dir=$(mkdir -p "$here/.cache" && cd "$here/.cache" && pwd -P)/postgresql-$major
if [ ! -x "$dir/bin/postgres" ] && [ "$major" = 19 ]; then
	rm -rf "$dir"
	"$here/tools/debian-postgresql.sh" "$major" "$dir"
elif [ ! -x "$dir/bin/postgres" ]; then
	command -v micromamba >/dev/null || {
		echo "$0: PostgreSQL $major is not in Debian 12, and micromamba, which gets it from conda-forge, is not" \
			"installed; https://mamba.readthedocs.io has it. Or set PGSQLMS_BINDIR to the programs of your own," \
			"and run make realpg" >&2
		exit 1
	}
	rm -rf "$dir"
	micromamba create --yes --quiet --prefix "$dir" --override-channels --channel conda-forge "postgresql=$major" tzdata
fi
export PGSQLMS_BINDIR="$dir/bin"
exec "$@"
