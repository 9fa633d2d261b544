package hold_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/hostlist"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/topology"
)

// The follower of a vote that came to nothing does not end the hold of the next vote.
func TestHoldOfALaterVoteIsLeftAlone(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now()}))
	first, held := a.Receiver.Current()
	require.True(t, held)
	require.True(t, a.Receiver.IsCurrent(first))
	require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now().Add(time.Second)}))
	require.False(t, a.Receiver.IsCurrent(first))
	a.Receiver.Expire(first)
	_, held = a.Receiver.Current()
	require.True(t, held)
}

// Without a marker nobody would resume the WAL receiver, so it is not halted.
func TestNothingIsHaltedWithoutAMarker(t *testing.T) {
	a, _ := agenttest.New(nil)
	blocked := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(blocked, nil, 0o600))
	a.UseRunDir(blocked)
	require.NoError(t, a.Receiver.HaltForVote(t.Context())) // without an instance to look for a receiver in
}

// besideStandby is an instance on timeline 2 whose primary_conninfo leads to another standby.
type besideStandby struct{ system.Postgres }

func (besideStandby) Control(context.Context) (datadir.ControlData, error) {
	return datadir.ControlData{Timeline: 2}, nil
}

func (besideStandby) FirstServer(context.Context) (remote.Server, error) {
	return remote.Server{Timeline: 2}, nil
}

// A promotion may take longer than Timeout. Its voters must not reconnect to the old primary meanwhile.
func TestAHoldLastsAsLongAsThePromotion(t *testing.T) {
	for name, c := range map[string]struct {
		next    string
		renewed int
		is      crm.Instance // c, to Pacemaker
		lasts   bool
	}{
		"begun":         {" next=c:0:2@0/1F4", 0, crm.Instance{}, true},
		"for long":      {" next=c:0:2@0/1F4", hold.MaxRenewals, crm.Instance{}, false},
		"a long action": {" next=c:0:2@0/1F4", hold.MaxRenewals, crm.Instance{Pending: crm.Promoting}, true},
		"a long replay": {" next=c:0:2@0/1F4", hold.MaxRenewals, crm.Instance{Role: crm.RolePromoted}, true},
		"one that failed": {" next=c:0:2@0/1F4", hold.MaxRenewals,
			crm.Instance{Role: crm.RolePromoted, Failed: true}, false},
		"one without an end": {" next=c:0:2@0/1F4", hold.MaxRenewalsWhileBusy,
			crm.Instance{Role: crm.RolePromoted}, false},
		"its own":    {" next=b:0:2@0/1F4", 0, crm.Instance{}, false},
		"none begun": {"", 0, crm.Instance{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, cluster := agenttest.WithoutServer(t)
			a.DB = besideStandby{a.DB}
			a.Wire()
			cluster.Attributes = map[string]string{
				"b ballot-pgsqld": "serial=3 timeline=2 lsn=0/1F4", "b lsn_location-pgsqld": "2#500",
			}
			cluster.Record = "serial=4 timeline=2 node=a sync=a:0" + c.next
			c.is.Resource, c.is.Node = "pgsqld", "c"
			cluster.ClusterState.Instances = []crm.Instance{c.is}
			require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now().Add(-hold.Timeout), Renewals: c.renewed}))
			own, _ := a.Receiver.Current()
			a.Receiver.Expire(own)
			now, held := a.Receiver.Current()
			require.Equal(t, c.lasts, held)
			require.Equal(t, c.lasts, now.Since.After(own.Since))
			require.Equal(t, c.lasts, len(cluster.Attributes) > 0, "the vote")
		})
	}
}

// The follower knows the hold as it began. If it extended that, nobody would resume the WAL receiver for which the
// promotion waits.
func TestAnExpiredHoldKeepsTheOrderToPromote(t *testing.T) {
	t.Parallel()
	a, cluster := agenttest.WithoutServer(t)
	cluster.ScoreOf["b"] = 1001
	cluster.ClusterState = crm.State{
		Quorum: true, Nodes: []crm.Node{{Name: "b", Online: true}},
		Instances: []crm.Instance{{Resource: "pgsqld", Node: "b"}},
	}
	own := hold.Marker{Since: time.Now().Add(-hold.Timeout)}
	require.NoError(t, a.Receiver.Write(hold.Marker{Since: own.Since, Promoting: true}))
	a.Receiver.Expire(own)
	require.Equal(t, hold.Streaming, a.Receiver.State())
}

// Any time can pass between the notification and the promotion.
func TestAVoteStandsWhileAPromotionIsDue(t *testing.T) {
	standby, address := crm.Instance{Resource: "pgsqld", Node: "c"}, crm.Instance{
		Resource: "address", Node: "c", Pending: crm.Starting,
	}
	for name, c := range map[string]struct {
		renewed, score int
		instances      []crm.Instance
		lasts          bool
	}{
		"a standby has a score":           {0, 1000, []crm.Instance{standby}, true},
		"and nothing happens for long":    {hold.MaxRenewals, 1000, []crm.Instance{standby}, false},
		"another resource is starting":    {hold.MaxRenewals, 1000, []crm.Instance{standby, address}, true},
		"the election is suspended":       {0, -2, []crm.Instance{standby}, false},
		"only a stopped node has a score": {0, 1000, nil, false},
		"the old primary has stayed": {0, 1000,
			[]crm.Instance{standby, {Resource: "pgsqld", Node: "a", Role: crm.RolePromoted}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, cluster := agenttest.WithoutServer(t)
			a.DB = besideStandby{a.DB}
			a.Wire()
			cluster.Attributes = map[string]string{
				"b ballot-pgsqld": "serial=3 timeline=2 lsn=0/1F4", "b lsn_location-pgsqld": "2#500",
			}
			cluster.Record, cluster.ScoreOf = "serial=3 timeline=2 node=a sync=a:0", map[string]int{"c": c.score}
			cluster.ClusterState = crm.State{
				Quorum: true, Nodes: []crm.Node{{Name: "a"}, {Name: "c"}}, Instances: c.instances,
			}
			require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now().Add(-hold.Timeout), Renewals: c.renewed}))
			own, _ := a.Receiver.Current()
			a.Receiver.Expire(own)
			_, held := a.Receiver.Current()
			require.Equal(t, c.lasts, held)
			require.Equal(t, c.lasts, len(cluster.Attributes) > 0, "the vote")
		})
	}
}

// After a reload Pacemaker promotes the primary again, and its standbys go on acknowledging. So they do for a primary
// that was recovered, since there was no other in between. There may have been one if another promotion has begun.
func TestVoteForTheLastPrimaryHaltsNothing(t *testing.T) {
	for last, halts := range map[string]bool{
		"c": false, "a": true, "c next=c:0:2@0/1F4": false, "c next=a:0:2@0/1F4": true,
	} {
		a, _ := agenttest.New(nil)
		a.UseRunDir(t.TempDir())
		a.Req.Request = ocf.ParseRequest([]string{"notify"}, []string{
			"OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_notify_type=pre",
			"OCF_RESKEY_CRM_meta_notify_operation=promote",
			"OCF_RESKEY_CRM_meta_notify_active_uname=b c", "OCF_RESKEY_CRM_meta_notify_promote_uname=c",
		}, time.Now())
		a.Remember(func(m *assembly.ActionState) {
			m.Record = "serial=1 timeline=2 from=1@0/1742110 sync=c:0 node=" + last
		})
		require.Equal(t, !halts, a.Receiver.CandidateWasLast(), last)
	}
}

// The last primary a is on timeline 2, which left timeline 1 at 0/1000.
func TestWhoMayStreamOn(t *testing.T) {
	record, err := election.ParseRecord("serial=2 timeline=2 node=a from=1@0/1000 sync=a:1:b")
	require.NoError(t, err)
	first := wal.History{Timeline: 1}
	for name, c := range map[string]struct {
		candidate string
		history   wal.History
		want      bool
	}{
		"it follows the last primary":         {"a", record.History, true},
		"another node is the candidate":       {"c", record.History, false},
		"it is still on the first timeline":   {"a", first, false},
		"it has diverged on a later timeline": {"a", first.After(3, 0x400), false},
	} {
		vote := election.Vote{
			Node: "b", History: c.history, Position: wal.Position{Timeline: c.history.Timeline, LSN: 0x800},
		}
		require.Equal(t, c.want, hold.MayStreamOn(&record, c.candidate, vote), name)
	}
}

// asked is an instance that hands over the context of its question to the primary.
type asked struct {
	system.Postgres
	with chan context.Context
}

func (a asked) AwaitPrimary(ctx context.Context, _ string) (remote.Upstream, bool, error) {
	a.with <- ctx
	return remote.Upstream{}, false, nil
}

// listing is an instance whose list of hosts begins with the lost primary.
type listing struct {
	system.Postgres
	unwritable error
	asked      []string
	hosts      []string
}

func (l *listing) Hosts(context.Context) (hostlist.List, error) {
	return hostlist.List{Hosts: l.hosts}, nil
}

func (l *listing) Conninfo(context.Context) (pg.Conninfo, error) {
	return conninfo.New(libpq.Values{"host": strings.Join(l.hosts, ",")}), nil
}

func (l *listing) SetHosts(_ context.Context, hosts []string) error {
	if l.unwritable == nil {
		l.hosts = hosts
	}
	return l.unwritable
}

func (l *listing) AwaitPrimary(_ context.Context, host string) (remote.Upstream, bool, error) {
	l.asked = append(l.asked, host)
	return remote.Upstream{Timeline: 9}, true, nil
}

func TestTheFollowerPassesOverTheLostNodeOnlyIfTheReceiverWill(t *testing.T) {
	follow := func(unwritable error) *listing {
		a, _ := agenttest.New(nil)
		instance := &listing{Postgres: a.DB, unwritable: unwritable, hosts: []string{"lost", "next"}}
		a.DB, a.Req.Notify = instance, ocf.Notification{Promote: []string{"next"}}
		a.Wire()
		a.Remember(func(m *assembly.ActionState) {
			m.Topology = topology.Topology{{Name: "lost"}, {Name: "next"}, {Name: a.Req.Node()}}
		})
		<-a.Receiver.AwaitPrimary(t.Context())
		return instance
	}
	led := follow(nil)
	require.Equal(t, []string{"next"}, led.asked)
	require.Equal(t, []string{"next"}, led.hosts)
	require.Equal(t, []string{"next", ""}, follow(errors.New("no space left")).asked)
}

// withoutDNS is a listing on a host whose name service fails.
type withoutDNS struct {
	*listing
	listedThen []string // when the addresses were added
}

func (w *withoutDNS) SetRoute(_ context.Context, r pg.Route) error {
	if r.ByAddress {
		w.listedThen = w.hosts
	}
	return nil
}

// A new order starts a WAL receiver. Without the addresses, it would be in a lookup when they arrive.
func TestTheFollowerAddsTheAddressesBeforeItChangesTheOrder(t *testing.T) {
	a, _ := agenttest.New(nil)
	instance := &withoutDNS{listing: &listing{Postgres: a.DB, hosts: []string{"lost", "next"}}}
	a.DB, a.Req.Notify = instance, ocf.Notification{Promote: []string{"next"}}
	a.Wire()
	a.Remember(func(m *assembly.ActionState) {
		m.Topology = topology.Topology{{Name: "lost"}, {Name: "next"}, {Name: a.Req.Node()}}
		m.NamesFailedAt = time.Now()
	})
	<-a.Receiver.AwaitPrimary(t.Context())
	require.Equal(t, []string{"lost", "next"}, instance.listedThen)
	require.Equal(t, []string{"next"}, instance.hosts)
}

func TestTheEndOfAHoldShortensNoQuestionToAHost(t *testing.T) {
	a, _ := agenttest.New(nil)
	instance := asked{a.DB, make(chan context.Context)}
	a.DB = instance
	a.Wire()
	held, end := context.WithTimeout(t.Context(), time.Hour)
	a.Receiver.AwaitPrimary(held)
	question := <-instance.with
	_, bounded := question.Deadline()
	require.False(t, bounded)
	require.NoError(t, question.Err())
	end()
	<-question.Done()
}

// besidePrimary is besideStandby with a primary on its timeline.
type besidePrimary struct{ besideStandby }

func (besidePrimary) FirstServer(context.Context) (remote.Server, error) {
	return remote.Server{Address: "a:5432", Timeline: 2, Primary: true}, nil
}

func TestAnExpiredHoldStaysBesideAReplacedPrimary(t *testing.T) {
	for record, stays := range map[string]bool{
		"serial=4 timeline=2 node=a sync=a:1:b,c":              false,
		"serial=6 timeline=3 node=c from=2@0/200 sync=c:1:a,b": true,
	} {
		t.Run(record, agenttest.InBubble(func(t *testing.T) {
			a, cluster := agenttest.WithoutServer(t)
			a.DB, cluster.Record = besidePrimary{besideStandby{a.DB}}, record
			a.Wire()
			require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now().Add(-hold.Timeout)}))
			own, _ := a.Receiver.Current()
			a.Receiver.Expire(own)
			require.Equal(t, stays, a.Receiver.StaysHalted())
		}))
	}
}

func TestAVoteEndsWithItsHold(t *testing.T) {
	for name, end := range map[string]func(*agenttest.Agent, hold.Marker){
		"by the follower": func(a *agenttest.Agent, m hold.Marker) { a.Receiver.Expire(m) },
		"by a monitor":    func(a *agenttest.Agent, _ hold.Marker) { a.Receiver.ReleaseOverdue(t.Context()) },
	} {
		for _, failure := range []error{nil, context.DeadlineExceeded} {
			a, cluster := agenttest.WithoutServer(t)
			a.DB = besideStandby{a.DB}
			a.Wire()
			a.Ballots.NoteRequestedVote()
			cluster.Attributes, cluster.Failing = map[string]string{"b lsn_location-pgsqld": "2#500"}, failure
			old := hold.Marker{Since: time.Now().Add(-time.Hour), Renewals: hold.MaxRenewalsWhileBusy}
			require.NoError(t, a.Receiver.Write(old))
			end(a, old)
			require.Empty(t, cluster.Attributes, name)
			require.Equal(t, failure != nil, a.Ballots.HasUnpromptedVote(), "%s: the next monitor tries again", name)
		}
	}
}
