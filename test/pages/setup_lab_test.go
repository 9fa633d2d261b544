//go:build lab

package pages

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// pgdgService leaves a host as it is after the PGDG's packages were installed, with Debian's programs behind their
// paths. A drop-in names another data directory. pg_basebackup is slowed down, so that a clone takes some seconds.
const pgdgService = `pg_dropcluster --stop 15 main; systemctl disable --now postgresql; rm -rf /etc/postgresql
	mkdir -p /usr/pgsql-15/bin /etc/systemd/system/postgresql-15.service.d; ln -s /usr/lib/postgresql/15/bin/* /usr/pgsql-15/bin/
	mv /usr/lib/postgresql/15/bin/initdb /usr/lib/postgresql/15/bin/initdb.real; ln -sf /usr/lib/postgresql/15/bin/initdb.real /usr/pgsql-15/bin/initdb
	rm /usr/pgsql-15/bin/pg_basebackup
	printf '#!/bin/sh\nexec /usr/lib/postgresql/15/bin/pg_basebackup --max-rate=6M "$@"\n' | install /dev/stdin /usr/pgsql-15/bin/pg_basebackup
	install -d -o postgres -g postgres /var/lib/pgsql /srv/pg; sed -i 's,:/var/lib/postgresql:,:/var/lib/pgsql:,' /etc/passwd
	printf '%s\n' [Service] Type=notify User=postgres Environment=PGDATA=/var/lib/pgsql/15/data/ 'ExecStart=/usr/pgsql-15/bin/postgres -D ${PGDATA}' \
		KillMode=mixed KillSignal=SIGINT [Install] WantedBy=multi-user.target >/usr/lib/systemd/system/postgresql-15.service
	printf '[Service]\nEnvironment=PGDATA=/srv/pg/data/\n' >/etc/systemd/system/postgresql-15.service.d/override.conf
	su - postgres -c '/usr/pgsql-15/bin/initdb --no-sync -D /srv/pg/data'
	systemctl daemon-reload; systemctl enable --now postgresql-15`

// init and join take their instances from the PGDG's service. Their nodes lose power in the middle, and the same
// commands go on.
func TestSetupContinuesAfterAPowerLossOnHosts(t *testing.T) {
	h := serviceHosts{newHosts(t, "p", lab.HostsInstalled)}
	h.startPacemaker(10, pgdgService)
	h.as("n1", `su - postgres -c "psql -c 'create table orders as select 7 n'"`)

	const initialize = "pgsqlms init --yes --virtual-ip 192.0.2.10"
	h.losePowerIn("n1", initialize, `grep -q ' s  disable postgresql-15' /root/out`)
	h.losePowerIn("n1", initialize, "test -e /srv/pg/data/standby.signal")
	h.as("n1", initialize)
	h.until("primary n1")

	h.losePowerIn("n2", "pgsqlms join --yes", "test -e /srv/pg/data/backup_label")
	assert.Contains(t, h.output("n2", "pgsqlms join --yes --verbose"), "what an interrupted run has left")

	shown, err := h.block("n3", step{script: "pgsqlms join", answers: []answer{{"yes or no:", "yes"}}})
	require.NoError(t, err)
	assert.Regexp(t, `\r\[#+\.+\] copied .* of .* left`, shown, "the progress bar")

	h.until("ready", "primary n1", "streams n2 n3")
	for _, n := range h.Nodes() {
		h.eventually(n.Name, `su - postgres -c "psql -Atc \"select n, current_setting('data_directory') from orders\""`,
			"7|/srv/pg/data")
		h.eventually(n.Name, "systemctl show --property=UnitFileState,ActiveState postgresql-15 | sort | xargs",
			"ActiveState=inactive UnitFileState=disabled")
		assert.Empty(t, h.remedies(n.Name, "service", "mounts"))
	}
}

// losePowerIn starts a command, whose output goes to /root/out, and freezes it once a script succeeds. Then the node
// loses its power, and boots again when Pacemaker has nothing left to do. It fences the node only if there is a
// resource.
func (h serviceHosts) losePowerIn(node, command, reached string) {
	h.t.Helper()
	h.as(node, `: >/root/out; setsid `+command+` >/root/out 2>&1 & pid=$!
		for try in $(seq 6000); do if `+reached+`; then kill -STOP -$pid; exit; fi; sleep 0.01; done; cat /root/out; exit 1`)
	require.NoError(h.t, h.PullCord(h.ctx, node))
	said := h.ReadLog(node, "/root/out")
	h.t.Logf("%s lost its power after:\n%s", node, said)
	require.NotContains(h.t, said, "done in")
	require.NoError(h.t, lab.Await(h.ctx, stateBound, time.Second, func(ctx context.Context) error {
		_, err := h.Run(ctx, "n3", "sh", "-c", `crm_mon --output-as=xml | grep 'node name="`+node+
			`".* online="false"' && crm_resource --wait --timeout 5s`)
		return err
	}))
	require.NoError(h.t, h.PlugCord(h.ctx, node))
	require.NoError(h.t, h.AwaitBoot(h.ctx, node))
	h.until("online n1 n2 n3")
}
