package upstream_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/hostlist"
	"pgsqlms/internal/pg/libpq"
)

// listed is the node c with a block of init.
type listed struct {
	*servers
	list       hostlist.List
	overridden string // the host of a later line
}

func (l *listed) Hosts(context.Context) (hostlist.List, error) { return l.list, nil }

func (l *listed) SetHosts(_ context.Context, hosts []string) error {
	l.list.Hosts = hosts
	return nil
}

func (l *listed) Conninfo(context.Context) (pg.Conninfo, error) {
	if l.overridden != "" {
		return conninfo.New(libpq.Values{"host": l.overridden}), nil
	}
	return conninfo.New(libpq.Values{"host": l.hosts()}), nil
}

func (l *listed) hosts() string { return strings.Join(l.list.Hosts, ",") }

func newListed(t *testing.T, hosts, nodes string) *listed {
	l := &listed{servers: newServers(t, "a:1:b,c"), list: hostlist.List{Hosts: strings.Split(hosts, ",")}}
	l.DB = l
	l.Wire()
	l.clusterHas(nodes)
	return l
}

func (l *listed) clusterHas(nodes string) {
	cib, err := crm.ParseCIB(`<cib><configuration><nodes><node uname="` + strings.ReplaceAll(nodes, ",", `"/><node uname="`) + `"/></nodes>
		<resources><clone id="pgsqld-clone">
		<primitive id="pgsqld" class="ocf" provider="heartbeat" type="pgsqlms"/></clone></resources></configuration></cib>`)
	require.NoError(l.t, err)
	l.cluster.Configuration = cib
	_, err = l.Nodes.Read(l.t.Context())
	require.NoError(l.t, err)
}

func (l *listed) monitored() string {
	l.Agent.Hosts.Monitor(l.t.Context(), l.status)
	return l.hosts()
}

func TestTheListFollowsTheNodes(t *testing.T) {
	l := newListed(t, "b,a", "a,b,c")
	require.Equal(t, "b,a", l.monitored(), "a new order would end the connection")
	l.clusterHas("a,b,c,d")
	require.Equal(t, "a,b,d", l.monitored())
	l.clusterHas("a,c")
	require.Equal(t, "a", l.monitored())
	l.clusterHas("c,e")
	require.Equal(t, "e", l.monitored(), "the only other node was replaced")

	require.Equal(t, "a-fast,b-fast", newListed(t, "a-fast,b-fast", "a,b,c").monitored(),
		"these are the administrator's")
}

func TestThePrimaryComesFirstWhenAStandbyConnects(t *testing.T) {
	l := newListed(t, "b,a", "a,b,c")
	l.status.Receiver = nil
	require.Equal(t, "b,a", l.monitored(), "it may be about to connect")
	l.list.NeedsRestart = true
	require.Equal(t, "b,a", l.monitored(), "it would only leave a restart pending")
	l.list.NeedsRestart = false
	require.Equal(t, "a,b", l.monitored())

	l.Req.Notify = ocf.Notification{Promoted: []string{"b"}}
	l.Agent.Hosts.BeforeStart(t.Context())
	require.Equal(t, "b,a", l.hosts())

	require.True(t, l.Agent.Hosts.CanLead(t.Context()))
	require.True(t, l.Agent.Hosts.Lead(t.Context(), "new"))
	require.Equal(t, "new,b,a", l.hosts(), "no monitor has seen that node yet")
	l.overridden = "192.0.2.10"
	require.False(t, l.Agent.Hosts.CanLead(t.Context()))
}

func TestASwitchoverChangesTheOrderOnlyForANodeThatIsAway(t *testing.T) {
	for standbys, want := range map[string]string{"b,c,d": "a,b,d", "c,d": "d,a,b"} {
		l := newListed(t, "a,b,d", "a,b,c,d")
		others := strings.Split(standbys, ",")
		l.Req.Notify = ocf.Notification{
			Active: append([]string{"a"}, others...), Promoted: []string{"a"}, Unpromoted: others,
			Demote: []string{"a"}, Promote: []string{"d"},
		}
		l.Agent.Hosts.AfterSwitchover(t.Context())
		require.Equal(t, want, l.hosts())
	}
}

func TestAConfinedListIsCompletedOnTheClustersTimeline(t *testing.T) {
	l := newListed(t, "b,a", "a,b,c")
	require.True(t, l.Agent.Hosts.Confine(t.Context(), "a"))
	require.Equal(t, "a", l.hosts())

	receiver := *l.status.Receiver
	l.status.Receiver = nil
	require.Equal(t, "a", l.monitored(), "it does not stream")
	behind := receiver
	behind.Timeline--
	l.status.Receiver = &behind
	require.Equal(t, "a", l.monitored(), "b may still serve that timeline")
	l.status.Receiver = &receiver
	require.Equal(t, "a,b", l.monitored())

	require.True(t, l.Agent.Hosts.Confine(t.Context(), "b"))
	l.status.Receiver = nil
	require.Equal(t, "a,b", l.monitored(), "the promotion of b has come to nothing")
}

func TestAHaltedStandbyIsConfinedToThePrimaryThatItHasMissed(t *testing.T) {
	for hosts, want := range map[string]string{"b": "a", "b,a": "b,a", "other-site": "other-site"} {
		l := newListed(t, hosts, "a,b,c")
		l.Agent.Hosts.ConfineAnew(t.Context())
		require.Equal(t, want, l.hosts())
	}

	l := newListed(t, "b", "a,b,c")
	l.cluster.PromotedNodes = nil
	l.Agent.Hosts.ConfineAnew(t.Context())
	require.Equal(t, "b", l.hosts(), "the record's primary is lost, and may have outlived its fencing")
}
