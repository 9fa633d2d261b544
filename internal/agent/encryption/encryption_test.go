package encryption_test

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/resource/topology"
)

// instance records the demands, and takes each for a change.
type instance struct {
	agenttest.FakeInstance
	demands []settings.TLSDemand
	reloads int
}

func (i *instance) Reload(context.Context) error { i.reloads++; return nil }

func (i *instance) TryTLSLogins(context.Context, []string) (remote.TLSLogins, error) {
	return remote.TLSLogins{}, nil
}

func (i *instance) DemandTLS(_ context.Context, d settings.TLSDemand, _ settings.Nodes) (settings.TLSChange, error) {
	i.demands = append(i.demands, d)
	return settings.TLSChange{Written: true}, nil
}

func TestTLSIsRequiredOfProvenLoginsWhileSSLIsOn(t *testing.T) {
	login := conftext.TLSRule{Database: conftext.Replication, Role: "rep", From: netip.MustParseAddr("203.0.113.1")}
	other := conftext.TLSRule{Database: conftext.Replication, Role: "rep", From: netip.MustParseAddr("203.0.113.3")}
	published := func(l remote.TLSLogins) string { return nodereport.TLS{TLSLogins: l}.String() }
	a, cluster := agenttest.New(map[string]string{
		"a tls-pgsqld": published(remote.TLSLogins{Proven: map[string][]conftext.TLSRule{"b": {login}}}),
		"c tls-pgsqld": published(remote.TLSLogins{Proven: map[string][]conftext.TLSRule{"a": {other}}}),
	})
	db := &instance{}
	a.DB = db
	a.Wire()
	monitor := func(ssl bool) { // of a primary that lacks its standby
		a.TLS.Monitor(t.Context(), query.Status{SSL: ssl, HBAFile: "/hba"}, topology.Topology{{Name: "a"}})
	}

	monitor(true)
	monitor(true)
	require.Len(t, db.demands, 1)
	assert.Equal(t, []conftext.TLSRule{login}, db.demands[0].Add)

	cluster.Attributes["a tls-pgsqld"] = published(remote.TLSLogins{Exempt: []netip.Addr{login.From}})
	monitor(true)
	require.Len(t, db.demands, 2)
	assert.Contains(t, db.demands[1].Exempt, login.From)

	monitor(false)
	monitor(false)
	require.Len(t, db.demands, 3)
	assert.True(t, db.demands[2].End)
	assert.Contains(t, cluster.Attributes["b tls-pgsqld"], "exempt")
	assert.Equal(t, 3, db.reloads)
}

func TestAReloadMayHaveOpenedTheRules(t *testing.T) {
	a, _ := agenttest.New(map[string]string{})
	db := &instance{}
	a.DB = db
	a.Wire()
	for range 2 {
		loaded := time.Now().UTC().Format("2006-01-02 15:04:05.999999999Z07")
		status := query.Status{SSL: true, HBAFile: "/hba", ConfigLoaded: loaded}
		a.TLS.Monitor(t.Context(), status, nil)
		a.TLS.Monitor(t.Context(), status, nil)
	}
	assert.Len(t, db.demands, 2)
}
