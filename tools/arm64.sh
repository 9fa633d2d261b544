#!/bin/sh
# Tries the agent for arm64 as far as an emulator goes: the tests that need nothing but the program, and the program
# itself. Clusters and PostgreSQL are not emulated.
set -eu

emulator=$(command -v qemu-aarch64 || command -v qemu-aarch64-static) || {
	echo "$0: found no qemu-aarch64; on Debian it is in the package qemu-user" >&2
	exit 1
}
go=${GO:-go}
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
export GOARCH=arm64 CGO_ENABLED=0

"$go" build -trimpath -o "$dir/pgsqlms" ./cmd/pgsqlms
"$emulator" "$dir/pgsqlms" --version
"$emulator" "$dir/pgsqlms" meta-data >"$dir/arm64.xml"
GOARCH='' "$go" build -trimpath -o "$dir/native" ./cmd/pgsqlms
"$dir/native" meta-data | cmp - "$dir/arm64.xml"
code=0
OCF_RESKEY_crm_feature_set=3.16.1 OCF_RESKEY_bindir=/nowhere \
	"$emulator" "$dir/pgsqlms" validate-all 2>"$dir/said" || code=$?
cat "$dir/said"
[ $code = 5 ] || { echo "$0: validate-all ended with $code, expected 5 for programs that are not there" >&2; exit 1; }

# The election is played by its cases alone: the model of it draws thousands of worlds, which takes an emulator hours.
"$go" test -exec "$emulator" \
	./internal/ocf ./internal/resource/parameters ./internal/store/journal ./internal/pg/... ./internal/crm
"$go" test -exec "$emulator" -run "Scenarios|Record|Rule" ./internal/election
