#!/bin/sh
# Unpacks a PostgreSQL from Debian's unstable or experimental into a directory:
# tools/debian-postgresql.sh MAJOR DIRECTORY
#
# Those packages need a newer C library than this machine's. So their libraries are unpacked with them, and patchelf
# makes the programs use these. apt works in a temporary directory, and nothing is installed.
set -eu

[ $# = 2 ] || { echo "usage: $0 MAJOR DIRECTORY" >&2; exit 2; }
major=$1 dir=$2
# shellcheck disable=SC2016 # apt's own placeholder
mirror=${PGSQLMS_LAB_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)}
[ -n "$mirror" ] ||
	{ echo "$0: apt knows no mirror of Debian; run apt-get update, or set PGSQLMS_LAB_MIRROR" >&2; exit 1; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial" "$work/archives/partial" "$dir"
chmod 755 "$work"
[ "$(id -u)" != 0 ] || chown _apt "$work/archives" # root's apt downloads as that user
: >"$work/status"
for suite in unstable experimental; do
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main"
done >"$work/sources.list"

private() {
	tool=$1
	shift
	"$tool" -qq -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State="$work" \
		-o Dir::State::status="$work/status" -o Dir::Cache="$work" "$@"
}
private apt-get update

# apt cannot resolve these suites during each of their transitions. The libraries alone are enough.
packages="postgresql-$major postgresql-client-$major patchelf"
# shellcheck disable=SC2086 # lists of names
{
	needed=$(private apt-cache depends --recurse --important $packages |
		grep -E '^(lib|zlib)' | grep -vE 'perl|^libpq5$')
	(cd "$work/archives" && private apt-get download $packages $needed &&
		private apt-get --target-release experimental download libpq5)
}
for package in "$work"/archives/*.deb; do
	dpkg-deb --extract "$package" "$dir"
done

programs=usr/lib/postgresql/$major/bin
libraries=$(dirname "$dir"/usr/lib/*/libc.so.6)
loader=$(echo "$libraries"/ld-linux*)
for program in "$dir/$programs"/*; do
	# Unlike RUNPATH, RPATH also counts for what the libraries and the server's modules need.
	"$loader" --library-path "$libraries" "$dir/usr/bin/patchelf" \
		--set-interpreter "$loader" --force-rpath --set-rpath "$libraries" "$program"
done
ln -sfn "$programs" "$dir/bin"
