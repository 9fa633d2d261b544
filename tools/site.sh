#!/bin/sh
# Builds the manual as a site with a search: tools/site.sh DIRECTORY
# It needs mdBook, which reads lists and names anchors as GitHub does. Debian 12 has none, so micromamba gets it from
# conda-forge if it is not installed.
set -eu

[ $# = 1 ] || { echo "usage: $0 DIRECTORY" >&2; exit 2; }
site=$(realpath -m "$1")
PATH=$PATH:$PWD/.cache/mdbook/bin
if ! command -v mdbook >/dev/null; then
	command -v micromamba >/dev/null || {
		echo "$0: found neither mdbook nor micromamba; install mdBook, as with \"cargo install mdbook\"" >&2
		exit 1
	}
	micromamba create --yes --quiet --prefix "$PWD/.cache/mdbook" --override-channels --channel conda-forge mdbook=0.5
fi

book=$(mktemp -d)
trap 'rm -rf "$book"' EXIT
tools/doc.sh --for-site "$book/src"

# The sidebar is the manual's index: its headings, and the first link of each item.
{
	printf '# Summary\n\n[pgsqlms](README.md)\n[The manual](docs/README.md)\n'
	sed -n -E -e 's,^## ,\n# ,p' -e 's,^(-|[0-9]+\.) (\[[^]]*\])\(([^)]*)\).*,- \2(docs/\3),p' docs/README.md |
		sed 's,docs/\.\./,,'
} >"$book/src/SUMMARY.md"

# The default preprocessors would rename README.md, but not the links to it.
cat >"$book/book.toml" <<'END'
[book]
title = "pgsqlms"

[build]
create-missing = false
use-default-preprocessors = false

[output.html]
additional-css = ["site.css"]
no-section-label = true
smart-punctuation = false
END
# Output has up to 100 columns. Commands have a colored edge, output has none, and files have a frame.
cat >"$book/site.css" <<'END'
:root { --content-max-width: 940px; }
pre > code { border: 1px solid var(--table-border-color); }
pre > code.language-sh, pre > code.language-sql { border: 0; border-left: 4px solid var(--links); }
pre > code.language-text, pre > code.language-console { border: 0; background: none; }
END
mdbook build --dest-dir "$site" "$book"
