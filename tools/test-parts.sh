#!/usr/bin/env bash
# Prints the parts of "make test-full" as lines of "NAME COMMAND", the cheap ones first. Each command builds what it
# needs, so that it can run alone on a new machine.
set -euo pipefail

for target in fmt-check lint workflow-check tidy-check grafana unit unprivileged fuzz race realpg guards; do
	echo "$target make $target"
done
echo 'properties make unit RAPID_SEED=0 PGSQLMS_FULL='
echo 'seeds make sim FOR=1h'
tools/lab-test.sh list | sed 's/.*/& make lab-test LABS=&/'
echo 'cookbook make cookbook'
echo 'soak make soak'
for mode in sync async; do
	echo "faults-$mode make faults FAULTSFLAGS='-mode $mode -name $mode -evidence test-out/faults-$mode'"
done
tools/matrix.sh list | tr ' ' '\n' | sed 's/.*/matrix-& make matrix SLICE=&/'
