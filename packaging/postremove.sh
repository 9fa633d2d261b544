#!/bin/sh
# After the package is gone, or another version has taken its place: systemd reads the units that go with the program
# that is there. What the agent has made is removed with the deb's "purge", and only then.
set -e
[ ! -d /run/systemd/system ] || timeout -k 1 30 systemctl daemon-reload </dev/null || true
# The agent of the virtual IP stays while a resource has it, as after a return to PAF.
case $1 in
remove | purge | 0)
	grep -qs -D skip ' type="pgsqlms-ip"' /var/lib/pacemaker/cib/cib.xml ||
		rm -f /usr/lib/ocf/resource.d/heartbeat/pgsqlms-ip
	# The state files say that no node runs PAF, and a second migration would believe that.
	rm -f /run/resource-agents/pgsqlms-*.json
	;;
esac
[ "$1" = purge ] || exit 0
rm -rf /var/log/pgsqlms /var/lib/pgsqlms /var/lib/pacemaker/pgsqlms
