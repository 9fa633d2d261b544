package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyTheNodesOfACycleLoseTheirUpstream(t *testing.T) {
	nodes := Topology{
		{Name: "a", Upstream: "b"}, {Name: "b", Upstream: "c"}, {Name: "c", Upstream: "b"}, {Name: "d", Upstream: "a"},
	}
	nodes.breakCycles("db")
	assert.Equal(t, Topology{
		{Name: "a", Upstream: "b"},
		{Name: "b", Mistakes: []Mistake{{"db-upstream", "c", "a node outside the cycle b from c from b"}}},
		{Name: "c", Mistakes: []Mistake{{"db-upstream", "b", "a node outside the cycle c from b from c"}}},
		{Name: "d", Upstream: "a"},
	}, nodes)
}
