package failover

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

const history = " timeline=4 from=3@0/1742430,2@0/1742318,1@0/1742110"

func ballot(lsn string) string { return "serial=5 lsn=" + lsn + history }

// waiting is a cluster whose primary n1 is fenced. n2 is in standby mode, and only n3 votes.
func waiting(t *testing.T) facts {
	f := facts{Survey: commandtest.Captured(t, "guard", "n3")}
	f.Local = commandtest.StandbyAt(commandtest.At(4, 0x1774488))
	f.Local.Report.Receiver = nil
	f.Votes = maybe.Answered(map[string]string{"n3": ballot("0/1774488") + " known=0/1774588"})
	return f
}

func says(p failoverPlan) string {
	return strings.Join(strings.Fields((&View{failoverPlan: p}).PlanText(console.Style{})), " ")
}

func TestThePlanNeedsConsentToTheLoss(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		p := makePlan(waiting(t), options{AllowLoss: allowed})
		assert.Equal(t, !allowed, p.Refused, says(p))
		assert.Equal(t, []string{"n1", "n2"}, p.Awaited)
		assert.Contains(t, says(p), "all commits after 0/1774488 on timeline 4, where the WAL of n3 ends: at least 256")
	}
}

func TestRefusals(t *testing.T) {
	for text, change := range map[string]func(*facts, *options){
		"no quorum": func(f *facts, _ *options) { f.State.Quorum = false },
		"goes on all the same": func(f *facts, _ *options) {
			f.State.Quorum, f.CIB.Properties[crm.NoQuorumProperty] = false, "ignore"
		},
		"not fenced yet": func(f *facts, _ *options) { f.State.Nodes[0].Unclean = true },
		"not fence it without a quorum": func(f *facts, _ *options) {
			f.State.Quorum, f.State.Nodes[0].Unclean = false, true
		},
		diagnosis.LostMajority:        func(f *facts, _ *options) { f.State.Quorum = false },
		"fencing is off":              func(f *facts, _ *options) { f.CIB.Properties["stonith-enabled"] = "false" },
		"node is in maintenance mode": func(f *facts, _ *options) { f.State.Nodes[2].Maintenance = true },
		"which nodes have voted": func(f *facts, _ *options) {
			f.Votes = maybe.Of(map[string]string{}, errors.New("timeout"))
		},
		"no node has voted": func(f *facts, _ *options) { f.Votes = maybe.Answered(map[string]string{}) },
		"no promotion record": func(f *facts, _ *options) {
			delete(f.CIB.Properties, crm.PropertyName("pgsqld"))
		},
		"and may be the primary":    func(f *facts, _ *options) { commandtest.BanRole(&f.Survey, "n3") },
		`has no node "n9"`:          func(_ *facts, o *options) { o.node = "n9" },
		"n2 has not voted, and may": func(_ *facts, o *options) { o.node = "n2" },
		"to do: pgsqlms switchover n2": func(f *facts, o *options) {
			f.Survey, o.node = commandtest.HealthyCluster(t), "n2"
		},
	} {
		f, o := waiting(t), options{AllowLoss: true}
		change(&f, &o)
		p := makePlan(f, o)
		assert.True(t, p.Refused, text)
		assert.Contains(t, says(p), text)
	}
}

func TestTheTargetHasTheMostWAL(t *testing.T) {
	for _, c := range []struct{ n3, named, want string }{
		{ballot("0/1774490"), "", "n3"},
		{ballot("0/1774490"), "n2", ""},
		{ballot("0/1774480"), "", "n2"},
		{ballot("0/1774488"), "n2", "n2"},
		{ballot("0/1774488"), "n3", "n3"},
		{"serial=0 lacks=yes lsn=0/1774490" + history, "", "n3"},
		{"serial=5 timeline=3 from=2@0/1742318,1@0/1742110 lsn=0/2000000", "", "n2"},
	} {
		f := waiting(t)
		f.Votes = maybe.Answered(map[string]string{"n2": ballot("0/1774488"), "n3": c.n3})
		assert.Equal(t, c.want, makePlan(f, options{node: c.named}).Target, "%+v", c)
	}
}

func TestOnlyTheBanOfARemovalIsToBeDeleted(t *testing.T) {
	f := waiting(t)
	clone := f.Resource.Clone
	planWithBan := func(id string) string {
		f.CIB.Locations = append(f.CIB.Locations, crm.Location{
			ID: id, Resource: clone, Node: "n2", Score: -crm.Infinity,
		})
		return says(makePlan(f, options{}))
	}
	ban := crm.JoinBanID(clone, "n2")
	assert.Contains(t, planWithBan(ban), "pcs constraint delete "+ban)
	assert.NotContains(t, planWithBan(strings.Replace(ban, "join", "kept", 1)), "pcs constraint delete")
}

func TestATargetWithoutAVersionNeedsTheSettingThatEndsTheWait(t *testing.T) {
	for status, want := range map[string]string{
		"waits for n1;": "sync_guard", "no standby is current:": "maxlag",
	} {
		f := waiting(t)
		f.CIB = commandtest.CIBWith(t, "guard", "waits for n1 or n2;", status)
		p := planner{Diagnosis: diagnosis.Of(f.Survey), plan: failoverPlan{Target: "n2"}}
		p.checkTarget()
		assert.Regexp(t, "install pgsqlms there; or [^,]*"+want, says(p.plan))

		p.facts.versions, p.plan.Checks = maybe.Answered(map[string]string{"n2": "another"}), nil
		p.checkTarget()
		assert.NotContains(t, says(p.plan), "PAF")
	}
}

func TestCommitsNeedTheVirtualIP(t *testing.T) {
	f := commandtest.HealthyCluster(t)
	r := forcer{v: View{Primary: f.PromotedNode()}}
	missing, _ := r.checkCommits(t.Context(), diagnosis.Of(f))
	require.NoError(t, missing)
	ip := f.CIB.MandatoryFollowers(f.Resource)[0]
	commandtest.EachInstance(&f, ip, func(i *crm.Instance) { i.Failed = true })
	missing, _ = r.checkCommits(t.Context(), diagnosis.Of(f))
	assert.ErrorContains(t, missing, "has not started "+ip)
}

// planned returns a procedure that has made its plan for the waiting cluster.
func planned(t *testing.T) (*commandtest.FakeCluster, *forcer) {
	w := commandtest.NewFakeCluster(t)
	w.Write("now.mon", commandtest.Capture(t, "guard.mon.xml"))
	w.Write("now.cib", commandtest.IsolatedCIB(t, "guard.cib.xml", "nobody"))
	w.Write("ballot", ballot("0/1774488"))
	w.Tool("attrd_updater",
		`case "$*" in *ballot-*) echo "name=\"ballot-pgsqld\" host=\"n3\" value=\"$(cat "$d/ballot")\"";; esac`)
	w.Tool("crm_node", `case "$*" in -p) echo n3 n2;; *) echo n3;; esac`)
	r := &forcer{
		Runner: procedure.NewRunner(w.Call), s: survey.NewSurveyor(w.Call.Environ, ""),
		o: options{Consent: procedure.Consent{AllowLoss: true}},
	}
	o, err := r.Plan(t.Context())
	require.NoError(t, err)
	require.Equal(t, procedure.Proceed, o, says(r.v.failoverPlan))
	require.NotContains(t, w.Calls(), "failover-pgsqld")
	return w, r
}

func TestAConfirmationIsForOneElection(t *testing.T) {
	w, r := planned(t)
	w.Write("ballot", ballot("0/1774500"))
	difference := r.Agree()
	o, err := r.Plan(t.Context())
	require.NoError(t, err)
	assert.Contains(t, difference(o), "the election has changed")
}

func TestThePermitIsRemovedAfterAFailure(t *testing.T) {
	w, r := planned(t)
	w.Write("now.mon",
		strings.Replace(commandtest.Capture(t, "guard.mon.xml"), `id="3" online="true"`, `id="3" online="false"`, 1))
	code, err := r.Execute(t.Context())
	require.NoError(t, err)
	assert.Equal(t, cli.ExitUnknown, code)
	assert.Contains(t, w.Out.String(), "n3 has left the cluster")
	assert.Regexp(t, `(?s)failover-pgsqld -N n3 -p --update=serial=5 lsn=0/1774488 until=\d+ `+
		`members=n2,n3.*failover-pgsqld -N n3 -p -D`, w.Calls())
}

func TestAnInterruptedCommandGivesNoPermit(t *testing.T) {
	w, r := planned(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := r.Execute(ctx)
	require.NoError(t, err)
	assert.Equal(t, procedure.OutcomeInterrupted, r.v.Outcome)
	assert.NotContains(t, w.Calls(), "--update")
}

func TestANodeInStandbyModeIsToBeBroughtBack(t *testing.T) {
	f := waiting(t)
	text := says(makePlan(f, options{node: "n2", AllowLoss: true}))
	assert.Regexp(t, "may have more WAL than n3.*pcs node unstandby n2", text)
	assert.NotContains(t, text, "failover n3")

	f.Votes, f.State.Nodes[2].Standby = maybe.Answered(map[string]string{}), true
	assert.Regexp(t, "no node has voted.*pcs node unstandby n2 n3", says(makePlan(f, options{})))
}

func TestTheCommandWaitsForWhatEndsByItself(t *testing.T) {
	noVotes := func(f *facts) { f.Votes = maybe.Answered(map[string]string{}) }
	for want, changes := range map[string][]func(*facts){
		"n3 has not voted yet":                {noVotes},
		"a lost node is not fenced yet":       {func(f *facts) { f.State.Nodes[0].Unclean = true }},
		"the nodes have not elected a DC yet": {func(f *facts) { f.State.DC = "" }},
		"": {noVotes, func(f *facts) {
			f.State.Quorum, f.State.Nodes[0].Unclean = false, true
		}},
	} {
		f := waiting(t)
		for _, change := range changes {
			change(&f)
		}
		assert.Equal(t, want, makePlan(f, options{}).passing)
	}
	assert.Empty(t, makePlan(waiting(t), options{}).passing, "n2 is in standby mode")
}
