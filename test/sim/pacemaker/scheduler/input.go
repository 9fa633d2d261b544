// Package scheduler is Pacemaker's scheduler for one promotable clone with notifications and a virtual IP that is
// colocated with its promoted instance. Schedule is a pure function from a CIB's content to a transition graph.
//
// It follows Pacemaker 2.1.5, whose functions the comments name. The package crosscheck compares it with crm_simulate.
// Left out: clusters without fencing, maintenance of single nodes, failure-timeout, on-fail, failures of the virtual
// IP, and fence devices as resources.
package scheduler

import (
	"time"

	"pgsqlms/internal/crm"
)

// Input is what the scheduler reads in the CIB.
type Input struct {
	Options
	Maintenance bool
	Quorum      bool
	DC          string
	Now         time.Time // by the DC's clock
	Nodes       []Node    // in the order of the status section, by which instances get their numbers
	Locations   []Location
}

// Options is the configuration that does not change during a run.
type Options struct {
	PromotedInterval, UnpromotedInterval time.Duration // of the clone's monitors; they must differ
	MigrationThreshold                   int           // 0 for none
	Stickiness                           int           // of the clone
	// crm.NoQuorumStop, NoQuorumDemote, NoQuorumFreeze or NoQuorumIgnore
	NoQuorumPolicy string
	VirtualIP      bool
}

// The virtual IP's configuration.
const (
	AddressStickiness = 10
	AddressInterval   = 10 * time.Second
)

// Resource is one of the two resources.
type Resource int

// The resources.
const (
	Database Resource = iota // the clone
	Address                  // the virtual IP
)

// Node is what the CIB has about a node.
type Node struct {
	Name string
	Membership
	Standby   bool
	Score     int // the promotion score
	HasScore  bool
	Target    bool       // it has crm.TargetAttribute
	FailCount int        // of the clone, in all operations
	History   [2]History // by Resource
}

// Membership is a node_state element, and the node's request to shut down.
type Membership struct {
	Seen       bool // the element exists
	InCluster  bool // in_ccm: a member for Corosync
	Controller bool // crmd: Pacemaker runs
	Joined     bool // join
	ExpectedUp bool // expected
	Shutdown   bool
}

// Location is a location constraint of the clone for one node.
type Location struct {
	ID       string
	Node     string
	Score    int
	Promoted bool      // it is for the promoted role only
	Until    time.Time // zero for a constraint without a rule
	IfTarget bool      // its rule needs crm.TargetAttribute
	Unprobed bool      // resource-discovery=never
}

// InEffect reports whether the constraint has not expired.
func (l Location) InEffect(now time.Time) bool { return l.Until.IsZero() || now.Before(l.Until) }

// Role is a resource's role on a node. Higher roles compare greater.
type Role int

// The roles. The virtual IP is Unpromoted while it runs.
const (
	Unknown Role = iota
	Stopped
	Unpromoted
	Promoted
)

// addScores adds as pcmk__add_scores does: -INFINITY outweighs everything, and INFINITY everything else.
func addScores(a, b int) int {
	switch {
	case a <= -crm.Infinity || b <= -crm.Infinity:
		return -crm.Infinity
	case a >= crm.Infinity || b >= crm.Infinity:
		return crm.Infinity
	}
	return max(-crm.Infinity, min(a+b, crm.Infinity))
}
