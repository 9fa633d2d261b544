package diagnosis_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/sys/maybe"
)

// reports has the agent on n3 publish a status with its values.
func (f *cluster) reports(s nodereport.Status) {
	f.tells(crm.ShownStatus(s.Text))
	f.Statuses = maybe.Answered(map[string]nodereport.Status{"n3": s})
}

func (f *cluster) failedToStart(whole nodereport.Failure) {
	f.stopped()
	reason := whole.Text + ocf.HelpMark + whole.ToDo
	f.State.Failures = []crm.Failure{{Operation: "pgsqld_start_0", Task: "start", Node: "n3",
		Reason: reason[:min(len(reason), crm.MaxExitReason)]}}
	f.tested("n3", func(t *nodereport.SelfTest) { t.Failure = whole })
}

func TestOneCauseIsToldOnce(t *testing.T) {
	long := strings.Repeat("word ", 60) + "the end"
	for name, c := range map[string]struct {
		change      func(*cluster)
		found, todo string
	}{
		"a lost primary": {func(f *cluster) {
			f.member("n1", func(n *crm.Node) { n.Online, n.Unclean = false, true })
			f.State.Fencings = []crm.Fencing{{Target: "n1", Action: "reboot", Status: "pending"}}
			delete(f.Others, "n1")
			f.instance("fencing", "", func(i *crm.Instance) { i.Role, i.Pending = crm.RoleStopped, crm.Starting })
		}, "the node is lost", "pcs stonith history show n1"},
		"an election that waits for a node in standby mode": {func(f *cluster) {
			f.demoted()
			f.member("n1", func(n *crm.Node) { n.Standby = true })
			f.member("n2", func(n *crm.Node) { n.Standby = true })
			f.reports(nodereport.Status{
				Text: "waits for n2; " + long, Code: nodereport.AwaitsVotes, Nodes: []string{"n2"},
			})
		}, "the end", "pcs node unstandby n2"},
		"the same without the private attribute": {func(f *cluster) {
			f.demoted()
			f.member("n1", func(n *crm.Node) { n.Standby = true })
			f.tells(("waits for n1; " + long)[:crm.MaxStatus])
		}, "word ...", "pcs node unstandby n1"},
		"a fencing whose result was lost": {func(f *cluster) {
			f.stopped()
			f.demoted()
			f.State.Fencings = []crm.Fencing{{Target: "n3", Action: "reboot", Status: "pending"}}
		}, "its fencing (reboot) is pending", "pcs stonith history show n3"},
		"a reboot": {func(f *cluster) {
			f.stopped()
			f.member("n3", func(n *crm.Node) { n.Shutdown = true })
		}, "shutting down", "wait"},
		"a lost slot": {func(f *cluster) {
			f.idle()
			f.reports(nodereport.Status{Text: "does not stream: " + long, Code: nodereport.WALRemoved, Message: long})
		}, "the primary has removed WAL", "pgsqlms rejoin, on n3"},
		"the code of a newer agent": {func(f *cluster) {
			f.idle()
			f.reports(nodereport.Status{Text: long + ocf.HelpMark + "this", Code: "new"})
		}, "the end", "this"},
		"a failed start": {func(f *cluster) {
			f.failedToStart(nodereport.Failure{Text: long, ToDo: "this"})
		}, "the end", "this; then crm_resource --cleanup"},
		"a failed start on a full disk": {func(f *cluster) {
			f.failedToStart(nodereport.Failure{Text: "it has exited"})
			f.hasFree("n3", 0)
		}, "a volume is full", "df /srv/tables"},
		"a new password, and a standby without a score": {func(f *cluster) {
			f.refused("n1", "n2", remote.LoginPassword)
			f.refused("n3", "n1", remote.LoginPassword)
			f.scored("")
		}, "n1, n3 would be unable to log in", "--password-file"},
		"a new password": {func(f *cluster) {
			f.refused("n1", "n2", remote.LoginPassword)
			f.refused("n3", "n1", remote.LoginPassword)
		}, "n1, n3 would be unable to log in", "--password-file"},
	} {
		f := healthy(t)
		c.change(f)
		problems := slices.DeleteFunc(diagnosis.Of(f.Survey).Causes(), func(c diagnosis.Cause) bool {
			return c.Level != diagnosis.LevelError
		})
		if assert.Len(t, problems, 1, name) {
			assert.Contains(t, problems[0].Found, c.found, name)
			assert.Contains(t, problems[0].ToDo, c.todo, name)
		}
	}
}

func TestAnUnexplainedFailureStaysAProblem(t *testing.T) {
	f := healthy(t)
	f.failedToStart(nodereport.Failure{Text: "it has exited"})
	f.State.Failures = append(f.State.Failures, crm.Failure{
		Operation: "pgsqld_monitor_15000", Task: "monitor", Node: "n1",
	})
	assert.True(t, slices.ContainsFunc(diagnosis.Of(f.Survey).Causes(), func(c diagnosis.Cause) bool {
		return c.Code == diagnosis.FailedActions
	}))
}

func TestCommitsThatWaitRightAfterAPromotionNeedNoRemedy(t *testing.T) {
	f := healthy(t)
	f.Others["n1"] = leads()
	_, at := f.LastPromotion()
	for after, todo := range map[time.Duration]string{
		time.Second: "wait some seconds", time.Minute: "bring standbys back",
	} {
		f.Taken = at.Add(after)
		assert.Contains(t, diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool {
			return one.Code == diagnosis.CommitsHang
		})[0].ToDo, todo)
	}
}
