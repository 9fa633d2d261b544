#!/usr/bin/env bash
# Records "pgsqlms status --watch" during a real failover, as an animated picture: tools/recording.sh FILE
# It needs bin/lab and bin/pgsqlms, root, and termtosvg.
set -euo pipefail

[ $# = 1 ] || { echo "usage: $0 FILE" >&2; exit 2; }
name=recording
lab() { command=$1; shift; bin/lab "$command" --name $name "$@"; }

trap 'lab down' EXIT
trap 'exit 130' HUP INT TERM
lab up --init --agent bin/pgsqlms

# The pauses are for the viewer. termtosvg ends with its input, which the pipe keeps open.
{
	exec 3>&1 >&2 </dev/null
	sleep 5
	lab kill-node n1
	lab wait
	sleep 3
	lab boot n1
	lab wait -all
	sleep 6
} | termtosvg "$1" --screen-geometry 104x20 --template base16_default_dark --min-frame-duration 200 \
	--command "bin/lab exec --name $name n2 -- env TERM=xterm COLUMNS=104 pgsqlms status --watch"
