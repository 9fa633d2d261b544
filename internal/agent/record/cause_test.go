package record_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/background"
)

// The cause is found before the demotion, and ends up in the new primary's record.
func TestCauseOfAPromotion(t *testing.T) {
	const constraint = `<cib><configuration><resources><clone id="pgsqld-clone"><primitive id="pgsqld" ` +
		`type="pgsqlms"/></clone></resources><constraints><rsc_location id="cli-prefer-pgsqld-clone" ` +
		`rsc="pgsqld-clone" node="b" score="INFINITY"/></constraints></configuration></cib>`
	moved, err := crm.ParseCIB(constraint)
	require.NoError(t, err)
	for name, c := range map[string]struct {
		kind    election.Kind
		state   crm.State
		cib     crm.CIB
		cause   election.Cause
		subject string
	}{
		"moved": {election.Switchover, crm.State{}, moved, election.CauseMoved, "cli-prefer-pgsqld-clone"},
		"switched": {election.Switchover, crm.State{Nodes: []crm.Node{{Name: "a", Online: true}}}, crm.CIB{},
			election.CauseSwitched, ""},
		"lost": {election.Handover, crm.State{Nodes: []crm.Node{{Name: "a", Unclean: true}}}, moved,
			election.CauseFenced, ""},
		"leaving": {election.Handover, crm.State{Nodes: []crm.Node{{Name: "a", Online: true, Shutdown: true}}},
			crm.CIB{}, election.CauseShutdown, ""},
		"standby": {election.Handover, crm.State{Nodes: []crm.Node{{Name: "a", Online: true, Standby: true}}},
			crm.CIB{}, election.CauseStandby, ""},
		"back before its fencing has ended": {election.Failover, crm.State{
			Nodes:    []crm.Node{{Name: "a", Online: true, Standby: true}},
			Fencings: []crm.Fencing{{Action: "reboot", Target: "a", Status: "pending"}},
		}, crm.CIB{}, "", ""},
		"failed": {election.Failover, crm.State{
			Failures: []crm.Failure{{Operation: "pgsqld_monitor_15000", Task: "monitor", Node: "a", At: time.Now()}},
		},
			crm.CIB{}, election.CauseFailed, "monitor"},
	} {
		a := agenttest.On(t, &agenttest.FakeCluster{ClusterState: c.state, Configuration: c.cib},
			beforeDemote("b", "b"))
		found := a.Cause.CauseOf(t.Context(), election.Transition{Kind: c.kind, OldPrimary: "a", Candidate: "b"})
		assert.Equal(t, [2]string{string(c.cause), c.subject}, [2]string{string(found.Cause), found.Subject}, name)

		require.NoError(t, a.Cause.File().Replace(found))
		promoted := time.Now().Add(time.Second)
		recorded := func(from string, at time.Time) election.Promotion {
			h := wal.History{Timeline: 2, Ancestors: []wal.Ancestor{{Timeline: 1, End: 9}}}
			r := (&election.Record{Node: from}).Promoted("b", h, election.Rule{})
			a.Cause.AddTo(&r, at)
			return r.Past[0]
		}
		assert.Equal(t, election.Promotion{Timeline: 2, Time: promoted.Unix(), From: "a", To: "b", Cause: c.cause,
			Subject: c.subject}, recorded("a", promoted), name)
		assert.Empty(t, recorded("c", promoted).Cause, "the finding is about another primary")
		assert.Empty(t, recorded("a", promoted.Add(time.Hour)).Cause, "the finding is from another promotion")
		assert.Equal(t, election.CauseNoPrimary, recorded("", promoted).Cause)
	}
}

// What happened to a node before its promotion is not why it loses the role.
func TestCauseIsFromTheCurrentTenure(t *testing.T) {
	ago := func(d time.Duration) time.Time { return time.Now().Add(-d) }
	recorded := fmt.Sprintf("serial=3 timeline=3 node=a from=2@0/20,1@0/10 sync=a:0 past=3:%d:b:a:moved:%%:0+",
		ago(5*time.Minute).Unix())
	const withoutPast = "serial=3 timeline=3 node=a from=2@0/20,1@0/10 sync=a:0"
	fenced := func(d time.Duration) []crm.Fencing {
		return []crm.Fencing{{Action: "reboot", Target: "a", Status: "success", Completed: ago(d)}}
	}
	failed := func(d time.Duration, code ocf.ExitCode) []crm.Failure {
		return []crm.Failure{{Operation: "pgsqld_monitor_15000", Task: "monitor", Node: "a", At: ago(d),
			Code: int(code)}}
	}
	leaving, gone := []crm.Node{{Name: "a", Online: true, Shutdown: true}}, []crm.Node{{Name: "a"}}
	for name, c := range map[string]struct {
		record string
		state  crm.State
		want   election.Cause
	}{
		"fenced before, and gone": {recorded, crm.State{Nodes: gone, Fencings: fenced(10 * time.Minute)},
			election.CauseHandover},
		"fenced before, without a past": {withoutPast,
			crm.State{Nodes: leaving, Fencings: fenced(10 * time.Minute)}, election.CauseShutdown},
		"fenced now": {recorded, crm.State{Nodes: gone, Fencings: fenced(time.Second)},
			election.CauseFenced},
		"back before its fencing has ended": {recorded, crm.State{
			Nodes: []crm.Node{{Name: "a", Online: true, Pending: true, Standby: true}}, Fencings: fenced(time.Second),
		}, election.CauseFenced},
		"failed before": {recorded,
			crm.State{Nodes: leaving, Failures: failed(10*time.Minute, ocf.ErrGeneric)}, election.CauseShutdown},
		"failed now": {recorded,
			crm.State{Nodes: leaving, Failures: failed(time.Second, ocf.ErrGeneric)}, election.CauseFailed},
		"degraded": {recorded,
			crm.State{Nodes: leaving, Failures: failed(time.Second, ocf.DegradedPromoted)}, election.CauseShutdown},
	} {
		a := agenttest.On(t, &agenttest.FakeCluster{ClusterState: c.state, Record: c.record}, ocf.Request{
			Instance: "pgsqld",
		})
		assert.Equal(t, c.want, a.Cause.CauseOf(t.Context(),
			election.Transition{Kind: election.Handover, OldPrimary: "a", Candidate: "b"}).Cause, name)
	}

	a, _ := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	require.NoError(t, a.Cause.File().Replace(record.Finding{
		From: "a", FoundAt: ago(10 * time.Minute), Cause: election.CauseFenced,
	}))
	before, err := election.ParseRecord(recorded)
	require.NoError(t, err)
	assert.Empty(t, a.Cause.OldPrimary(election.Transition{}, &before), "the finding is from the previous tenure")
	r := before.Promoted("b", before.History.After(4, 0x30), election.Rule{})
	a.Cause.AddTo(&r, time.Now())
	assert.Empty(t, r.Past[0].Cause, "the finding is from the previous tenure")
}

// Every node notes the scores. The standbys look for the cause, and only before the demotion.
func TestScoresAreJournaled(t *testing.T) {
	scores := map[string]int{"a": 1001, "b": 1000, "c": 990}
	for _, c := range []struct {
		node, demote string
		cause        bool
	}{{"a", "a", false}, {"b", "a", true}, {"c", "a", true}, {"b", "", false}} {
		req := ocf.ParseRequest([]string{string(background.FindCause)}, []string{
			"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=" + c.node,
			"OCF_RESKEY_CRM_meta_notify_type=pre", "OCF_RESKEY_CRM_meta_notify_operation=demote",
			"OCF_RESKEY_CRM_meta_notify_promoted_uname=a", "OCF_RESKEY_CRM_meta_notify_unpromoted_uname=b c",
			"OCF_RESKEY_CRM_meta_notify_promote_uname=b", "OCF_RESKEY_CRM_meta_notify_demote_uname=" + c.demote,
		}, time.Now())
		var written []journal.Entry
		a := agenttest.On(t, &agenttest.FakeCluster{ScoreOf: scores}, req)
		a.Journal = action.NewJournal(req, func(e journal.Entry) { written = append(written, e) })
		a.Wire()
		a.Journal.End(a.Cause.Find(t.Context()))
		require.Len(t, written, 1, c)
		assert.Equal(t, scores, written[0].Scores, c)
		assert.Equal(t, c.demote != "", written[0].Planned, c)
		assert.Equal(t, c.cause, a.Cause.ReadFinding().From == "a", c)
	}
}

// A primary whose fencing succeeded at the second attempt is in no transition's list by the time of the promotion.
func TestOldPrimaryOfALateFencing(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	lost := record.Finding{From: "a", FoundAt: time.Now(), Cause: election.CauseFenced}
	require.NoError(t, a.Cause.File().Replace(lost))
	assert.Equal(t, "a", a.Cause.OldPrimary(election.Transition{}, &election.Record{Node: "a"}))
	assert.Equal(t, "a", a.Cause.OldPrimary(election.Transition{OldPrimary: "c"}, &election.Record{Node: "a"}),
		"c was refused")
	begunByC := &election.Record{Node: "a", Next: []election.Attempt{{Rule: election.Rule{Primary: "c"}}}}
	assert.Equal(t, "c", a.Cause.OldPrimary(election.Transition{OldPrimary: "c"}, begunByC))
	assert.Equal(t, "b", a.Cause.OldPrimary(election.Transition{OldPrimary: "b"}, &election.Record{Node: "a"}))
	assert.Empty(t, a.Cause.OldPrimary(election.Transition{}, &election.Record{Node: "b"}),
		"there was another primary since")
	assert.Empty(t, a.Cause.OldPrimary(election.Transition{}, nil))
	lost.Cause = election.CauseShutdown
	require.NoError(t, a.Cause.File().Replace(lost))
	assert.Empty(t, a.Cause.OldPrimary(election.Transition{}, &election.Record{Node: "a"}), "the cluster was down")
	for why, want := range map[election.Cause]string{election.CauseMoved: "b", election.CauseRecovered: ""} {
		require.NoError(t, a.Cause.File().Replace(record.Finding{
			From: "b", FoundAt: time.Now(), Cause: why, HasSuccessor: true,
		}))
		assert.Equal(t, want, a.Cause.OldPrimary(election.Transition{}, &election.Record{Node: "b"}), why)
	}
}

// A primary whose demotion failed is in no list of the transition that completes the switchover.
func TestOldPrimaryOfAFailedDemotion(t *testing.T) {
	for _, why := range []election.Cause{election.CauseMoved, election.CauseSwitched} {
		a, _ := agenttest.New(nil)
		a.UseRunDir(t.TempDir())
		require.NoError(t, a.Cause.File().Replace(record.Finding{From: "a", FoundAt: time.Now(), Cause: why}))
		r := election.Record{
			Past: []election.Promotion{
				{From: a.Cause.OldPrimary(election.Transition{}, &election.Record{Node: "a"}), To: "b"},
			},
		}
		a.Cause.AddTo(&r, time.Now())
		assert.Equal(t, "a", r.Past[0].From)
		assert.Equal(t, why, r.Past[0].Cause)
		assert.Empty(t, a.Cause.OldPrimary(election.Transition{}, &election.Record{Node: "c"}),
			"there was another primary since")
	}
}

// Pacemaker's first candidate is not promoted. The transition that promotes c names no old primary, and c's record has
// it all the same.
func TestCauseOfASecondCandidate(t *testing.T) {
	online := []crm.Node{{Name: "a", Online: true}}
	failure := []crm.Failure{{Operation: "pgsqld_monitor_15000", Task: "monitor", Node: "a", At: time.Now()}}
	for name, c := range map[string]struct {
		first string
		state crm.State
		want  string
	}{
		"fenced":          {"b", crm.State{Nodes: []crm.Node{{Name: "a", Unclean: true}}}, "a was fenced"},
		"failed":          {"b", crm.State{Nodes: online, Failures: failure}, "monitor of a failed"},
		"failed recovery": {"a", crm.State{Nodes: online, Failures: failure}, "monitor of a failed"},
		"reboot": {"b", crm.State{Nodes: []crm.Node{{Name: "a", Online: true, Shutdown: true}}},
			"a was shut down"},
		"all nodes in standby mode": {"", crm.State{Nodes: []crm.Node{{Name: "a", Online: true, Standby: true}}},
			"there was no primary"},
	} {
		a := agenttest.On(t, &agenttest.FakeCluster{ClusterState: c.state}, beforeDemote("c", c.first))
		_, err := a.Cause.Find(t.Context())
		require.NoError(t, err, name)

		from := a.Cause.OldPrimary(election.Transition{Kind: election.Failover, Candidate: "c"}, &election.Record{
			Node: "a",
		})
		r := election.Record{Past: []election.Promotion{{From: from, To: "c"}}}
		a.Cause.AddTo(&r, time.Now())
		assert.Equal(t, c.want, rolechanges.CauseText(r.Past[0].Cause, r.Past[0].Subject, r.Past[0].From), name)
	}
}

// beforeDemote is the request that Find gets on node when the primary a is to be stopped, and candidate to be promoted.
func beforeDemote(node, candidate string) ocf.Request {
	return ocf.ParseRequest([]string{string(background.FindCause)}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=" + node, "OCF_RESKEY_CRM_meta_notify_type=pre",
		"OCF_RESKEY_CRM_meta_notify_operation=demote", "OCF_RESKEY_CRM_meta_notify_promoted_uname=a",
		"OCF_RESKEY_CRM_meta_notify_unpromoted_uname=b c", "OCF_RESKEY_CRM_meta_notify_demote_uname=a",
		"OCF_RESKEY_CRM_meta_notify_stop_uname=a", "OCF_RESKEY_CRM_meta_notify_promote_uname=" + candidate,
	}, time.Now())
}
