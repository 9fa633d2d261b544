//go:build lab

package pages

import (
	"github.com/stretchr/testify/assert"
)

// replayLagAlerts pauses the replay on a standby. The rule that the page gives for that is then pending, on its way to
// fire, and only for that node.
func (r *reader) replayLagAlerts() {
	const alerts = `promtool query instant http://localhost:9090 'count by (node) (ALERTS{alertname="PostgreSQLReplayLag"})'`
	r.sqlOn("n3", "select pg_wal_replay_pause()")
	r.sqlOn("n1", "select pg_logical_emit_message(true, '', repeat('x', 300 << 20))")
	r.asked(balancer, 0, "only n3", "echo only $("+alerts+` | cut -d '"' -f 2 | sort)`)
	r.sqlOn("n3", "select pg_wal_replay_resume()")
	r.asked(balancer, 0, "", "pending=$("+alerts+`); [ -z "$pending" ]`)
}

// dailyCheck lets the package's timer fire twice: in a cluster that is well, and after the page's trial of the alert.
func (r *reader) dailyCheck() {
	const timer, soon = "pgsqlms-check.timer", "/run/systemd/system/pgsqlms-check.timer.d"
	fires := func(result string) {
		last := "systemctl show pgsqlms-check --property InvocationID"
		r.as("n1", last+" >/run/last-check; systemctl restart "+timer)
		r.asked("n1", 0, "Result="+result, "! "+last+" | cmp -s /run/last-check && "+
			"[ $(systemctl is-active pgsqlms-check) != activating ] && "+
			"{ journalctl -n 40 -u pgsqlms-check; systemctl show pgsqlms-check --property Result; }")
	}
	r.as("n1", "systemctl enable --now "+timer)
	assert.Regexp(r.t, ` 06:(0\d|10):`, r.output("n1", "systemctl show "+timer+" --property NextElapseUSecRealtime"))
	r.as("n1", "mkdir -p "+soon+`; printf '[Timer]\nOnActiveSec=1\nAccuracySec=1\nRandomizedDelaySec=0\n' >`+soon+
		"/soon.conf; systemctl daemon-reload")
	fires("success")

	r.sqlOn("n1", "create role hasty login; alter role hasty set synchronous_commit = off")
	fires("exit-code")
	r.typeFromText("monitoring.md", "n1", "journalctl -u pgsqlms-check")
	assert.Contains(r.t, r.said, "hasty")
	r.sqlOn("n1", "drop role hasty")
	r.as("n1", "systemctl disable --now "+timer+"; systemctl reset-failed pgsqlms-check; rm -r "+soon)
}
