package alert

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

const (
	recordBefore = "serial=3 timeline=2 node=n1 from=1@0/1742110 sync=n1:1:n2,n3"
	recordBegun  = "serial=4 timeline=2 node=n1 from=1@0/1742110 sync=n1:1:n2,n3 " +
		"next=n2:1:n1,n3:2@0/1742318,1@0/1742110"
	recordEnded   = "serial=5 timeline=3 node=n2 from=2@0/1742318,1@0/1742110 sync=n2:1:n1,n3"
	recordRulesOn = "serial=5 timeline=3 node=n2 from=2@0/1742318,1@0/1742110 sync=n2:2:n1,n3"
	recordTaken   = "serial=7 timeline=4 node=n3 from=3@0/1800000,2@0/1742318,1@0/1742110 sync=n3:1:n1,n2"
	recordAgain   = "serial=7 timeline=4 node=n2 from=3@0/1800000,2@0/1742318,1@0/1742110 sync=n2:1:n1,n3"
)

// alertFixture is a cluster with a record, a hook that logs its environment, and the alerter for a promotion on n2.
type alertFixture struct {
	alerter
	t    *testing.T
	top  string
	told string // the hook's log
	said bytes.Buffer
}

func newAlertFixture(t *testing.T, inCIB, then string) *alertFixture {
	t.Helper()
	a := &alertFixture{t: t, top: t.TempDir()}
	require.NoError(t, os.Chmod(a.top, 0o755))
	a.told = filepath.Join(a.top, "told")
	hook := a.file("hook", "#!/bin/sh\nenv | grep ^PGSQLMS | sort >>"+a.told+"\necho moved the pool\necho more\n",
		0o755)
	a.alerter = alerter{
		Cluster: crm.New(filepath.Join(a.top, "sbin"), nil), CIBFile: "/nonexistent",
		marks: filepath.Join(a.top, "marks"), top: a.top,
		log:  ocf.NewLogger("pgsqlms", "pgsqld", nil, &a.said, true),
		wait: time.Minute, event: eventOf(commandtest.AlertEnv(hook), time.Now()),
	}
	require.NoError(t, os.Mkdir(filepath.Join(a.top, "sbin"), 0o755))
	a.cluster(inCIB, then)
	return a
}

func (a *alertFixture) file(name, text string, mode os.FileMode) string {
	a.t.Helper()
	path := filepath.Join(a.top, name)
	require.NoError(a.t, os.WriteFile(path, []byte(text), 0o600))
	require.NoError(a.t, os.Chmod(path, mode))
	return path
}

// cluster sets the record in the CIB, and the one that later queries return.
func (a *alertFixture) cluster(inCIB, then string) {
	a.t.Helper()
	cib := `<cib><configuration><crm_config><cluster_property_set id="a"><nvpair name="cluster-name" value="pg"/>` +
		`<nvpair name="pgsqlms-pgsqld" value="` + inCIB + `"/></cluster_property_set></crm_config><nodes><node ` +
		`id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>` + commandtest.Primitive("pgsqld", "") +
		`<primitive id="vip" type="IPaddr2"/></resources></configuration></cib>`
	for tool, script := range map[string]string{
		"cibadmin": "cat <<'END'\n" + cib + "\nEND", "crm_attribute": "echo '" + then + "'", "crm_mon": "exit 102",
		"crm_node": "echo n2",
	} {
		a.file("sbin/"+tool, "#!/bin/sh\n"+script+"\n", 0o755)
	}
}

func (a *alertFixture) hookLog() string {
	text, err := os.ReadFile(a.told)
	if !os.IsNotExist(err) {
		require.NoError(a.t, err)
	}
	return string(text)
}

const toldOnce = `PGSQLMS_CAUSE=unknown
PGSQLMS_CLUSTER=pg
PGSQLMS_EVENT=promoted
PGSQLMS_LSN=0/1742318
PGSQLMS_NEW_PRIMARY=n2
PGSQLMS_OLD_PRIMARY=n1
PGSQLMS_REASON=
PGSQLMS_RESOURCE=pgsqld
PGSQLMS_SERIAL=5
PGSQLMS_TIME=2026-11-21T17:47:33Z
PGSQLMS_TIMELINE=3
`

// The hook runs once for each promotion: not again for a repeated alert, a repeated promote action, or a change of the
// synchronous rule.
func TestHookIsRunOnceForAChange(t *testing.T) {
	a := newAlertFixture(t, recordBegun, recordEnded)
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Equal(t, toldOnce, a.hookLog())
	require.Contains(t, a.said.String(), "promotion of n2 after n1, timeline 3 from 0/1742318, of which "+
		filepath.Join(a.top, "hook")+" was told: it exited with 0 after ")
	require.Contains(t, a.said.String(), ": moved the pool\n")

	for _, record := range []string{recordBegun, recordEnded, recordRulesOn} {
		a.cluster(record, recordEnded)
		require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	}
	require.Equal(t, toldOnce, a.hookLog())
	require.Contains(t, a.said.String(), "has been told of the promotion of n2")

	a.cluster(recordAgain, recordAgain)
	a.at = a.at.Add(time.Minute)
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Contains(t, a.hookLog(), "PGSQLMS_TIMELINE=4")

	other := a.file("other", "#!/bin/sh\necho other >>"+a.told+"\n", 0o755)
	a.hook = other
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Contains(t, a.hookLog(), "other", "each hook has its own mark")
}

// Only a request that is on record counts as planned.
func TestHookLearnsTheCause(t *testing.T) {
	for _, c := range []struct {
		recorded      election.Promotion
		cause, reason string
	}{
		{election.Promotion{Cause: election.CauseMoved, Subject: "cli-prefer-c", Command: "switchover"},
			"planned", "pgsqlms switchover"},
		{election.Promotion{Cause: election.CauseStandby}, "planned", "n1 was put into standby mode"},
		{election.Promotion{Cause: election.CauseShutdown, Forced: true}, "failure", "forced by pgsqlms failover"},
		{election.Promotion{Cause: election.CauseFenced}, "failure", "n1 was fenced"},
		{election.Promotion{Cause: election.CauseFailed, Subject: "monitor"}, "failure", "monitor of n1 failed"},
		{election.Promotion{Cause: election.CauseSwitched}, "unknown", "moved by Pacemaker"},
		{election.Promotion{Cause: election.CauseHandover}, "unknown", "n1 was stopped or lost"},
		{election.Promotion{Cause: election.CauseNoPrimary}, "unknown", "there was no primary"},
		{election.Promotion{Cause: "newer"}, "unknown", "newer"},
	} {
		r, err := election.ParseRecord(recordEnded)
		require.NoError(t, err)
		c.recorded.Timeline, c.recorded.From, c.recorded.To = 3, "n1", "n2"
		r.Past = []election.Promotion{c.recorded}
		a := newAlertFixture(t, recordBegun, r.String())
		require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
		require.Contains(t, a.hookLog(), "PGSQLMS_CAUSE="+c.cause+"\n", c.reason)
		require.Contains(t, a.hookLog(), "PGSQLMS_REASON="+c.reason+"\n")
	}
}

// Concurrent alerts run the hook once.
func TestAlertsSideBySide(t *testing.T) {
	a := newAlertFixture(t, recordBegun, recordEnded)
	done := make(chan cli.ExitCode)
	for range 4 {
		go func() { done <- a.handle(t.Context(), time.Minute) }()
	}
	for range 4 {
		require.Equal(t, cli.ExitWell, <-done)
	}
	require.Equal(t, toldOnce, a.hookLog())
}

// The wait for a mark file that another process has locked is bounded, and the lock is never ignored.
func TestMarkIsHeldByAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAlertFixture(t, recordBegun, recordEnded)
		_, err := a.markOnce(t.Context(), "/hook", roleChange{ids: []string{"one"}})
		require.NoError(t, err)
		marks, err := os.ReadDir(a.marks)
		require.NoError(t, err)
		other, err := os.Open(filepath.Join(a.marks, marks[0].Name()))
		require.NoError(t, err)
		defer other.Close()
		require.NoError(t, syscall.Flock(int(other.Fd()), syscall.LOCK_EX))
		_, err = a.markOnce(t.Context(), "/hook", roleChange{ids: []string{"two"}})
		require.ErrorContains(t, err, "held by another process")
	})
}

// An alert after the new primary's first monitor finds the old primary among the record's past promotions.
func TestLateAlert(t *testing.T) {
	const told = recordEnded + " past=3:1795283253:n1:n2:fenced:%:?+"
	a := newAlertFixture(t, told, told)
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	withCause := strings.NewReplacer("CAUSE=unknown", "CAUSE=failure", "REASON=", "REASON=n1 was fenced")
	require.Equal(t, withCause.Replace(toldOnce), a.hookLog())
}

// The wait for the record is bounded. The hook then runs once, with what is known.
func TestAlertWithoutARecord(t *testing.T) {
	a := newAlertFixture(t, recordBegun, recordBegun)
	a.wait = 50 * time.Millisecond
	began := time.Now()
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Less(t, time.Since(began), 20*time.Second)
	told := a.hookLog()
	require.Contains(t, told, "PGSQLMS_OLD_PRIMARY=n1\n")
	require.Contains(t, told, "PGSQLMS_SERIAL=\n")
	require.Contains(t, told, "PGSQLMS_TIMELINE=\n")
	a.cluster(recordEnded, recordEnded)
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Equal(t, told, a.hookLog())

	a = newAlertFixture(t, recordBefore, recordBefore)
	a.wait = 50 * time.Millisecond
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Contains(t, a.hookLog(), "PGSQLMS_OLD_PRIMARY=\n")
}

// A promotion that was reported before the record had it is recognized by its event, and later by its serial.
func TestHookIsRunOnceThoughTheRecordIsLate(t *testing.T) {
	a := newAlertFixture(t, recordBefore, recordBefore)
	a.wait = 50 * time.Millisecond
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	told := a.hookLog()
	require.Contains(t, told, "PGSQLMS_NEW_PRIMARY=n2\n")
	a.cluster(recordEnded, recordEnded)
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	a.at = a.at.Add(time.Minute) // Pacemaker promotes what is promoted already
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Equal(t, told, a.hookLog())
	a.cluster(recordAgain, recordAgain)
	a.at = a.at.Add(time.Minute)
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Contains(t, a.hookLog(), "PGSQLMS_TIMELINE=4")
}

// The hook is not run for a promotion that another node's has superseded.
func TestAlertThatComesTooLate(t *testing.T) {
	crmMon := func(a *alertFixture, primary string) {
		a.file("sbin/crm_mon", "#!/bin/sh\necho '<pacemaker-result><resources><clone id=\"pgsqld-clone\"><resource "+
			"id=\"pgsqld\" role=\"Promoted\"><node name=\""+primary+
			"\"/></resource></clone></resources></pacemaker-result>'\n", 0o755)
	}
	for name, set := range map[string]func(a *alertFixture){
		"while it is waited for":        func(a *alertFixture) { a.cluster(recordBegun, recordTaken) },
		"before it was looked at":       func(a *alertFixture) { a.cluster(recordTaken, recordTaken); crmMon(a, "n3") },
		"while the mark was waited for": func(a *alertFixture) { a.cluster(recordEnded, recordTaken) },
	} {
		a := newAlertFixture(t, "", "")
		set(a)
		require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute), name)
		require.Empty(t, a.hookLog(), name)
		require.Contains(t, a.said.String(), "is superseded: n3 has become the primary; "+filepath.Join(a.top, "hook")+
			" is not run\n", name)
	}

	// A record from before the promotion is no proof.
	for name, set := range map[string]func(a *alertFixture){
		"an older serial":         func(a *alertFixture) { a.cluster(recordBegun, recordBefore) },
		"Pacemaker says it is it": func(a *alertFixture) { a.cluster(recordTaken, recordTaken); crmMon(a, "n2") },
		"Pacemaker says nothing":  func(a *alertFixture) { a.cluster(recordTaken, recordTaken) },
	} {
		a := newAlertFixture(t, "", "")
		set(a)
		a.wait = 50 * time.Millisecond
		require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute), name)
		require.Contains(t, a.hookLog(), "PGSQLMS_NEW_PRIMARY=n2\n", name)
	}
}

// A repeated alert is recognized after later ones, and a record that starts counting again is not mistaken for the
// earlier one.
func TestMarksOfEarlierChanges(t *testing.T) {
	a := newAlertFixture(t, recordBegun, recordEnded)
	first := a.at
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	a.cluster(recordAgain, recordAgain)
	a.at = first.Add(time.Minute)
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	told := a.hookLog()
	require.Contains(t, told, "PGSQLMS_TIMELINE=4")
	a.at, a.wait = first, 50*time.Millisecond
	a.cluster("", "")
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Equal(t, told, a.hookLog())

	a.at = first.Add(2 * time.Minute)
	a.cluster(recordEnded, recordEnded)
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.NotEqual(t, told, a.hookLog())
}

func TestNoted(t *testing.T) {
	at := func(n int) string { return eventID("n2", time.UnixMicro(int64(n))) }
	var told []string
	for n := range 3 * keptEvents {
		var first bool
		told, first = mergeIDs(told, []string{at(n), changeID(uint64(n), "n2")})
		require.True(t, first)
	}
	require.Len(t, told, keptEvents+1)
	require.Equal(t, []string{at(3*keptEvents - 1), changeID(3*keptEvents-1, "n2")}, told[keptEvents-1:])
	for n, first := range map[int]bool{
		0: true, 2*keptEvents - 1: true, 2 * keptEvents: false, 3*keptEvents - 1: false,
	} {
		_, is := mergeIDs(told, []string{at(n)})
		require.Equal(t, first, is, n)
	}
	// The serial of a later promotion, which may not be reported yet, is not stored for an earlier one.
	all, first := mergeIDs(told, []string{at(2 * keptEvents), changeID(99, "n2")})
	require.False(t, first)
	require.Equal(t, told, all)
	require.Less(t, keptEvents*(2*64+len(at(1<<60))+8)+100, maxMark)
}

// A hook that hangs is killed with its children, and not run again.
func TestHookTimeout(t *testing.T) {
	a := newAlertFixture(t, recordBegun, recordEnded)
	a.file("hook", "#!/bin/sh\necho $$ >"+a.told+"\nsleep 1000 & wait\n", 0o755)
	began := time.Now()
	require.Equal(t, cli.ExitWrong, a.handle(t.Context(), 300*time.Millisecond))
	require.Less(t, time.Since(began), 20*time.Second)
	require.Contains(t, a.said.String(),
		"did not end within 300ms (hook_timeout) and was killed, with its process group\n")
	group := strings.TrimSpace(a.hookLog())
	require.Eventually(t, func() bool {
		_, err := os.Stat("/proc/" + group)
		return os.IsNotExist(err)
	}, 5*time.Second, 10*time.Millisecond)
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute), "at most once, whatever became of it")
}

func TestHookThatFails(t *testing.T) {
	a := newAlertFixture(t, recordBegun, recordEnded)
	a.file("hook", "#!/bin/sh\necho the pool is gone >&2\nexit 7\n", 0o755)
	require.Equal(t, cli.ExitWrong, a.handle(t.Context(), time.Minute))
	require.Regexp(t, `exited with 7 after [0-9.]+ s: the pool is gone`, a.said.String())
}

func TestHooksThatAreRefused(t *testing.T) {
	a := newAlertFixture(t, recordBegun, recordEnded)
	open := filepath.Join(a.top, "open")
	require.NoError(t, os.Mkdir(open, 0o755))
	require.NoError(t, os.Chmod(open, 0o777))
	a.file("open/hook", "#!/bin/sh\n", 0o755)
	a.file("writable", "#!/bin/sh\n", 0o775)
	a.file("text", "#!/bin/sh\n", 0o644)
	require.NoError(t, os.Symlink(filepath.Join(a.top, "writable"), filepath.Join(a.top, "link")))
	for hook, complaint := range map[string]string{
		"": "the alert has no recipient", "hook": `recipient is "hook", expected the absolute path`,
		filepath.Join(a.top, "none"): "no such file",
		a.top:                        "no regular file", filepath.Join(a.top, "text"): "cannot be executed",
		filepath.Join(a.top, "writable"): "mode 0775, expected that only its owner may write",
		filepath.Join(a.top, "link"):     "writable: mode 0775", filepath.Join(open, "hook"): "open: mode 0777",
	} {
		a.hook = hook
		a.said.Reset()
		require.Equal(t, cli.ExitWrong, a.handle(t.Context(), time.Minute), hook)
		require.Contains(t, a.said.String(), complaint, hook)
	}
	require.NoDirExists(t, a.marks, "a hook that is mended may still be told")
}

// The hook is not run if the mark cannot be stored safely.
func TestMarksThatArePlanted(t *testing.T) {
	a := newAlertFixture(t, recordBegun, recordEnded)
	require.NoError(t, os.Mkdir(a.marks, 0o700))
	require.NoError(t, os.Chmod(a.marks, 0o777))
	require.Equal(t, cli.ExitUnknown, a.handle(t.Context(), time.Minute))
	require.NoError(t, os.Chmod(a.marks, 0o700))
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Equal(t, toldOnce, a.hookLog())

	marks, err := os.ReadDir(a.marks)
	require.NoError(t, err)
	require.Len(t, marks, 1)
	mark := filepath.Join(a.marks, marks[0].Name())
	require.NoError(t, os.Remove(mark))
	require.NoError(t, os.Symlink(filepath.Join(a.top, "elsewhere"), mark))
	require.Equal(t, cli.ExitUnknown, a.handle(t.Context(), time.Minute))
	require.NoFileExists(t, filepath.Join(a.top, "elsewhere"))
	require.Equal(t, toldOnce, a.hookLog())
}

// Other events, and promotions of other resources, run nothing and log nothing.
func TestOtherAlerts(t *testing.T) {
	a := newAlertFixture(t, recordBegun, recordEnded)
	a.resource = "vip"
	require.Equal(t, cli.ExitWell, a.handle(t.Context(), time.Minute))
	require.Empty(t, a.hookLog()+a.said.String())
}

// Pacemaker runs alert agents, and with them the hooks, as hacluster.
func TestAlertsAreNotRoots(t *testing.T) {
	var errout bytes.Buffer
	c := &cli.Call{
		Args: Arguments(), Environ: commandtest.AlertEnv("/bin/true"), Stderr: &errout,
		Now: time.Now, UID: func() int { return 0 },
	}
	code, err := runAlert(t.Context(), c)
	require.Equal(t, cli.ExitUsage, code)
	require.ErrorContains(t, err, "expected hacluster")
}

func TestIsAlert(t *testing.T) {
	require.True(t, IsAlert(nil, commandtest.AlertEnv("/hook")))
	require.False(t, IsAlert(nil, nil))
	require.False(t, IsAlert([]string{"monitor"}, commandtest.AlertEnv("/hook")), "an action stays one")
}

func TestHookTimeoutOption(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"": defaultHookTimeout, "5": 5 * time.Second, "60s": time.Minute, "3600": time.Hour,
	} {
		got, err := HookTimeout(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for _, text := range []string{"0", "-1", "3601", "x", "1m", "99999999999"} {
		got, err := HookTimeout(text)
		require.Error(t, err, text)
		require.Equal(t, defaultHookTimeout, got)
	}
	require.Less(t, survey.ToolWait+recordWait+markWait+lastRecordWait+defaultHookTimeout, 30*time.Second,
		"Pacemaker's default")
}
