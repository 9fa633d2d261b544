package diagnosis_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/sys/maybe"
)

// remedy returns what the first finding of a condition advises.
func (f *cluster) remedy(code diagnosis.Code) string {
	f.t.Helper()
	found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Code == code })
	require.NotEmpty(f.t, found, code)
	return found[0].ToDo
}

func (f *cluster) reloaded() {
	f.instance("pgsqld", "n1", func(i *crm.Instance) { i.Role = crm.RoleUnpromoted })
}

func (f *cluster) crashedStandby() {
	f.stopped()
	f.tested("n3", func(t *nodereport.SelfTest) { t.Fatal = `FATAL: directory "/srv/space" does not exist` })
}

func TestCommitsHangIfTooFewConnectedStandbysAnswer(t *testing.T) {
	hang := func(silent ...string) bool {
		f := healthy(t)
		f.Stall = maybe.Answered(query.Stall{Commits: 1, Standbys: silent})
		return diagnosis.Of(f.Survey).Has(diagnosis.CommitsHang)
	}
	assert.True(t, hang("n2", "n3"))
	assert.False(t, hang("n2"), "n3 is about to acknowledge")
}

func TestOnlyTheRecordsPrimaryCountsAsReloaded(t *testing.T) {
	f := healthy(t)
	f.reloaded()
	assert.False(t, diagnosis.Of(f.Survey).Has("primary-by-hand"))
	f.report("n1", func(r *query.Report) { r.End.Timeline++ })
	assert.True(t, diagnosis.Of(f.Survey).Has("primary-by-hand"))
}

func TestTheErrorOfACrashedStandbyIsTheWholeAnswer(t *testing.T) {
	f := healthy(t)
	f.crashedStandby()
	f.State.Failures = []crm.Failure{{Node: "n3", Operation: "pgsqld_monitor_2000", Task: "monitor",
		Reason: "it crashed"}}
	var problems []string
	for _, c := range diagnosis.Of(f.Survey).Causes() {
		if c.Level == diagnosis.LevelError {
			problems = append(problems, c.Sentence())
		}
	}
	assert.Equal(t, []string{`n3: the standby has crashed: FATAL: directory "/srv/space" does not exist`}, problems)
}

func TestAMissingVirtualIPComesFirst(t *testing.T) {
	f := healthy(t)
	f.Others["n1"] = leads()
	address := f.CIB.MandatoryFollowers(f.Resource)[0]
	f.instance(address, "", func(i *crm.Instance) { i.Role, i.Node = crm.RoleStopped, "" })
	d := diagnosis.Of(f.Survey)
	require.True(t, d.Has(diagnosis.CommitsHang))
	assert.Contains(t, d.Causes()[0].Found, address+" runs nowhere")
}

func TestNothingIsToBeStartedDuringARestore(t *testing.T) {
	disabled := func() *cluster {
		f := healthy(t)
		f.Resource.Meta["target-role"] = "Stopped"
		f.Local, f.Others = survey.Answer{Err: errSilent}, map[string]survey.Answer{}
		for _, node := range f.CIB.NodeNames {
			f.instance("pgsqld", node, func(i *crm.Instance) { i.Role = crm.RoleStopped })
		}
		return f
	}
	assert.Regexp(t, "^if no node's data is being replaced: .*target-role; only after .*pgsqlms adopt.*deletes",
		disabled().remedy("target-role"))
	assert.Equal(t, disabled().remedy("target-role"), disabled().remedy(diagnosis.NoPrimary))
	for node, restore := range map[string]func(*cluster){
		"n2": func(f *cluster) { f.HasBackup = maybe.Answered(true) },
		"n3": func(f *cluster) {
			f.Others["n3"] = follows()
			f.report("n3", func(r *query.Report) { r.ReplayPaused = true })
		},
	} {
		f := disabled()
		restore(f)
		assert.Contains(t, f.remedy("target-role"), "finish your work on "+node)
		for _, one := range diagnosis.Of(f.Survey).Found {
			assert.NotRegexp(t, "target-role|--refresh|replay_resume", one.ToDo, one.Code)
		}
	}
}

func TestMaintenanceModeStaysWhileANodeIsMissing(t *testing.T) {
	f := healthy(t)
	f.CIB.Properties["maintenance-mode"] = "true"
	assert.Contains(t, f.remedy("maintenance-mode"), "maintenance-mode=false")
	f.gone(func(n *crm.Node) { n.Online = false })
	assert.Contains(t, f.remedy("maintenance-mode"), "each node is online or powered off")
	f.StateErr = &crm.ToolError{}
	assert.NotContains(t, f.remedy("maintenance-mode"), "maintenance-mode=false")
	assert.Contains(t, f.remedy("pacemaker-silent"), "when all nodes reach each other")
}

func TestADeadNodeIsReplacedOnlyBesideAPrimary(t *testing.T) {
	f := healthy(t)
	f.gone(func(n *crm.Node) { n.Online = false })
	assert.Contains(t, f.remedy("node-offline"), "pgsqlms remove --replace n3")
	f.demoted()
	assert.NotContains(t, f.remedy("node-offline"), "--replace", "it may have the last commits")
	f.BeingReplaced = []string{"n3"}
	assert.Contains(t, f.remedy("node-offline"), "run the commands that pgsqlms remove --replace n3 prints")
}

func TestAStandbyThatHasCaughtUpIsNotSaidToLag(t *testing.T) {
	f := healthy(t)
	f.scored("-1")
	d := diagnosis.Of(f.Survey)
	assert.True(t, d.Has("score-outdated"))
	assert.False(t, d.Has("score-not-ready"))
}

func TestKeptDataIsNotToBeDeletedWithoutAWord(t *testing.T) {
	f := healthy(t)
	f.write("</constraints>", `<rsc_location id="`+crm.KeptBanID("pgsqld-clone", "n3")+
		`" rsc="pgsqld-clone" node="n3" score="-INFINITY"/>`)
	assert.Regexp(t, "^save what you need.*delete it for good", f.remedy("not-joined"))
}

func TestAMissingWatchdogTimeoutHasItsCommand(t *testing.T) {
	f := healthy(t)
	f.CIB.Properties["have-watchdog"] = "true"
	f.instance("fencing", "", func(i *crm.Instance) { i.Role = crm.RoleStopped })
	assert.Equal(t, diagnosis.FencingPage, f.remedy(diagnosis.NoFenceDevice), "no safe value is known")
	f.WatchdogWait = 10 * time.Second
	assert.Contains(t, f.remedy(diagnosis.NoFenceDevice), "pcs property set stonith-watchdog-timeout=10")
}

func TestTheStandbysWithWhichEveryQuorumCanElect(t *testing.T) {
	advice := func(params map[string]string, nodes, standbys int, setting string) []diagnosis.Case {
		f, names := healthy(t), []string{"n1", "n2", "n3", "n4", "n5", "n6", "n7"}
		f.CIB.NodeNames, f.Resource.Params = names[:nodes], params
		return diagnosis.TooFewForQuorum(&f.Survey, names[:standbys+1], setting)
	}
	for _, c := range []struct {
		nodes, standbys int
		list, want      string
	}{
		{3, 2, "", ""}, {4, 3, "", ""}, {5, 4, "", "ANY 2 (*)"}, {7, 6, "ANY 2 (*)", "ANY 3 (*)"},
		{5, 4, "ANY 2 (*)", ""},
		{5, 1, "", ""}, {5, 2, "", ""}, {7, 3, "", "ANY 2 (*)"}, {5, 4, "FIRST 1 (n1, n2)", "sync_standbys to 2"},
	} {
		found := advice(map[string]string{"sync": "prefer", "sync_standbys": c.list}, c.nodes, c.standbys, "")
		if assert.Equal(t, c.want == "", len(found) == 0, "%+v", c) && len(found) > 0 {
			assert.Contains(t, found[0].ToDo, c.want)
		}
	}
	assert.Empty(t, advice(map[string]string{"sync": "false"}, 5, 4, ""), "asynchronous replication")
	assert.NotEmpty(t, advice(nil, 5, 4, "ANY 1 (*)"))
}

func (f *cluster) refusedPromotion(why string) {
	f.State.Failures = []crm.Failure{{Node: "n3", Operation: "pgsqld_promote_0", Task: "promote",
		Reason: "not promoted: " + why}}
}

func TestAPromotionThatHasWaitedEndsWithItsCause(t *testing.T) {
	blocks := func(f *cluster) bool { return diagnosis.Of(f.Survey).Has(diagnosis.FailedActions) }
	f := healthy(t)
	f.refusedPromotion("waits for n1 or n2")
	assert.False(t, blocks(f))
	f.refusedPromotion("the old primary still sends WAL")
	assert.True(t, blocks(f))
	f.refusedPromotion("waits for n1 or n2")
	f.demoted()
	assert.True(t, blocks(f), "it still waits")
}
