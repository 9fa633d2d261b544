package commandtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// AlertEnv returns what Pacemaker 2.1.5 sets in the lab for a promotion on n2.
func AlertEnv(hook string) []string {
	return []string{
		"CRM_alert_kind=resource", "CRM_alert_task=promote", "CRM_alert_rsc=pgsqld", "CRM_alert_node=n2",
		"CRM_alert_rc=0", "CRM_alert_target_rc=0", "CRM_alert_status=0", "CRM_alert_desc=ok", "CRM_alert_interval=0",
		"CRM_alert_exec_time=313", "CRM_alert_timestamp_epoch=1795283253", "CRM_alert_timestamp_usec=842791",
		"CRM_alert_version=2.1.5", "CRM_alert_recipient=" + hook,
	}
}

// FakeTools is a directory of scripts that stand in for Pacemaker's and PostgreSQL's programs, and of the files that
// they print. The scripts have it in $d, and log their calls.
type FakeTools struct {
	T   *testing.T
	Dir string
}

func (w FakeTools) Write(name, text string) {
	require.NoError(w.T, os.WriteFile(filepath.Join(w.Dir, name), []byte(text), 0o600))
}

func (w FakeTools) Tool(name, script string) {
	text := fmt.Sprintf("#!/bin/sh\nd='%s'\necho %s \"$@\" >> \"$d/calls\"\n%s\n", w.Dir, name, script)
	require.NoError(w.T, WriteProgram(filepath.Join(w.Dir, name), []byte(text), 0o700))
}

// WhenFileExists calls do in the background once a file exists.
func (w FakeTools) WhenFileExists(name string, do func()) {
	go func() {
		for range 3000 {
			if _, err := os.Stat(filepath.Join(w.Dir, name)); err == nil {
				do()
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
}

// WriteProgram is os.WriteFile for a file that is executed later. A process that a parallel test forks meanwhile would
// inherit the open file for a moment, and executing it would fail with ETXTBSY.
func WriteProgram(path string, text []byte, mode os.FileMode) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, text, mode)
}

func (w FakeTools) Calls() string {
	text, err := os.ReadFile(filepath.Join(w.Dir, "calls"))
	require.NoError(w.T, err)
	return string(text)
}

// FakeCluster is a healthy cluster of fake tools, and a command's call on its node n1. The tools print now.mon and
// now.cib.
type FakeCluster struct {
	FakeTools
	Out  bytes.Buffer
	Call *cli.Call
}

func NewFakeCluster(t *testing.T) *FakeCluster {
	t.Helper()
	w := &FakeCluster{T: t, Dir: t.TempDir()}
	w.Write("now.mon", Capture(t, "healthy.mon.xml"))
	w.Write("now.cib", IsolatedCIB(t, "healthy.cib.xml", NoInstance))
	w.Tool("attrd_updater", "")
	w.Tool("crm_mon", `cat "$d/now.mon"`)
	w.Tool("crm_node", "echo n1")
	w.Tool("cibadmin", `cat "$d/now.cib"`)
	environ := []string{"HA_SBIN_DIR=" + w.Dir, "PGSQLMS_STATE_DIR=" + t.TempDir()}
	w.Call = cli.NewCall(cli.Process{Environ: environ, Stdout: &w.Out, Stderr: &w.Out})
	return w
}

// Capture returns one of the outputs of Pacemaker that were captured in the lab.
func Capture(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(CapturePath(name))
	require.NoError(t, err)
	return string(text)
}

// IsolatedCIB returns a captured CIB for a fake cibadmin, with another system_user and with paths that lead nowhere.
// The captured paths are those of Debian's default instance, which may run on this machine, too.
func IsolatedCIB(t *testing.T, name, systemUser string) string {
	t.Helper()
	nowhere := t.TempDir()
	require.NoError(t, os.Chmod(nowhere, 0)) // closed even if the system user runs the test
	return strings.NewReplacer(
		`name="pgdata"`, withSystemUser(systemUser),
		`"/usr/lib/`, `"`+nowhere+"/", `"/var/`, `"`+nowhere+"/", `=/etc/`, `=`+nowhere+"/",
	).Replace(Capture(t, name))
}

// withSystemUser returns the replacement for the text name="pgdata" in a CIB that adds the parameter system_user.
func withSystemUser(name string) string {
	return `name="system_user" value="` + name + `"/><nvpair id="p" name="pgdata"`
}

// NoInstance is a system_user with which a command opens no instance. A test in a bubble needs that: the thread with
// which root acts as another user would outlive the bubble, or come from outside of it.
const NoInstance = "root"

// CapturePath returns where that file is.
func CapturePath(name string) string { return FromCommands("../crm/testdata/" + name) }

// FromCommands resolves a path that is relative to package commands, for a test there or up to two levels below.
func FromCommands(path string) string {
	for _, up := range []string{"", "../"} {
		if FileExists(up + "commands.go") {
			return up + path
		}
	}
	return "../../" + path
}

func FileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// BusySurvey returns a survey in which Pacemaker stops an instance of a resource, and tools that report this for the
// first two queries.
func BusySurvey(t *testing.T, resource string) (survey.Survey, *crm.Cluster) {
	t.Helper()
	w := FakeTools{T: t, Dir: t.TempDir()}
	mon, err := os.ReadFile(CapturePath("healthy.mon.xml"))
	require.NoError(t, err)
	busy := strings.Replace(string(mon), `<resource id="`+resource+`"`,
		`<resource id="`+resource+`" pending="Stopping"`, 1)
	w.Write("idle", string(mon))
	w.Write("busy", busy)
	w.Tool("crm_mon", `if [ "$(grep -c crm_mon "$d/calls")" -le 2 ]; then cat "$d/busy"; else cat "$d/idle"; fi`)
	f := Situation(t, "healthy")
	f.State, err = crm.ParseState(busy)
	require.NoError(t, err)
	require.Len(t, f.State.UnderWay(resource), 1)
	return f, crm.New(w.Dir, nil)
}

func Primitive(id, params string) string {
	return `<primitive id="` + id + `" class="ocf" provider="heartbeat" type="pgsqlms"><instance_attributes>` + params +
		`</instance_attributes></primitive>`
}

// Captured returns a survey with Pacemaker's output from the lab. Each test adds PostgreSQL's part.
func Captured(t *testing.T, name, node string) survey.Survey {
	t.Helper()
	read := func(suffix string) string {
		text, err := os.ReadFile(CapturePath(name + suffix))
		require.NoError(t, err)
		return string(text)
	}
	f := survey.Survey{
		Node: node, Local: survey.Answer{Err: survey.ErrNotAsked}, ByAddress: survey.Answer{Err: survey.ErrNotAsked},
		Others: map[string]survey.Answer{},
	}
	var err error
	f.CIB, err = crm.ParseCIB(read(".cib.xml"))
	require.NoError(t, err)
	f.State, err = crm.ParseState(read(".mon.xml"))
	require.NoError(t, err)
	f.Resource = f.CIB.Resources[0]
	f.Taken = f.CIB.Written.Add(time.Minute)
	return f
}

// OnDisk returns a captured survey of a node without Pacemaker.
func OnDisk(t *testing.T, node string) survey.Survey {
	t.Helper()
	f := Captured(t, "onedown", node)
	var err error
	f.CIB, err = crm.CIBOnDisk(CapturePath("disk.cib.xml"))
	require.NoError(t, err)
	f.FromDisk, f.State = true, crm.State{}
	f.StateErr = &crm.ToolError{
		Tool: "crm_mon", Code: 102, Text: "crm_mon: Connection to cluster failed: Connection refused",
	}
	return f
}

func At(timeline wal.Timeline, lsn wal.LSN) wal.Position {
	return wal.Position{Timeline: timeline, LSN: lsn}
}

// PrimaryAt returns the answer of a primary with these standbys.
func PrimaryAt(p wal.Position, standbys ...query.StandbyReport) survey.Answer {
	return survey.Answer{Report: query.Report{
		System: "7001", End: p, Standbys: standbys, SynchronousStandbyNames: "ANY 1 (n1, n2, n3)",
	}}
}

func StreamingAt(name string, l wal.LSN) query.StandbyReport {
	return query.StandbyReport{
		ApplicationName: name, State: "streaming", SyncState: "quorum", Sent: new(l), Write: new(l), Flush: new(l),
		Replay: new(l),
	}
}

func StandbyAt(p wal.Position) survey.Answer {
	return survey.Answer{Report: query.Report{
		System: "7001", InRecovery: true, End: p, Receive: p.LSN, Replay: p.LSN, Behind: new(time.Duration(0)),
		Receiver: &query.ReceiverReport{Status: "streaming", Timeline: p.Timeline, Host: "10.77.0.100", Port: "5432"},
	}}
}

func NoAnswer(err error) survey.Answer { return survey.Answer{Err: err} }

var (
	ErrSlow        = &os.PathError{Op: "dial", Path: "n1:5432", Err: context.DeadlineExceeded}
	ErrConnRefused = &os.PathError{Op: "dial", Path: "/var/run/postgresql/.s.PGSQL.5432", Err: syscall.ECONNREFUSED}
	ErrPgHba       = errors.New("n3:5432: the server refuses the connection: no pg_hba.conf entry (SQLSTATE 28000)")
	errUnnamed     = errors.New("n2:5432: lookup n2: no such host")
)

// situationBuilders build the survey of each situation, as seen from one node.
var situationBuilders = map[string]func(*testing.T) survey.Survey{
	"healthy": HealthyCluster, "maintenance": inMaintenanceMode, "lagging": laggingStandby, "primary-down": lostPrimary,
	"diverged": divergedOldPrimary, "no-pacemaker": withoutPacemaker, "nothing": nothingAnswers,
	"banned":  bannedStandby,
	"crashed": crashedPrimary, "by-hand": PromotedByHand, "hanging-commits": hangingCommits, "demoted": justDemoted,
}

// Situation builds one survey, which the test may change.
func Situation(t *testing.T, name string) survey.Survey {
	t.Helper()
	require.Contains(t, situationBuilders, name)
	return situationBuilders[name](t)
}

func HealthyCluster(t *testing.T) survey.Survey {
	f := Captured(t, "healthy", "n2")
	f.Local = StandbyAt(At(2, 0x1742228))
	f.Others["n1"] = PrimaryAt(At(2, 0x1742228), StreamingAt("n2", 0x1742228), StreamingAt("n3", 0x1742228))
	f.Others["n3"] = StandbyAt(At(2, 0x1742228))
	return f
}

func inMaintenanceMode(t *testing.T) survey.Survey {
	f := Captured(t, "maint", "n1")
	f.Local = PrimaryAt(At(2, 0x1742228), StreamingAt("n2", 0x1742228), StreamingAt("n3", 0x1742228))
	f.Others["n2"] = NoAnswer(errUnnamed)
	f.Others["n3"] = NoAnswer(ErrPgHba)
	return f
}

func laggingStandby(t *testing.T) survey.Survey {
	f := Captured(t, "healthy", "n1")
	far := StreamingAt("n3", 0x1742228)
	far.State, far.Replay, far.ReplayLag = "catchup", new(wal.LSN(0x1000000)), new(83*time.Second)
	f.Local = PrimaryAt(At(2, 0x5F742228), StreamingAt("n2", 0x5F742228), far)
	f.Others["n2"] = StandbyAt(At(2, 0x5F742228))
	f.Others["n3"] = StandbyAt(At(2, 0x1742228))
	restart := f.Others["n3"].Report
	restart.PendingRestart, restart.ReplayPaused = []string{"max_connections", "shared_buffers"}, true
	f.Others["n3"] = survey.Answer{Report: restart}
	return f
}

func lostPrimary(t *testing.T) survey.Survey {
	f := Captured(t, "lost", "n2")
	f.Local = StandbyAt(At(2, 0x1742228))
	f.Local.Report.Receiver = nil
	f.Others["n1"] = NoAnswer(ErrSlow)
	f.Others["n3"] = NoAnswer(ErrSlow)
	f.ByAddress = NoAnswer(ErrSlow)
	return f
}

func divergedOldPrimary(t *testing.T) survey.Survey {
	f := Captured(t, "diverged", "n1")
	f.Local, f.Control.State = NoAnswer(ErrConnRefused), datadir.StateShutDown
	f.Others["n3"] = PrimaryAt(At(3, 0x1742340), StreamingAt("n2", 0x1742340))
	f.Others["n2"] = StandbyAt(At(3, 0x1742340))
	return f
}

func withoutPacemaker(t *testing.T) survey.Survey {
	f := OnDisk(t, "n3")
	f.Local, f.Control.State = NoAnswer(ErrConnRefused), datadir.StateShutDownRecovery
	f.Others["n1"] = StandbyAt(At(4, 0x175EB40))
	f.Others["n2"] = PrimaryAt(At(4, 0x175EB40), StreamingAt("n1", 0x175EB40))
	return f
}

func nothingAnswers(t *testing.T) survey.Survey {
	f := OnDisk(t, "n3")
	f.Local = NoAnswer(ErrSlow)
	f.Processes.Postmaster = 4711
	f.Others["n1"], f.Others["n2"], f.ByAddress = NoAnswer(ErrSlow), NoAnswer(ErrSlow), NoAnswer(ErrSlow)
	return f
}

func bannedStandby(t *testing.T) survey.Survey {
	f := Captured(t, "ban", "n1")
	f.Local = PrimaryAt(At(2, 0x1742228), StreamingAt("n2", 0x1742228))
	f.Others["n2"] = StandbyAt(At(2, 0x1742228))
	f.Others["n3"] = NoAnswer(ErrConnRefused)
	return f
}

// crashedPrimary returns a crash that Pacemaker has recovered in place, and still lists as a failure.
func crashedPrimary(t *testing.T) survey.Survey {
	f := Captured(t, "killpg", "n1")
	f.Local = PrimaryAt(At(3, 0x175EAA0), StreamingAt("n2", 0x175EAA0), StreamingAt("n3", 0x175EAA0))
	f.Others["n2"], f.Others["n3"] = StandbyAt(At(3, 0x175EAA0)), StandbyAt(At(3, 0x175EAA0))
	return f
}

func PromotedByHand(t *testing.T) survey.Survey {
	f := Captured(t, "healthy", "n3")
	f.Local = PrimaryAt(At(3, 0x1750000))
	f.Others["n1"] = PrimaryAt(At(2, 0x1760000), StreamingAt("n2", 0x1760000))
	f.Others["n2"] = StandbyAt(At(2, 0x1760000))
	return f
}

func hangingCommits(t *testing.T) survey.Survey {
	f := Captured(t, "healthy", "n1")
	f.Local = PrimaryAt(At(2, 0x1760000))
	for _, node := range []string{"n2", "n3"} {
		f.Others[node] = StandbyAt(At(2, 0x1742228))
		f.Others[node].Report.Receiver.Status = "waiting"
	}
	return f
}

// justDemoted returns a cluster whose old primary has just been started as a standby.
func justDemoted(t *testing.T) survey.Survey {
	f := Captured(t, "healthy", "n1")
	f.Local = PrimaryAt(At(2, 0x1760000), StreamingAt("n2", 0x1760000))
	f.Others["n2"], f.Others["n3"] = StandbyAt(At(2, 0x1760000)), StandbyAt(At(2, 0x1742228))
	started := f.Others["n3"].Report
	started.Receiver, started.Started = nil, f.Taken.Add(-4*time.Second)
	f.Others["n3"] = survey.Answer{Report: started}
	return f
}
