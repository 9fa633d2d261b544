#!/bin/sh
# Writes the checksums of a directory of packages, and makes it a repository: tools/repositories.sh DIRECTORY
# KEY names a secret key of gpg. With it, the rpms and the checksums are signed, and the directory is a signed
# repository for apt and dnf. Without it, the directory is an unsigned one for apt, with the same bytes in every build.
# SOURCE_DATE_EPOCH is the repository's date. tools/repositories.sh --check only checks that KEY can be used.
set -eu

[ $# = 1 ] || { echo "usage: $0 DIRECTORY | --check" >&2; exit 2; }
key=${KEY:-}

if [ -n "$key" ]; then
	for program in gpg:gnupg rpmsign:rpm createrepo_c:createrepo-c dpkg-deb:dpkg; do
		command -v "${program%:*}" >/dev/null ||
			{ echo "$0: KEY needs ${program%:*}, from Debian's package ${program#*:}" >&2; exit 1; }
	done
	found=$(gpg --batch --with-colons --list-secret-keys -- "$key" 2>/dev/null | grep -c '^sec:' || true)
	[ "$found" = 1 ] || {
		echo "$0: KEY=$key names $found secret keys, expected one; gpg --list-secret-keys shows the fingerprints" >&2
		exit 1
	}
fi
[ "$1" != --check ] || exit 0
cd "$1"

# A signature changes the rpm, so it comes before the checksums.
[ -z "$key" ] || rpmsign --define "_gpg_name $key" --define "__gpg $(command -v gpg)" --addsign pgsqlms-*.rpm >&2
sha256sum pgsqlms* >SHA256SUMS

if command -v dpkg-deb >/dev/null && ls pgsqlms_*.deb >/dev/null 2>&1; then
	for deb in pgsqlms_*.deb; do
		dpkg-deb --field "$deb"
		printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' \
			"$deb" "$(stat -c %s "$deb")" "$(sha256sum "$deb" | cut -d' ' -f1)"
	done >Packages
	printf 'Origin: pgsqlms\nDate: %s\nSHA256:\n %s %s Packages\n' \
		"$(LC_ALL=C date -u -d "@$SOURCE_DATE_EPOCH" '+%a, %d %b %Y %H:%M:%S UTC')" \
		"$(sha256sum Packages | cut -d' ' -f1)" "$(stat -c %s Packages)" >Release
fi
[ -n "$key" ] || exit 0

createrepo_c --quiet --revision "$SOURCE_DATE_EPOCH" .
sign() { gpg --yes --armor --digest-algo SHA256 --local-user "$key" "$@"; }
sign --output InRelease --clearsign Release
sign --detach-sign repodata/repomd.xml
sign --detach-sign SHA256SUMS
gpg --armor --export -- "$key" >signing-key.asc
