//go:build lab

package pages

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

func TestMain(m *testing.M) {
	lab.Hook()
	ctx, cancel := lab.UntilInterrupted(context.Background())
	interrupted = ctx
	code := m.Run()
	cancel()
	os.Exit(code)
}

// interrupted ends with Ctrl-C, so that a stopped run takes its cluster down.
var interrupted context.Context

const testBound = time.Hour

// The manual setup for Debian from its second step on, and the grants for a replication role.
func TestManualSetupDebian(t *testing.T) {
	r := newReader(t, "d", lab.Config{NoResources: true})
	r.debian()
	r.try("manual-setup.md")
}

// reader is a Reader in a lab of its own, which fails a test.
type reader struct {
	*Reader
	t    *testing.T
	pair []string // of which here is made: a name on a page, and what it is here
}

// inLab is a reader in a lab of its own, which ends with the test.
func inLab(t *testing.T, suffix string, config lab.Config) *reader {
	ctx, cancel := context.WithTimeout(interrupted, testBound)
	t.Cleanup(cancel)
	name := os.Getenv("PGSQLMS_LAB")
	if name == "" {
		name = fmt.Sprintf("p%d", os.Getpid()%1_000_000)
	}
	config.Name = name + suffix
	config.Tied = !keep()
	l, err := lab.Open(config.Name)
	if err != nil || !reusable(config) {
		l, err = lab.Up(ctx, config, nil)
	}
	require.NoError(t, err)
	r := &reader{Reader: &Reader{Lab: l, ctx: ctx, root: root, log: func(text string) { t.Log(text) }}, t: t}
	t.Cleanup(r.end)
	return r
}

func keep() bool { return os.Getenv("KEEP") != "" }

// reusable says that a lab stays up after its test, passed or not, and that the next run goes on in it.
func reusable(config lab.Config) bool {
	return keep() && os.Getenv("PGSQLMS_LAB") != "" && config.Systemd != ""
}

// newReader brings up a lab whose nodes have stand-ins.
func newReader(t *testing.T, suffix string, config lab.Config) *reader {
	t.Setenv("PGPASSWORD", password) // for the lab's own questions to the databases
	agent, err := filepath.Abs("../../bin/pgsqlms")
	require.NoError(t, err)
	require.FileExists(t, agent, `the agent is not built: run "make build"`)
	if config.Agent == "" {
		config.Agent = agent
	}
	config.FenceReboot = reboot
	r := inLab(t, suffix, config)
	l := r.Lab
	r.pair = []string{"pgsqlms_replicator", "postgres", "pgsqld-ip", l.VIPResource(), "192.0.2.10", l.VIP(),
		"192.0.2.11", strings.Replace(l.VIP(), ".100", ".101", 1),
		"qnetd.example.com", "n3"}
	r.faults = map[string]func(context.Context, string) error{"ipmi": r.createFenceDevices}
	for _, name := range []string{
		"postgresql/15", "postgresql-15", "postgresql@15", "15/main", "15 main",
	} {
		r.pair = append(r.pair, name, strings.Replace(name, "15", r.major(), 1))
	}
	if l.Config().Suite == "bullseye" { // as the manual setup says for Debian 11
		r.pair = append(r.pair, "Unpromoted", "Slave", "Promoted", "Master")
	}
	r.here = strings.NewReplacer(r.pair...)
	for _, n := range l.Nodes() {
		require.NoError(t, l.WriteFile(n.Name, "/usr/bin/systemctl", []byte(r.here.Replace(systemctl)), 0o755, ""))
		if l.Config().Suite == "bullseye" { // its pcs calls systemctl only if systemd has made a directory in /run
			r.as(n.Name, "sed -i s,/var/run/systemd/system,/lib/systemd/system, /usr/share/pcsd/bootstrap.rb "+
				"/usr/lib/python3/dist-packages/pcs/common/system.py")
		}
	}
	require.NoError(t, l.InstallAgent(agent))
	return r
}

// createFenceDevices types the steps for IPMI with the lab's fence agent, which needs neither an address nor a
// password.
func (r *reader) createFenceDevices(context.Context, string) error {
	r.rename("fence_ipmilan username=admin lanplus=1 cipher=3 ipmitool_path=/usr/local/sbin/fence-ipmitool",
		"fence_lab",
		"ip=10.0.0.1 ", "", "ip=10.0.0.2 ", "", "ip=10.0.0.3 ", "")
	forth, _ := aroundSafetyCopy(r.stepsOf(task{fencingPage, "IPMI"}, "ipmi-password"))
	_, err := r.doAll(fencingPage, forth)
	return err
}

// major is the version of the nodes' PostgreSQL. The pages have 15.
func (r *reader) major() string { return filepath.Base(filepath.Dir(r.PGBin())) }

// end keeps the logs of a test that failed, and takes the lab away.
func (r *reader) end() {
	ctx := context.WithoutCancel(r.ctx)
	if r.t.Failed() {
		if dir, err := os.MkdirTemp("", "pgsqlms-pages-"); err == nil {
			r.t.Logf("logs of all nodes: %s, %v", dir, r.CollectLogs(dir))
		}
	}
	if keep() && r.t.Failed() || reusable(r.Config()) {
		r.t.Logf("kept: bin/lab down --name %s", r.Config().Name)
		return
	}
	if err := r.Down(ctx); err != nil {
		r.t.Error(err)
	}
}

// debian leaves what Debian's packages leave: the example cluster does not matter, a database does.
func (r *reader) debian() {
	for _, n := range r.Nodes() {
		r.as(n.Name, "systemctl stop corosync; rm -rf /etc/postgresql/15/main /var/lib/postgresql/15 "+
			"/etc/corosync/corosync.conf; "+
			"pg_createcluster --locale C.UTF-8 15 main")
	}
}

// as runs a script on a node that has to succeed, and is no page's.
func (r *reader) as(node, script string) {
	r.t.Helper()
	res, err := r.Exec(r.ctx, node, lab.ExecOptions{}, "/bin/sh", "-ec", r.here.Replace(script))
	require.NoError(r.t, err)
	require.Zero(r.t, res.Code, "on %s: %s\n%s%s", node, script, res.Stdout, res.Stderr)
}

func (r *reader) asked(node string, code int, text, command string) {
	r.t.Helper()
	r.expect(step{words: []string{node}, script: command, code: code, asks: true}, text)
}

func (r *reader) expect(s step, text string) {
	r.t.Helper()
	require.NoError(r.t, r.run(s), s.script)
	require.NoError(r.t, r.shows(text), s.script)
	r.t.Logf("%s\n%s", s.script, r.said)
}

// try goes through a page.
func (r *reader) try(page string) {
	r.t.Helper()
	require.NoError(r.t, r.follow(page, func(string) bool { return true }))
}

// firstIsPrimary gives n1 the role where ocf:heartbeat:pgsql has promoted another node, and does what its documentation
// asks for then: the old primary is let back in by hand.
func (r *reader) firstIsPrimary() {
	ctx, cancel := context.WithTimeout(r.ctx, stateBound)
	defer cancel()
	old, err := r.Primary(ctx)
	require.NoError(r.t, err)
	if old == "n1" {
		return
	}
	require.NoError(r.t, r.Move(ctx, "n1"))
	require.NoError(r.t, r.Mend(ctx, old))
	require.NoError(r.t, r.WaitWhole(ctx))
}

// systemctl stands for systemd's, which the lab has not: it starts and stops the same programs.
const systemctl = `#!/bin/sh
helper=/usr/lib/pgsqlms-lab/lab
runs() {
	case $1 in
	corosync|corosync-qnetd) pgrep -x "$1" ;;
	corosync-qdevice) pgrep -f /usr/sbin/corosync-qdevice ;;
	pacemaker) pgrep -x pacemakerd ;;
	pcsd) pgrep -f '/usr/sbin/pcs[d]' ;;
	*) false ;;
	esac >/dev/null
}
start() {
	! runs "$1" || return 0
	case $1 in
	corosync) $helper lab-helper-services corosync ;;
	pacemaker) start corosync; $helper lab-helper-services pacemaker ;;
	corosync-qdevice) /usr/sbin/corosync-qdevice ;;
	corosync-qnetd)
		install -d -o coroqnetd -g coroqnetd /run/corosync-qnetd
		runuser -u coroqnetd -- setsid corosync-qnetd -f >/dev/null 2>&1 & ;;
	pcsd)
		(set -a; . /etc/default/pcsd; for f in /usr/share/pcsd/pcsd /usr/sbin/pcsd; do setsid $f >>/var/log/pcsd.out 2>&1 </dev/null & done)
		n=0 # systemd waits for its word, too
		until python3 -c 'import socket; socket.create_connection(("127.0.0.1", 2224), 1)' 2>/dev/null; do
			n=$((n + 1)); [ $n -lt 60 ] || exit 1; sleep 0.5
		done ;;
	postgresql@15-main) su postgres -c 'pg_ctlcluster 15 main start' ;;
	*) echo "start of $1 is not known here" >&2; return 1 ;;
	esac
}
ended() {
	pid=$(pgrep -x "$1") || return 0
	kill -TERM $pid
	while pgrep -x "$1" >/dev/null; do sleep 0.1; done
}
stop() {
	case $1 in
	pacemaker) ended pacemakerd ;;
	corosync) ended pacemakerd; ended corosync ;;
	corosync-qdevice) ! runs "$1" || pkill -f /usr/sbin/corosync-qdevice ;;
	postgresql@15-main) su postgres -c 'pg_ctlcluster 15 main stop -m fast' ;;
	*) echo "stop of $1 is not known here" >&2; return 1 ;;
	esac
}
if [ "$1" = list-unit-files ]; then # pcs asks so what is installed
	for f in /lib/systemd/system/*.service; do echo "$(basename "$f") disabled enabled"; done
	exit
fi
verb=
for word; do
	case $word in
	-*) ;;
	*)
		unit=${word%.service}
		case $verb in
		"") verb=$word ;;
		start|stop) $verb "$unit" || exit ;;
		restart) stop "$unit" && start "$unit" || exit ;;
		enable) touch "/etc/enabled-$unit" ;;
		disable|mask) rm -f "/etc/enabled-$unit" ;;
		unmask) ;;
		# Debian's generator has an instance with "auto" in its start.conf wanted by postgresql.service.
		is-enabled) case $unit in
			postgresql@*) echo enabled-runtime ;;
			*) [ -e "/etc/enabled-$unit" ] || { echo disabled; exit 1; }; echo enabled ;;
			esac ;;
		show) echo 'Listen=[::]:8008 (Stream)' ;;
		is-active|status) if runs "$unit"; then echo active; exit; fi; echo inactive; exit 3 ;;
		*) echo "$verb is not known here" >&2; exit 1 ;;
		esac ;;
	esac
done
`
