#!/bin/sh
# Runs a test binary in a throw-away root of the lab's Debian tree: "go test -exec tools/in-sandbox.sh ...". So the
# tests find a real PostgreSQL and may do as root what they like, while this machine needs neither and keeps nothing of
# it.
#
# go test calls this in the package's directory, with the binary and its arguments. The checkout is seen in there under
# the same path, read-only.
#
# PGSQLMS_SUITE is the tree's Debian release, this machine's if it is not set. PGSQLMS_BINDIR has the programs of
# another PostgreSQL on this machine, which is then tested instead of the tree's.
set -eu

binary=$1
shift
checkout=$(cd "$(dirname "$0")/.." && pwd)

if [ -n "${PGSQLMS_BINDIR:-}" ]; then
	top=$(dirname "$PGSQLMS_BINDIR")
	set -- -bind "$top:$top" -env "PGSQLMS_BINDIR=$PGSQLMS_BINDIR" -- "/tested/$(basename "$binary")" "$@"
else
	set -- -- "/tested/$(basename "$binary")" "$@"
fi

exec "$checkout/bin/lab" sandbox \
	-env "PGSQLMS_FULL=${PGSQLMS_FULL:-}" \
	-env "PGSQLMS_GUARD_OFF=${PGSQLMS_GUARD_OFF:-}" \
	-bind "$checkout:$checkout" \
	-bind "$(dirname "$binary"):/tested" \
	-dir "$PWD" \
	"$@"
