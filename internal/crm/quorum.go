package crm

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// Flags of Corosync's quorum, as corosync-quorumtool(8) shows them.
const (
	// this partition has a quorum; with a tie breaker, also by fewer votes than Needed
	FlagQuorate    = "Quorate"
	FlagTwoNode    = "2Node"          // either of two nodes has quorum without the other
	FlagQdevice    = "Qdevice"        // a third vote decides between two halves
	FlagTieBreaker = "AutoTieBreaker" // in an even split, the half with a chosen node has quorum
	FlagWaitForAll = "WaitForAll"     // after a start, a node has no quorum until it has seen all others
)

// Quorum is Corosync's vote count.
type Quorum struct {
	Flags    []string
	Expected int // votes of all nodes and of a qdevice; zero if not reported
	Total    int // votes that are present
	Needed   int // votes needed for quorum; one with two_node

	TieBreaker string // with FlagTieBreaker: see TieBreakerByFile
}

// Has reports whether one of these flags is set.
func (q Quorum) Has(flags ...string) bool {
	return slices.ContainsFunc(flags, func(flag string) bool { return slices.Contains(q.Flags, flag) })
}

// HasGivenUpOthers reports whether Corosync expects one vote. In a larger cluster, the administrator has then let the
// last node serve, and keeps the others from forming a quorum of their own.
func (q Quorum) HasGivenUpOthers() bool { return q.Expected == 1 }

// Quorum queries Corosync on this node. That works without quorum, too.
func (c *Cluster) Quorum(ctx context.Context) (q Quorum, err error) {
	const tool = "corosync-quorumtool"
	result, err := c.result(ctx, tool, "-s")
	if err != nil {
		return q, err
	}
	found := false
	for line := range strings.Lines(result.Stdout) {
		name, value, _ := strings.Cut(line, ":")
		switch strings.TrimSpace(name) {
		case "Expected votes":
			q.Expected = number(strings.TrimSpace(value))
		case "Total votes":
			q.Total = number(strings.TrimSpace(value))
		case "Quorum":
			votes, _, _ := strings.Cut(strings.TrimSpace(value), " ") // "Activity blocked" may follow
			q.Needed = number(votes)
		case "Flags":
			q.Flags, found = strings.Fields(value), true
		}
	}
	if !found {
		return q, &ToolError{Tool: tool, Code: result.Code, Text: lastLine(result.Stderr)}
	}
	return q, nil
}

// NoQuorumProperty is the property that says what Pacemaker does without a quorum.
const NoQuorumProperty = "no-quorum-policy"

// The values of NoQuorumProperty, see pacemaker-schedulerd(7). Fence has had two names.
const (
	NoQuorumStop    = "stop"   // stops what runs
	NoQuorumFreeze  = "freeze" // leaves what runs, starts and promotes nothing
	NoQuorumDemote  = "demote" // demotes what is promoted, leaves what else runs, starts and promotes nothing
	NoQuorumIgnore  = "ignore" // continues as if it had quorum
	NoQuorumFence   = "fence"  // fences the nodes of the partition
	NoQuorumSuicide = "suicide"
)

// ErrNoQuorum is the refusal of a write for which MayConfigure is false.
var ErrNoQuorum = errors.New("this node has no quorum")

// MayConfigure reports whether the partition that has this CIB may change its configuration without a person. A write
// makes this copy of the CIB look newer, so that it could replace the majority's. With no-quorum-policy=ignore, the
// administrator has told every partition to act as if it had a quorum.
func (c CIB) MayConfigure() bool { return c.Quorum || c.NoQuorumPolicy() == NoQuorumIgnore }

// NoQuorumPolicy returns the value of NoQuorumProperty. Like Pacemaker, it treats an unknown value as stop.
func (c CIB) NoQuorumPolicy() string {
	policy := strings.ToLower(c.Properties[NoQuorumProperty])
	if !slices.Contains([]string{NoQuorumFreeze, NoQuorumDemote, NoQuorumIgnore, NoQuorumFence, NoQuorumSuicide},
		policy) {
		return NoQuorumStop
	}
	return policy
}
