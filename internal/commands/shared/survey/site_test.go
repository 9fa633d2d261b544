package survey

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
)

func TestASiteAnswerIsComparedWithEachNode(t *testing.T) {
	server := func(system string, started int64) Answer {
		return Answer{Report: query.Report{System: system, Started: time.UnixMicro(started)}}
	}
	s := Survey{
		CIB: crm.CIB{NodeNames: []string{"n1", "n2", "n3"}}, Node: "n1", Local: Answer{Err: ErrNotAsked},
		Others: map[string]Answer{"n2": server("7", 1000), "n3": server("7", 1001)},
	}
	found := s.Identified([]SiteAnswer{
		{"proxy", server("7", 1001)}, {"far", server("7", 1002)}, {"stranger", server("8", 1000)},
	})
	assert.ErrorIs(t, found[0].Err, ErrOwnServer)
	assert.ErrorContains(t, found[0].Err, "n3")
	assert.NoError(t, found[1].Err)
	assert.ErrorIs(t, found[2].Err, ErrOtherCluster)
	assert.Equal(t, "far", MostTelling(found).Host)
}

func TestALocalTimeoutIsNotTheSilenceOfTheOtherSite(t *testing.T) {
	s := Survey{Local: Answer{Err: context.DeadlineExceeded}}
	answer := MostTelling(s.AskHosts(t.Context(), "far"))
	require.Error(t, answer.Err)
	assert.False(t, answer.IsSilent())
}

func TestHostsAreComparedByTheirAddresses(t *testing.T) {
	cib, err := crm.ParseCIB(
		`<cib><configuration><nodes><node uname="localhost"/><node uname="n2"/></nodes></configuration></cib>`)
	require.NoError(t, err)
	s := Survey{CIB: cib, Resolved: Resolved{"n2": maybe.Answered([]netip.Addr{netip.MustParseAddr("2001:db8::2")})}}
	s.Resolve(t.Context(), time.Minute, "localhost")
	assert.Len(t, s.Resolved, 1, "nothing is looked up for a node's own name")
	s.Resolve(t.Context(), time.Minute, "127.0.0.1")
	for host, node := range map[string]string{
		"127.0.0.1": "localhost", "::ffff:127.0.0.1": "localhost", "N2": "n2", "2001:DB8:0:0::02": "n2",
		"2001:db8::3": "", "": "",
	} {
		assert.Equal(t, node, s.NodeAt(host), host)
		assert.Equal(t, node != "", s.IsOwnHost(host), host)
	}
}
