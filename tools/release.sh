#!/bin/sh
# Adds to the packages in a directory an archive for each architecture, the checksums of all, and, where dpkg-deb is
# there, the files that make the directory an apt repository: tools/release.sh DIRECTORY GOARCH...
set -eu

[ $# -ge 2 ] || { echo "usage: $0 DIRECTORY GOARCH..." >&2; exit 2; }
directory=$1
shift

version=${VERSION:-$(tools/version.sh)}
epoch=${SOURCE_DATE_EPOCH:-$(tools/version.sh --time)}

for arch in "$@"; do
	name=pgsqlms-$version-linux-$arch
	root=$directory/stage/$name
	mkdir -p "$root/man"
	tools/doc.sh "$root"
	cp "$directory/stage/$arch/pgsqlms" "$directory/stage/$arch"/completions/* packaging/pgsqlms[.-]* "$root"
	cp "$directory/stage/$arch/copyright" "$root/LICENSE"
	cp man/*.[78] "$root/man"
	chmod -R u=rwX,go=rX "$root"
	# The same commit gives the same bytes, whoever packs it and when.
	tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$epoch" -C "$directory/stage" -cf - "$name" |
		gzip -9 -n >"$directory/$name.tar.gz"
done

cd "$directory"
sha256sum pgsqlms* >SHA256SUMS
rm -rf stage build

if command -v dpkg-deb >/dev/null && ls pgsqlms_*.deb >/dev/null 2>&1; then
	for deb in pgsqlms_*.deb; do
		dpkg-deb --field "$deb"
		printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' \
			"$deb" "$(stat -c %s "$deb")" "$(sha256sum "$deb" | cut -d' ' -f1)"
	done >Packages
	printf 'Origin: pgsqlms\nDate: %s\nSHA256:\n %s %s Packages\n' \
		"$(LC_ALL=C date -u -d "@$epoch" '+%a, %d %b %Y %H:%M:%S UTC')" \
		"$(sha256sum Packages | cut -d' ' -f1)" "$(stat -c %s Packages)" >Release
fi
cat SHA256SUMS

case $version in
*+*)
	echo "warning: $version is no release: expected a clean checkout of the commit that has set" \
		"cmd/pgsqlms/VERSION" >&2
	;;
esac
