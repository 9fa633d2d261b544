package upstream_test

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/names"
)

// nameService is a host whose address book gives the same finding each time.
type nameService struct {
	system.Host
	finding names.Finding
	asked   []string
	started []background.Name
	own     names.Networks
}

func (n *nameService) Networks() (names.Networks, error) { return n.own, nil }

func (n *nameService) AddressBook(string) system.AddressBook  { return n }
func (n *nameService) Update(context.Context, []string) error { return nil }

func (n *nameService) Compare(_ context.Context, hosts []string) names.Finding {
	n.asked = hosts
	return n.finding
}

func (n *nameService) Start(_ context.Context, name background.Name, _ []string) error {
	n.started = append(n.started, name)
	return nil
}

func (s *servers) HostNames(_ context.Context, nodes []string) ([]string, error) { return nodes, nil }

func withNameService(t *testing.T) (*listed, *nameService) {
	l, dns := newListed(t, "b,a", "a,b,c"), &nameService{Host: agenttest.LocalHost}
	l.Host = dns
	l.Assemble()
	l.clusterHas("a,b,c")
	return l, dns
}

func TestTheAddressesAreInUseWhileTheNameServiceFails(t *testing.T) {
	l, dns := withNameService(t)
	monitor := func() {
		l.Remember(func(m *assembly.ActionState) { m.NamesCheckedAt = time.Time{} })
		l.Addresses.Monitor(t.Context(), l.status)
	}
	l.route.Upstream = "b"
	monitor()
	require.Equal(t, []string{"a", "b", "c"}, dns.asked)
	require.False(t, l.route.ByAddress)
	require.Empty(t, dns.started)

	dns.finding = names.Finding{Failing: []string{"a"}, Outdated: true}
	l.Addresses.Monitor(t.Context(), l.status)
	require.False(t, l.route.ByAddress, "not every monitor asks")
	monitor()
	require.Equal(t, pg.Route{Upstream: "b", ByAddress: true}, l.route)
	require.Equal(t, []background.Name{background.LookUpNames}, dns.started)

	dns.finding = names.Finding{}
	monitor()
	require.True(t, l.route.ByAddress, "it may fail again")
	l.Remember(func(m *assembly.ActionState) { m.NamesFailedAt = time.Now().Add(-time.Hour) })
	monitor()
	require.Equal(t, pg.Route{Upstream: "b"}, l.route)
}

func TestAStandbyThatMustConnectGetsTheAddressesAtOnce(t *testing.T) {
	for name, step := range map[string]func(*listed){
		"start":      func(l *listed) { l.Addresses.BeforeConnect(t.Context()) },
		"switchover": func(l *listed) { l.Agent.Hosts.AfterSwitchover(t.Context()) },
		"monitor": func(l *listed) {
			l.status.Receiver = nil
			l.Addresses.Monitor(t.Context(), l.status)
		},
	} {
		l, dns := withNameService(t)
		l.Addresses.Monitor(t.Context(), l.status)
		dns.finding.Failing = []string{"a"}
		step(l)
		require.True(t, l.route.ByAddress, name)
	}
}

func TestAStandbyThatStreamsGetsTheAddressesIfANameIsWrong(t *testing.T) {
	l, dns := withNameService(t)
	dns.finding.Wrong = []string{"a"}
	l.Addresses.Monitor(t.Context(), l.status)
	require.True(t, l.route.ByAddress)
}

func TestAChangeOfSitesKeepsTheAddresses(t *testing.T) {
	l, _ := withNameService(t)
	l.route = pg.Route{Upstream: "b", ByAddress: true}
	l.Conf.RemotePrimary = "far"
	l.Site.BeforeStart(t.Context())
	require.Equal(t, pg.Route{Primary: "far", ByAddress: true}, l.route)

	l.Conf.RemotePrimary, l.status.Route = "", l.route
	l.Site.Monitor(t.Context(), l.status)
	require.Equal(t, pg.Route{ByAddress: true}, l.route)
}

func TestAMachineInSeveralNetworksPublishesItsAddresses(t *testing.T) {
	for own, want := range map[string]string{
		"127.0.0.1/8 192.0.2.3/24 192.0.2.10/24 fe80::1/64":         "",
		"198.51.100.3/24 192.0.2.10/24 192.0.2.3/24 2001:db8::3/64": "192.0.2.3 198.51.100.3 2001:db8::3",
	} {
		l, host := withNameService(t)
		l.cluster.Configuration.Quorum = true
		l.Remember(func(m *assembly.ActionState) { m.ResourceIPs = []netip.Addr{netip.MustParseAddr("192.0.2.10")} })
		for text := range strings.FieldsSeq(own) {
			host.own = append(host.own, netip.MustParsePrefix(text))
		}
		l.Addresses.Monitor(t.Context(), l.status)
		require.Equal(t, want, l.cluster.Attributes["c pgsqld-addresses"], own)
	}
}
