package vote_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// besidePrimary is an instance whose primary_conninfo leads to a primary on this timeline.
type besidePrimary struct {
	system.Postgres
	timeline wal.Timeline
}

func (b besidePrimary) FirstServer(context.Context) (remote.Server, error) {
	return remote.Server{Address: "vip:5432", Timeline: b.timeline, Primary: true}, nil
}

func (besidePrimary) ResumeReceiver() error { return nil }

// n1 is wrongly reported as fenced on timeline 1, and n2 begins timeline 2. n2 is restarted, and finds n1 before its
// next promotion. If it stored n1 as another site's primary, no node would be promoted even after n1 is off.
func TestACandidateDoesNotTakeAFormerPrimaryForAnotherSites(t *testing.T) {
	for timeline, outside := range map[wal.Timeline]bool{1: false, 3: true} {
		a, _, r := agenttest.MonitoredWith(t, "n2", "serial=5 timeline=2 node=n2 from=1@0/200 sync=n2:1:n1,n3", nil)
		a.DB = besidePrimary{a.DB, timeline}
		a.Wire()
		me := election.Vote{Node: "n2", Position: wal.Position{Timeline: 2, LSN: 0x300}, History: r.History, Serial: 5}
		require.ErrorContains(t, a.Voter.RefuseLivePrimary(t.Context(), me, &r), "vip:5432")
		assert.Equal(t, outside, a.Records.Stored().FollowsForeignPrimary, "a primary on timeline %d", timeline)
	}
}

// The primary b is cut off, and crashes. Pacemaker promotes it again, while a and c promote one of themselves with the
// same serial and timeline.
func TestAFrozenMinorityDoesNotRecoverItsPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetcher(t, "b:0", "1#500", "a")
		agenttest.NextAction(f.Agent, "promote",
			"promote_uname=b", "demote_uname=b", "master_uname=b", "stop_uname=b", "start_uname=b")
		var err error
		f.cluster.Configuration, err = crm.ParseCIB(`<cib have-quorum="0"><configuration><crm_config>
			<cluster_property_set id="cib-bootstrap-options"><nvpair id="p" name="no-quorum-policy" value="freeze"/>
			</cluster_property_set></crm_config></configuration></cib>`)
		require.NoError(t, err)
		before := f.cluster.Record
		assert.ErrorContains(t, f.Voter.Approve(t.Context(), query.Status{InRecovery: true}), "has no quorum")
		assert.Equal(t, before, f.cluster.Record, "this record could replace the majority's")
	})
}

// With after_crash=failover, the primary b crashes and yields to a. Seconds later a is lost, and c is the candidate.
// Now b may be the only node with the commits of a, so it must be able to win.
func TestACrashedPrimaryYieldsInOneElectionOnly(t *testing.T) {
	for next, yields := range map[string]bool{"": true, " next=a:0:1@0/200": false} {
		a, cluster := agenttest.WithoutServer(t)
		cluster.Record = "serial=1 timeline=1 node=b sync=b:0"
		a.DB, a.Host = runningStandby{a.DB}, stoppedClock{a.Host, a.Host.Now()}
		a.Wire()
		a.Voter.YieldAfterCrash(t.Context())

		cluster.Record += next
		voters := []string{"b", "c"}
		a.Req.Notify = ocf.Notification{Active: voters, Unpromoted: voters, Promote: []string{"c"}}
		require.NoError(t, a.Voter.BeforePromote(t.Context()))
		vote, err := election.ParseBallot("b", cluster.Attributes["b ballot-pgsqld"])
		require.NoError(t, err)
		assert.Equal(t, yields, vote.Replays, cluster.Record)
	}
}

type stoppedClock struct {
	system.Host
	at time.Time
}

func (c stoppedClock) Now() time.Time { return c.at }
