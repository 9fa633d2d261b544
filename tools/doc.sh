#!/bin/sh
# Puts the pages together as packages and archives have them: tools/doc.sh [--for-site] DIRECTORY
# docs/dev, which is for developers of the project, stays out. Links to it, to CONTRIBUTING.md and to sources become
# plain text. Except for a site, the pages are also prepared for being read as text.
set -eu

as_text=true
[ "${1:-}" != --for-site ] || { as_text=false; shift; }
[ $# = 1 ] || { echo "usage: $0 [--for-site] DIRECTORY" >&2; exit 2; }
mkdir -p "$1"
cp -r README.md CHANGELOG.md SECURITY.md LICENSE docs "$1"
rm -rf "$1/docs/dev"
find "$1/README.md" "$1/CHANGELOG.md" "$1/docs" -name '*.md' -exec \
	sed -i -e 's,\[\([^]]*\)\](CONTRIBUTING.md),\1,g' \
	-e 's,\[\([^]]*\)\](\(\.\./\)*\(docs/\)\{0\,1\}\(dev\|cmd\|internal\|metadata\|test\|tools\)/[^)]*),\1,g' {} +
! $as_text || find "$1" -name '*.md' | while read -r page; do
	awk -f tools/plain.awk "$page" >"$page.new"
	mv "$page.new" "$page"
done
chmod -R u=rwX,go=rX "$1" # whatever the umask of the checkout was
