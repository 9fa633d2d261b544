package status

import (
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/wal"
)

// View is the result of `pgsqlms status`, and its JSON. A null field or an empty list is unknown or does not apply;
// the remarks say which.
type View struct {
	Taken    time.Time `json:"time"`
	Cluster  string    `json:"cluster,omitempty"`
	AskedOn  string    `json:"asked_on"` // the node that was asked; empty if its name is not known
	Resource string    `json:"resource"`
	Clone    string    `json:"clone,omitempty"`
	Well     bool      `json:"well"` // there is no problem, and nothing is unknown

	Nodes     []diagnosis.Node `json:"nodes"` // role is empty if PostgreSQL does not run, or its role is unknown
	Pacemaker pacemakerView    `json:"pacemaker"`
	Site      *followedSite    `json:"standby_of,omitempty"` // the other site, if this cluster is its standby
	// the promotion record; null if it is missing or unreadable
	Record    *recordView  `json:"record"`
	Promotion *eventView   `json:"last_promotion"` // null if Pacemaker remembers none
	Fencing   *fencingView `json:"last_fencing"`   // null if Pacemaker remembers none

	Followers   []diagnosis.Follower `json:"followers"`
	Failures    []failureView        `json:"failed_actions"`
	Constraints []constraintView     `json:"constraints"`

	Problems []cli.Remark `json:"problems"` // what is wrong
	Notices  []cli.Remark `json:"notices"`  // what is intended, temporary, or only a warning, such as low disk space
	// what cannot be determined on this node, and where to ask instead
	Unknown []cli.Remark `json:"unknown"`

	causes      []diagnosis.Cause // the same findings for people
	tablespaces string            // see Diagnosis.LackedTablespaces
	noFailover  bool              // there are other nodes, and none could take the primary's place
	others      []string          // the resources that were passed over for lack of --resource
}

// The values of pacemakerView.Source.
const (
	sourceLive = "live" // the running cluster
	sourceDisk = "disk" // this node's copy of the configuration; Pacemaker does not answer here
)

type pacemakerView struct {
	Source      string     `json:"source"`
	Version     string     `json:"version,omitempty"`
	DC          string     `json:"dc,omitempty"`
	Quorum      *bool      `json:"quorum"`
	Fencing     *bool      `json:"fencing_enabled"`
	Maintenance *bool      `json:"maintenance_mode"`
	LastChange  *time.Time `json:"last_change"`
}

// recordView is the cluster's record of its timeline and primary (docs/data-safety.md).
type recordView struct {
	Text     string       `json:"text"`
	Serial   uint64       `json:"serial"`
	Node     string       `json:"node"`
	Timeline wal.Timeline `json:"timeline"`
	// the LSN at which the timeline began; empty for timeline 1
	Begun string `json:"begun_at,omitempty"`
	// which standbys must acknowledge a commit, and how many of them
	Sync []string `json:"sync_rules"`
	// nodes whose promotion has begun, but is not yet recorded as finished
	Promoting []string `json:"promoting"`
}

type eventView struct {
	Node string    `json:"node"`
	At   time.Time `json:"at"`
}

type fencingView struct {
	Action string     `json:"action"`
	Target string     `json:"target"`
	By     string     `json:"by"`
	Status string     `json:"status"`
	At     *time.Time `json:"at"`
}

type failureView struct {
	Node      string     `json:"node"`
	Operation string     `json:"operation"`
	Code      int        `json:"exit_code"`
	Text      string     `json:"exit_status"`
	Reason    string     `json:"exit_reason"`
	At        *time.Time `json:"at"`

	why, todo string // Reason for people
}

type constraintView struct {
	ID string `json:"id"`
	// what the constraint applies to: the PostgreSQL resource, its clone, or a resource that runs with the primary
	Resource string `json:"resource"`
	Node     string `json:"node,omitempty"`
	Role     string `json:"role,omitempty"`
	Score    int    `json:"score"`
	Text     string `json:"text"`

	shownElsewhere bool // by a notice, or by a node's description
}
