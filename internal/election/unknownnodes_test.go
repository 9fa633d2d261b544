package election

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStrangersAreThoseWithoutWhomAnElectionWaits(t *testing.T) {
	for name, c := range map[string]struct {
		sync        string
		nodes, want []string
	}{
		"no change":                   {"n1:1:n2,n3", []string{"n1", "n2", "n3"}, nil},
		"other letter case":           {"n1:1:n2,n3", []string{"N1", "N2", "N3"}, nil},
		"all renamed":                 {"n1:1:n2,n3", []string{"a", "b", "c"}, []string{"n1", "n2", "n3"}},
		"the standbys' votes suffice": {"n1:1:n2,n3", []string{"a", "n2", "n3"}, nil},
		"the primary's vote suffices": {"n1:1:n2,n3", []string{"n1", "b", "c"}, nil},
		"one standby is too few":      {"n1:1:n2,n3", []string{"n3"}, []string{"n1", "n2"}},
		"a receiver that is no node":  {"n1:1:barman,n2", []string{"n1", "n2"}, nil},
		"commits wait for nobody":     {"n1:0", []string{"a", "b"}, nil},
	} {
		r, err := ParseRecord("serial=1 timeline=1 node=n1 sync=" + c.sync)
		require.NoError(t, err, name)
		require.Equal(t, c.want, r.UnknownNodes(c.nodes), name)
	}
	require.Empty(t, (*Record)(nil).UnknownNodes([]string{"n1"}))
	require.Equal(t, StatusWaits, StatusCodeOf(AwaitsUnknownNodes([]string{"n1"})))
}
