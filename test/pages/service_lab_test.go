//go:build lab

package pages

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// PostgreSQL among systemd's units: its limits, its volume, the distribution's service and its packages. Each part goes
// on with the cluster of the one before.
func TestPostgreSQLAmongUnitsOnHosts(t *testing.T) {
	h := serviceHosts{newHosts(t, "s", lab.HostsInstalled)}
	h.setUp()
	for _, part := range []func(){h.lateVolume, h.limits, h.packageUpgrade, h.reload, h.startedByHand} {
		began := time.Now()
		part()
		t.Logf("%.1f s", time.Since(began).Seconds())
	}
}

type serviceHosts struct{ *reader }

// Lines of the scripts that the test runs on a host.
const (
	postmasterOfHost = `pid=$(head -n 1 /var/lib/postgresql/15/main/postmaster.pid); `
	// Without CAP_SYS_RESOURCE a score can only be raised, and a hard limit only lowered.
	dropInOfPostgres = `mkdir -p /etc/systemd/system/postgresql@15-main.service.d
		printf '[Service]\nOOMScoreAdjust=200\nEnvironment=PG_OOM_ADJUST_VALUE=500\nLimitNOFILE=2000:3000\n' \
			>/etc/systemd/system/postgresql@15-main.service.d/override.conf`
)

// setUp makes a cluster. Nothing is to be fenced, so the timeouts are long.
func (h serviceHosts) setUp() {
	h.startPacemaker(60, dropInOfPostgres)
	h.as("n1", "pgsqlms init --yes --virtual-ip 192.0.2.10")
	h.as("n2", "pgsqlms join --yes")
	h.as("n3", "pgsqlms join --yes")
	h.until("ready", "idle")
	assert.Empty(h.t, h.remedies("n1", "fence devices", "service", "mounts"))
}

// startPacemaker installs the package, runs a script on each node, and starts a cluster whose only fencing is the
// watchdog.
func (h serviceHosts) startPacemaker(watchdogSeconds int, script string) {
	h.as("n1", "corosync-keygen")
	require.NoError(h.t, h.copy("n1", "/etc/corosync/authkey", []string{"n2", "n3"}))
	require.NoError(h.t, h.run(step{words: []string{"n1", "n2", "n3"}, together: true, script: `
		systemctl stop pacemaker corosync pcsd
		rm -f /var/lib/pacemaker/cib/*
		dpkg --force-unsafe-io --install ` + packageOnPages + `
		{
			printf 'totem {\nversion: 2\ncluster_name: pg\ntoken: 10000\n}\nquorum {\nprovider: corosync_votequorum\n}\nnodelist {\n'
			for n in 1 2 3; do printf 'node {\nname: n%s\nring0_addr: n%s\nnodeid: %s\n}\n' $n $n $n; done
			echo }
		} >/etc/corosync/corosync.conf
		sed -i 's/^SBD_WATCHDOG_TIMEOUT=.*/SBD_WATCHDOG_TIMEOUT=` + strconv.Itoa(watchdogSeconds) + `/' /etc/default/sbd
		` + script + `
		systemctl enable corosync pacemaker sbd
		systemctl start corosync pacemaker`}))
	h.until("online n1 n2 n3")
	require.NoError(h.t, h.fault("busy", "n1"))
	h.as("n1", "crm_attribute --name stonith-watchdog-timeout --update "+strconv.Itoa(2*watchdogSeconds))
}

// lateVolume moves n3's data to a volume that nothing mounts but the dependency which join has given Pacemaker.
func (h serviceHosts) lateVolume() {
	h.t.Log("a volume that is not mounted")
	h.as("n3", `crm_standby -v on; crm_resource --wait
		mkdir /srv/disk; mv /var/lib/postgresql/15/main /srv/disk
		echo '/srv/disk /var/lib/postgresql/15 none bind,nofail 0 0' >>/etc/fstab; systemctl daemon-reload
		crm_standby -D`)
	h.eventually("n3", "crm_mon -1", "nothing is mounted on /var/lib/postgresql/15")
	h.as("n3", "systemctl stop pacemaker; systemctl start pacemaker")
	h.until("ready", "streams n3", "idle")
	assert.Empty(h.t, h.remedies("n3", "mounts"))

	h.as("n3", "rm /etc/systemd/system/pacemaker.service.d/pgsqlms-pgsqld.conf; systemctl daemon-reload")
	assert.Contains(h.t, h.remedies("n3", "mounts"), "RequiresMountsFor=/var/lib/postgresql/15 ")
}

// limits wants the drop-in of PostgreSQL's unit to be in effect after a start, and after the watcher's restart in
// place.
func (h serviceHosts) limits() {
	h.t.Log("the OOM score and the limits")
	const show = postmasterOfHost + `echo $(cat /proc/$pid/oom_score_adj /proc/$(pgrep -oP $pid)/oom_score_adj; grep ` +
		`'open files' /proc/$pid/limits)`
	const want = "200 500 Max open files 2000 3000"
	h.eventually("n1", "systemctl show --property=OOMPolicy pacemaker", "OOMPolicy=continue")
	h.eventually("n2", show, want)
	h.as("n1", postmasterOfHost+"kill -KILL $pid")
	h.eventually("n1", "grep -F pgsqlms /var/log/pacemaker/pacemaker.log", "PostgreSQL was started again where it was")
	h.eventually("n1", show, want)
	h.until("ready", "primary n1")
}

// packageUpgrade types the minor upgrade of upgrades.md. The hosts know one version only, so they install that again.
func (h serviceHosts) packageUpgrade() {
	h.t.Log("an upgrade of the packages")
	upgrade := strings.NewReplacer("apt-get update", "", "--only-upgrade",
		"--yes -o Dpkg::Options::=--force-unsafe-io --reinstall postgresql-common").
		Replace(blockUnder(read(h.t, "docs/upgrades.md"), "Minor upgrade of PostgreSQL"))
	h.as("n1", "export DEBIAN_FRONTEND=noninteractive; "+postmasterOfHost+"before=$pid\n"+upgrade+"\n"+
		postmasterOfHost+"[ $pid = $before ]; apt-mark showhold | grep -x postgresql-15")
}

func (h serviceHosts) reload() {
	h.t.Log("a reload by the distribution's service")
	h.as("n2", postmasterOfHost+`before=$pid
		systemctl restart postgresql
		`+postmasterOfHost+`[ $pid = $before ]
		echo 'work_mem = 7MB' >>/etc/postgresql/15/main/postgresql.conf; service postgresql reload`)
	h.eventually("n2", "su - postgres -c 'psql -Atc \"show work_mem\"'", "7MB")
}

// startedByHand lets Pacemaker adopt a primary that systemd has started, and follows the advice of check.
func (h serviceHosts) startedByHand() {
	h.t.Log("a primary that was started by hand")
	h.as("n1", `crm_resource --cleanup -r pgsqld; crm_resource --wait
		crm_attribute --name maintenance-mode --update true; crm_resource --wait
		pg_ctlcluster 15 main stop; systemctl start postgresql@15-main
		crm_attribute --name maintenance-mode --delete`)
	h.until("ready", "primary n1", "candidate n2 n3", "idle")
	remedy := h.remedies("n1", "service")
	require.NotEmpty(h.t, remedy)
	h.as("n1", remedy)
	h.until("ready", "streams n1", "idle")
	assert.Empty(h.t, h.remedies("n1", "service", "status"))
}

func (h serviceHosts) until(states ...string) {
	h.t.Helper()
	require.NoError(h.t, h.await(states))
}

// eventually repeats a script that changes nothing until its output has a text.
func (h serviceHosts) eventually(node, script, text string) {
	h.t.Helper()
	require.NoError(h.t, h.run(step{words: []string{node}, script: script, asks: true}))
	require.NoError(h.t, h.shows(text))
}

// remedies returns what check advises on a node for the warnings and errors of the named checks, one on a line.
func (h serviceHosts) remedies(node string, checks ...string) string {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.ctx, askBound)
	defer cancel()
	result, err := h.Exec(ctx, node, lab.ExecOptions{}, "pgsqlms", "check", "--output", "json")
	require.NoError(h.t, err)
	var view struct {
		Findings []struct {
			Check, Level string
			ToDo         string `json:"to_do"`
		}
	}
	require.NoError(h.t, json.Unmarshal([]byte(result.Stdout), &view), result.Stderr)
	var lines []string
	for _, f := range view.Findings {
		if slices.Contains(checks, f.Check) && (f.Level == "warning" || f.Level == "error") {
			lines = append(lines, f.ToDo)
		}
	}
	return strings.Join(lines, "\n")
}
