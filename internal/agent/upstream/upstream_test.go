package upstream_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/topology"
)

// servers is standby c, with its upstream b and the primary a. All end at the same place.
type servers struct {
	system.Postgres
	*agenttest.Agent
	cluster *agenttest.FakeCluster
	t       *testing.T

	route           pg.Route
	status          query.Status
	upstream        remote.Source
	primary         remote.Server
	silent, refused error // the primary; a change of the route
	resumedOn       []string
}

func (s *servers) Route(context.Context) (pg.Route, error) { return s.route, nil }

func (s *servers) SetRoute(_ context.Context, r pg.Route) error {
	if s.refused == nil || r.Upstream == "" {
		s.route = r
		return nil
	}
	return s.refused
}

func (s *servers) AskUpstream(context.Context, pg.Route, wal.Position) (remote.Source, error) {
	return s.upstream, nil
}

func (s *servers) FirstServer(context.Context) (remote.Server, error) { return s.primary, s.silent }

func (s *servers) ResumeReceiver() error {
	s.resumedOn = append(s.resumedOn, s.route.Upstream)
	return nil
}

func newServers(t *testing.T, rule string) *servers {
	end := wal.Position{Timeline: 2, LSN: 0x5000}
	s := &servers{
		t: t,
		status: query.Status{
			InRecovery: true, Receive: &end.LSN, Receiver: &query.Receiver{Status: "streaming", Timeline: 2},
		},
		upstream: remote.Source{Standby: true, Compared: true, End: end},
		primary:  remote.Server{Primary: true, Timeline: 2, End: end.LSN},
	}
	s.Agent, s.cluster, _ = agenttest.MonitoredWith(t, "c",
		"serial=3 timeline=2 node=a from=1@0/1000 revision=1 sync="+rule, nil)
	s.DB, s.cluster.PromotedNodes = s, []string{"a"}
	s.cluster.ScoreOf = map[string]int{
		"a": election.ScorePrimary, "b": election.ScoreBest, "d": election.ScoreNotConnected,
	}
	s.UseRunDir(t.TempDir())
	s.name("b", "")
	return s
}

// name sets the upstreams of c and d.
func (s *servers) name(ofC, ofD string) {
	attribute := func(value string) string {
		return `<instance_attributes><nvpair name="pgsqld-upstream" value="` + value +
			`"/></instance_attributes></node>`
	}
	cib, err := crm.ParseCIB(
		`<cib><configuration><nodes><node id="1" uname="a"/><node id="2" uname="b"/><node id="3" uname="c">` +
			attribute(ofC) + `<node id="4" uname="d">` + attribute(ofD) + `</nodes><resources><clone id="pgsqld-clone">
		<primitive id="pgsqld" class="ocf" provider="heartbeat" type="pgsqlms"/></clone></resources></configuration></cib>`)
	require.NoError(s.t, err)
	s.cluster.Configuration = cib
	s.Remember(func(m *assembly.ActionState) { m.TopologyReadAt = time.Time{} })
}

// monitors runs so many monitors, and returns the upstream after them.
func (s *servers) monitors(n int) string {
	for range n {
		s.status.Route = s.route
		s.Upstream.Monitor(s.t.Context(), s.status)
	}
	return s.route.Upstream
}

func (s *servers) pauseEnds() {
	s.Remember(func(m *assembly.ActionState) { m.UpstreamLookedAt = time.Time{} })
}

func TestWhatKeepsAStandbyOnThePrimary(t *testing.T) {
	require.Equal(t, "b", newServers(t, "a:1:b,c").monitors(1))
	for name, change := range map[string]func(*servers){
		"no upstream":                  func(s *servers) { s.name("", "") },
		"it does not stream":           func(s *servers) { s.status.Receiver = nil },
		"the upstream is a primary":    func(s *servers) { s.upstream.Standby = false },
		"all have left its timeline":   func(s *servers) { s.upstream.End.Timeline, s.primary.Timeline = 3, 3 },
		"the upstream has diverged":    func(s *servers) { s.upstream.Divergence = &remote.Divergence{} },
		"it could not be compared":     func(s *servers) { s.upstream.Compared = false },
		"the sites are being changed":  func(s *servers) { s.Conf.RemotePrimary = "far" },
		"the upstream is behind":       func(s *servers) { s.upstream.End.LSN-- },
		"the upstream is ahead of all": func(s *servers) { s.upstream.End.LSN++ },
		"the upstream refuses":         func(s *servers) { s.upstream.Refusal = "no such slot" },
		"the primary has moved on":     func(s *servers) { s.primary.Timeline++ },
		"there is no primary":          func(s *servers) { s.primary.Primary = false },
		"commits need it":              func(s *servers) { s.cluster.ScoreOf["b"] = election.ScoreNotConnected },
		"it is banned":                 func(s *servers) { s.cluster.ScoreOf["c"] = election.ScoreBanned },
	} {
		s := newServers(t, "a:1:b,c")
		change(s)
		assert.Empty(t, s.monitors(3), name)
	}
}

func TestTwoCascadingStandbysDoNotCountOnEachOther(t *testing.T) {
	s := newServers(t, "a:2:b,c,d")
	s.cluster.ScoreOf["d"] = election.ScoreBest
	s.name("b", "b")
	assert.Empty(t, s.monitors(1))
	s.name("b", "")
	s.pauseEnds()
	assert.Equal(t, "b", s.monitors(1))
}

func TestWhatLeadsAStandbyBackToThePrimary(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*servers)
		after  int // monitors; 0 if it stays
	}{
		"nothing is written":      {func(*servers) {}, 0},
		"the primary is silent":   {func(s *servers) { s.silent = errors.New("timeout") }, 0},
		"no WAL arrives":          {func(s *servers) { s.primary.End++ }, 3},
		"no new timeline arrives": {func(s *servers) { s.primary.Timeline++ }, 3},
		"no node is promoted": {func(s *servers) {
			s.silent, s.cluster.PromotedNodes = errors.New("timeout"), nil
		}, 3},
		"it does not stream":    {func(s *servers) { s.status.Receiver = nil }, 1},
		"it is the primary":     {func(s *servers) { s.status = query.Status{} }, 1},
		"the attribute is gone": {func(s *servers) { s.name("", "") }, 1},
		"commits need it":       {func(s *servers) { delete(s.cluster.ScoreOf, "b") }, 1},
		"the others have flaws": {func(s *servers) {
			library := topology.Flaws{topology.MissingLibrary: 1}
			s.Remember(func(m *assembly.ActionState) { m.Topology[1].Flaws, m.Topology[3].Flaws = library, library })
		}, 1},
		"a password was added": {func(s *servers) { s.refused = errors.New("password"); s.pauseEnds() }, 1},
	} {
		s := newServers(t, "a:1:b")
		require.Equal(t, "b", s.monitors(1), name)
		if c.change(s); c.after == 0 {
			assert.Equal(t, "b", s.monitors(5), name)
			continue
		}
		assert.Equal(t, "b", s.monitors(c.after-1), name)
		assert.Empty(t, s.monitors(1), name)
		assert.Empty(t, s.monitors(1), "%s: it pauses", name)
	}
}

func TestAStandbyThatLagsStays(t *testing.T) {
	s := newServers(t, "a:1:b")
	require.Equal(t, "b", s.monitors(1))
	s.primary.End += 1 << 30
	for range 5 {
		*s.status.Receive++
		assert.Equal(t, "b", s.monitors(2))
	}
}

func TestAVoteEndsOnThePrimary(t *testing.T) {
	s := newServers(t, "a:1:b")
	require.Equal(t, "b", s.monitors(1))
	s.Remember(func(m *assembly.ActionState) { m.Record = s.cluster.Record })
	agenttest.NextAction(s.Agent, "notify", "promote_uname=a")
	require.True(t, s.Receiver.CandidateWasLast())
	assert.False(t, s.Receiver.MayVoteUnhalted(t.Context()))
	s.Receiver.Release()
	assert.Equal(t, []string{""}, s.resumedOn)
	assert.True(t, s.Receiver.MayVoteUnhalted(t.Context()))
}
