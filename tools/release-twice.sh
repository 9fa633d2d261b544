#!/bin/sh
# Makes the release of HEAD in two clones, the second with an empty build cache, and compares the bytes.
set -eu

here=$(cd "$(dirname "$0")/.." && pwd -P)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkdir -p "$here/.cache" # of the packager

# release NAME
release() {
	git clone --quiet --no-tags "$here" "$dir/$1"
	ln -s "$here/.cache" "$dir/$1/.cache"
	echo .cache >>"$dir/$1/.git/info/exclude"
	make -C "$dir/$1" release
	test -f "$dir/$1/dist/pgsqlms_$("$dir/$1/tools/version.sh")_amd64.deb"
}

release first
export GOCACHE="$dir/cache"
release second
diff -r "$dir/first/dist" "$dir/second/dist"
