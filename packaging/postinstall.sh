#!/bin/sh
# After the package's files are in place: systemd reads the units anew. Nothing is started or stopped.
#
# The agent of the virtual IP is a hard link that the package does not own, so that it outlasts a return to
# PAF (docs/dev/design.md).
agent=${PGSQLMS_AGENT_DIR:-/usr/lib/ocf/resource.d/heartbeat}/pgsqlms
ln -f "$agent" "$agent-ip" || exit
[ ! -d /run/systemd/system ] || timeout -k 1 30 systemctl daemon-reload </dev/null
exit 0
