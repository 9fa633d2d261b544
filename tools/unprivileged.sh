#!/usr/bin/env bash
# Runs a command in a copy of this checkout, as the user nobody and with no network but the loopback interface:
# tools/unprivileged.sh COMMAND...
# Root calls it. The checkout, Go and its caches may lie where only root can go, so the user gets copies.
set -euo pipefail

go=${GO:-go}
PATH=$PATH:/usr/sbin:/sbin
as_nobody=(setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups)
umask 022
home=$(mktemp -d /tmp/pgsqlms-user.XXXXXX)
trap 'rm -rf "$home"' EXIT

mkdir "$home/src"
git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$home/src"

"$go" list -deps -test ./... >/dev/null # downloads the modules
modules=$("$go" env GOMODCACHE)
GOMODCACHE=$home/go/pkg/mod GOPROXY=file://$modules/cache/download "$go" list -deps -test ./... >/dev/null

goroot=$("$go" env GOROOT)
if ! "${as_nobody[@]}" test -x "$goroot/bin/go"; then
	cp -RL "$goroot" "$home/goroot"
	goroot=$home/goroot
fi
chown -R nobody: "$home"

cd "$home/src"
unshare --net sh -ec 'ip link set lo up; exec "$@"' sh "${as_nobody[@]}" \
	env -i HOME="$home" USER=nobody PATH="$goroot/bin:/usr/local/bin:/usr/bin:/bin" GOPROXY=off \
	RAPID_SEED="${RAPID_SEED:-1}" "$@"
