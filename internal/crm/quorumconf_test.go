package crm

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuorumByFile(t *testing.T) {
	two := State{
		Nodes: []Node{
			{Name: "n1", Online: true}, {Name: "n2", Online: true}, {Name: "far", Online: true, Remote: true},
		},
	}
	const node = "\tnode {\n\t\tquorum_votes: 1\n\t}\n"
	path := filepath.Join(t.TempDir(), "corosync.conf")
	_, err := QuorumByFile(path, two)
	require.ErrorIs(t, err, os.ErrNotExist)
	for text, want := range map[string]Quorum{
		node + node: {Expected: 2, Total: 2, Needed: 2},
		node + node + "# two_node: 1\n# device {\n": {Expected: 2, Total: 2, Needed: 2},
		node + node + "two_node: 1\n":               {Flags: []string{FlagTwoNode}, Expected: 2, Total: 2, Needed: 1},
		node + node + node + "two_node: 1\n":        {Expected: 3, Total: 2, Needed: 2},
		node + node + "two_node: 1\nauto_tie_breaker: 1\n": {
			Flags: []string{FlagTieBreaker}, Expected: 2, Total: 2, Needed: 2,
		},
		node + node + node + "auto_tie_breaker: 1\n": {Expected: 3, Total: 2, Needed: 2},
		node + node + "quorum {\n  device {\n":       {},
		node + "node {\nquorum_votes: 2\n}\n":        {},
		node + node + "expected_votes: 2\n":          {Expected: 2, Total: 2, Needed: 2},
		"expected_votes: 5\n":                        {},
	} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		q, err := QuorumByFile(path, two)
		require.Equal(t, want, q, text)
		require.Equal(t, want.Expected == 0, err != nil, text)
	}
}

func TestTieBreakerByFile(t *testing.T) {
	s := State{Nodes: []Node{
		{Name: "away"}, {Name: "n1", Online: true}, {Name: "n2", Pending: true}, {Name: "n3", Online: true},
		{Name: "far", Online: true, Remote: true},
	}}
	nodes := ""
	for name, id := range map[string]string{"away": "1", "n1": "10", "n2": "2", "n3": "11"} {
		nodes += "node {\nname: " + name + "\nnodeid: " + id + "\n}\n"
	}
	path := filepath.Join(t.TempDir(), "corosync.conf")
	for text, want := range map[string]string{
		nodes: "n2",
		nodes + "\tauto_tie_breaker_node: highest\n": "n3",
		nodes + "# auto_tie_breaker_node: highest\n": "n2",
		nodes + "\tauto_tie_breaker_node: 1 10 2\n":  "n1",
		nodes + "\tauto_tie_breaker_node: 1\n":       "",
		"node {\nname: n1\nnodeid: 1\n}\n":           "",
	} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		require.Equal(t, want, TieBreakerByFile(path, s), text)
	}
}

func TestHasQdevice(t *testing.T) {
	path := filepath.Join(t.TempDir(), "corosync.conf")
	_, err := HasQdevice(path)
	require.ErrorIs(t, err, os.ErrNotExist)
	for text, want := range map[string]bool{
		"quorum {\n\tdevice {\n\t\tmodel: net\n\t}\n}\n": true, "quorum {\n\t# device {\n\ttwo_node: 1\n}\n": false,
	} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		found, err := HasQdevice(path)
		require.NoError(t, err)
		require.Equal(t, want, found, text)
	}
}
