#!/bin/sh
# Makes the deb and the rpm for one architecture: tools/packages.sh GOARCH BINARY NFPM DIRECTORY
# VERSION and SOURCE_DATE_EPOCH are the commit's unless they are set. MAINTAINER is who hears of faults.
set -eu

[ $# = 4 ] || { echo "usage: $0 GOARCH BINARY NFPM DIRECTORY" >&2; exit 2; }
GOARCH=$1 binary=$2 nfpm=$3 directory=$4
go=${GO:-go}

VERSION=${VERSION:-$(tools/version.sh)}
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(tools/version.sh --time)}
STAGE=$directory/stage/$GOARCH
MAINTAINER=${MAINTAINER:-the pgsqlms authors <pgsqlms@localhost>}
export GOARCH VERSION SOURCE_DATE_EPOCH STAGE MAINTAINER

rm -rf "$STAGE"
mkdir -p "$STAGE/man"
cp "$binary" "$STAGE/pgsqlms"
for page in man/*.[78]; do
	gzip -9 -n -c "$page" >"$STAGE/$page.gz"
done

# The binary may be one for another architecture, so a build for this machine prints the scripts.
mkdir "$STAGE/completions"
for shell in bash zsh fish; do
	GOARCH='' "$go" run ./cmd/pgsqlms completion "$shell" >"$STAGE/completions/pgsqlms.$shell"
done

tools/doc.sh "$STAGE/doc"

# The licenses of everything that is linked: ours, the modules' and, for its library, Go's.
{
	cat LICENSE
	"$go" version -m "$binary" | awk '$1 == "dep" { print $2 }' | while read -r module; do
		printf '\n\n%s is part of the program:\n\n' "$module"
		cat "$("$go" list -m -f '{{.Dir}}' "$module")"/LICENSE*
	done
	printf '\n\nThe library of Go is part of the program:\n\n'
	cat "$("$go" env GOROOT)/LICENSE"
} >"$STAGE/copyright"

# Directories keep their own times otherwise.
find "$STAGE" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +

for packager in deb rpm; do
	"$nfpm" package --config packaging/nfpm.yaml --packager "$packager" --target "$directory"
done
