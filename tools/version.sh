#!/bin/sh
# Prints the version of this source tree, in a form that dpkg and rpm sort alike. The number is in cmd/pgsqlms/VERSION.
#
#   1.2.3              at the commit that has set the number, and without git
#   1.2.3+4.g0123abcd  four commits later; with .dirty if files have changed since
#
# With --time, it prints the time for the files of a package, in seconds since 1970.
set -eu

cd "$(dirname "$0")/.."
file=cmd/pgsqlms/VERSION
number=$(cat $file)

# Without a .git here, git would describe a repository that only surrounds this tree.
head=
if [ -e .git ]; then
	head=$(git rev-parse --verify HEAD) ||
		echo "warning: git cannot read this clone, so version $number names no commit" >&2
fi

if [ "${1:-}" = --time ]; then
	if [ -n "$head" ]; then git log -1 --format=%ct; else stat -c %Y $file; fi
	exit
fi
[ -n "$head" ] || { echo "$number"; exit; }

base=$(git rev-list -1 HEAD -- $file)
count=$(git rev-list --count "$base..HEAD")
dirty=
git diff --quiet HEAD -- || dirty=.dirty

# The oldest commit of a shallow clone seems to add every file.
if grep -qsx "$base" "$(git rev-parse --git-path shallow)"; then
	echo "warning: this clone is too shallow to count the commits since $number, so its package may not" \
		"upgrade an earlier build; run git fetch --unshallow" >&2
elif [ "$count$dirty" = 0 ]; then
	echo "$number"
	exit
fi
printf '%s+%s.g%.8s%s\n' "$number" "$count" "$head" "$dirty"
