package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
)

// Description is what a node is for, as topology.Node has it.
type Description struct {
	MayBePrimary bool `json:"may_be_primary"`
	// it has no PostgreSQL, and only counts for the quorum; also true until the node has joined
	OnlyVotes bool `json:"only_votes"`
	// the constraint that forbids the node's promotion
	BannedBy      string  `json:"banned_by,omitempty"`
	DelaySeconds  float64 `json:"delay_seconds"`      // a standby's recovery_min_apply_delay
	Priority      int     `json:"priority"`           // the node with the highest priority is promoted first
	NoSync        bool    `json:"nosync"`             // it is kept out of the managed synchronous_standby_names
	NoLoadBalance bool    `json:"noloadbalance"`      // it is kept out of the health check /replica
	Upstream      string  `json:"upstream,omitempty"` // the node from which a cascading standby is to stream
	NotJoined     bool    `json:"-"`                  // it is without PostgreSQL only until pgsqlms join
	// why other nodes are promoted first, whatever their priority
	Flaws []string `json:"flaws,omitempty"`
}

// describe fills in what a node is for. A standby's own answer has a delay that its agent has not published yet.
func (d *Diagnosis) describe(v *Node) {
	n := d.Topology.Node(v.Name)
	if v.report != nil && v.report.InRecovery {
		n.Delay = cmp.Or(v.report.ApplyDelay, n.Delay)
	}
	v.Description = Description{
		MayBePrimary: n.MayBePrimary(), OnlyVotes: n.OnlyVotes, BannedBy: n.BannedBy, DelaySeconds: n.Delay.Seconds(),
		Priority: n.Priority, NoSync: n.NoSync, NoLoadBalance: n.NoLoadBalance, Upstream: n.Upstream,
		NotJoined: d.HasNotJoined(v.Name),
	}
	if d.Topology.IsOutranked(n) {
		v.Description.Flaws = n.Flaws.Texts()
	}
	holdsWAL := v.report == nil || v.report.AwaitsDelay() // any other cause is soon in the status of its agent
	v.AwaitsDelay = n.Delay > 0 && v.State == StateNotStreaming && v.withoutStatus() &&
		!v.instance.UnderWay() && holdsWAL
}

// Follows reports whether a standby streams, or waits only for its delay to do so.
func (v *Node) Follows() bool { return v.State == StateStreaming || v.AwaitsDelay }

// Delay returns a standby's recovery_min_apply_delay.
func (n Description) Delay() time.Duration {
	return time.Duration(n.DelaySeconds * float64(time.Second))
}

// String returns how the node differs from an ordinary one, or "" if it does not.
func (n Description) String() string {
	var parts []string
	add := func(is bool, text string) {
		if is {
			parts = append(parts, text)
		}
	}
	add(!n.MayBePrimary && !n.NotJoined, "never the primary ("+n.whyNeverPrimary()+")")
	add(n.Priority != 0, fmt.Sprintf("priority %d", n.Priority))
	add(len(n.Flaws) > 0, "ranked down for "+console.And(n.Flaws))
	add(n.NoSync, "nosync")
	add(n.NoLoadBalance, "noloadbalance")
	add(n.Upstream != "", "upstream "+n.Upstream)
	return strings.Join(parts, ", ")
}

func (n Description) whyNeverPrimary() string {
	if n.OnlyVotes {
		return "it is a quorum-only node, without PostgreSQL"
	}
	var causes []string
	if n.DelaySeconds > 0 {
		causes = append(causes, "delayed by "+console.Duration(n.Delay()))
	}
	if n.BannedBy != "" {
		causes = append(causes, "banned by constraint "+n.BannedBy)
	}
	return strings.Join(causes, ", ")
}

// WhyNoSuccessor names each other node with what keeps it from being the primary.
func (d *Diagnosis) WhyNoSuccessor(primary string) string {
	var all []string
	for _, v := range d.Nodes {
		if v.Name != primary {
			all = append(all, v.Name+" ("+cmp.Or(d.KeptOffBy(v.Name), v.Description.whyNeverPrimary())+")")
		}
	}
	return strings.Join(all, ", ")
}

// isDescribed reports whether a constraint says for good what a node is for, and so is no cause for a warning. The ban
// of crm_resource is not meant to stay, and a rule that names no node may hold because something has failed.
func isDescribed(d *Diagnosis, l crm.Location) bool {
	if declaration := d.CIB.VoterConstraint(d.Resource, l.Node); declaration != "" {
		// What runs with the primary, such as the virtual IP, does not belong on a quorum-only node either.
		if _, of := NameOf(&d.Survey, l); l.ID == declaration || of.Name != d.Resource.Name && !crm.IsMove(l.ID) {
			return true
		}
	}
	return l.ID == d.Topology.Node(l.Node).BannedBy && !crm.IsMove(l.ID) &&
		slices.ContainsFunc(d.CIB.LocationsOf(d.Resource), func(c crm.Location) bool {
			return c.ID == l.ID && c.Node == l.Node && c.Until.IsZero()
		})
}
