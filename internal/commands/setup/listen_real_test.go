//go:build realpg

package setup

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/remote"
)

// onNetworks returns a node with these addresses, of which the first has its name.
func onNetworks(t *testing.T, virtualIP string, addresses ...string) *instance {
	i := newInstance(t)
	for _, a := range addresses {
		i.network.Own = append(i.network.Own, netip.MustParsePrefix(a))
	}
	i.Node, i.newIP = i.network.Own[0].Addr().String(), netip.MustParseAddr(virtualIP)
	i.network.Of = map[string][]netip.Addr{i.Node: {i.network.Own[0].Addr()}}
	return i
}

func TestRealAServerListensOnNoFurtherNetwork(t *testing.T) {
	const own, public, virtual = "192.0.2.1/24", "198.51.100.1/24", "192.0.2.10"
	for _, c := range []struct{ other, rule, before, want string }{
		{"fe80::1/64", "", "127.0.0.1", "*"},
		{"fe80::1/64", "host all all 192.0.2.0/25 trust", "127.0.0.1", "*"},
		{"fe80::1/64", "host all all all trust", "127.0.0.1", "127.0.0.1,192.0.2.1,192.0.2.10"},
		{"fe80::1/64", "", "192.0.2.1", "192.0.2.1,192.0.2.10"},
		{"2001:db8::1/64", "", "", "192.0.2.1,192.0.2.10"},
		{public, "", "127.0.0.1", "127.0.0.1,192.0.2.1,192.0.2.10"},
		{public, "", "::", "::,192.0.2.1,192.0.2.10"},
		{public, "", "0.0.0.0", "0.0.0.0"},
		{public, "", "*", "*"},
	} {
		i := onNetworks(t, virtual, own, c.other)
		i.append(texts{"pg_hba.conf": c.rule + "\n"})
		assert.Equal(t, c.want, i.listening(t.Context(), remote.ParseListened(c.before), nil).String(), c)
	}
}

func TestRealACloneListensAtItsOwnAddresses(t *testing.T) {
	for theirs, want := range map[string]string{
		"::1,2001:db8::1,203.0.113.1,2001:db8::10": "::1,2001:db8::2,2001:db8::10",
		"*": "localhost,2001:db8::2,2001:db8::10",
	} {
		i := onNetworks(t, "2001:db8::10", "2001:db8::2/64", "198.51.100.2/24")
		i.source.settings, i.source.config.roots.Config = Values{listenSetting: theirs}, "/c"
		i.source.config.files = texts{"/c": conftext.Cluster.Text([]string{"listen_addresses = '" + theirs + "'"})}
		assert.Equal(t, []conftext.Setting{{Name: listenSetting, Value: want}}, i.clonesListening(t.Context()))
	}
}

func TestRealACopiedWildcardOpensNoFurtherNetwork(t *testing.T) {
	const public, open, list = "198.51.100.2/24", "host all all 0.0.0.0/0 trust", "localhost,192.0.2.2,192.0.2.10"
	for _, c := range []struct{ other, rule, theirs, want string }{
		{public, open, "*", list},
		{public, open, "0.0.0.0,::", list},
		{public, "include missing.conf", "*", list},
		{public, "host all all 192.0.2.0/24 trust", "*", ""},
		{"fe80::2/64", open, "*", ""},
	} {
		i := onNetworks(t, "192.0.2.10", "192.0.2.2/24", c.other)
		i.source.settings = Values{listenSetting: c.theirs}
		i.source.config = sourceConfig{roots: conftext.Roots{Config: "/c", HBA: "/h"},
			files: texts{"/c": "listen_addresses = '" + c.theirs + "'\n", "/h": c.rule + "\n"}}
		var got string
		for _, setting := range i.clonesListening(t.Context()) {
			got = setting.Value
		}
		assert.Equal(t, c.want, got, c)
	}
}
