#!/usr/bin/env bash
# Lists the tests that exist only with a build tag, as lines of "./PACKAGE TEST": tools/tagged-tests.sh TAG
# The other tests of their packages are run by "make unit".
set -euo pipefail

tag=${1:?"usage: $0 TAG, for example realpg or lab"}

test_files() {
	"${GO:-go}" list -e -tags "$1" -f '{{range .TestGoFiles}}{{$.ImportPath}}/{{.}}
{{end}}{{range .XTestGoFiles}}{{$.ImportPath}}/{{.}}
{{end}}' ./... | sed -n 's|^[^/]*/|./|p' | sort
}

with=$(test_files "$tag")
without=$(test_files '')
tests=$(comm -23 <(echo "$with") <(echo "$without") | xargs -r awk -F '[ (]' '
	/^func (Test|Fuzz|Example)/ && $2 != "TestMain" {
		package = FILENAME; sub("/[^/]*$", "", package); print package, $2
	}')
if [ -z "$tests" ]; then
	echo "$0: found no test with the build tag $tag, expected some" >&2
	exit 1
fi
echo "$tests"
