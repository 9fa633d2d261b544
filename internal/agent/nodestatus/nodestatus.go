package nodestatus

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Reporter writes the node's status and version attributes, and gives a monitor its degraded result.
type Reporter struct {
	req     *action.Request
	log     *ocf.Logger
	crm     Cluster
	host    Host
	program string
	state   state.Section[State]

	storageWarning string // what is wrong with the primary's storage; empty for nothing
	warning        string // what is wrong with the way on which the instance is asked; empty for nothing
}

// New returns the Reporter of one action.
func New(
	req *action.Request, log *ocf.Logger, crm Cluster, host Host, program string, state state.Section[State],
) *Reporter {
	return &Reporter{req: req, log: log, crm: crm, host: host, program: program, state: state}
}

// State is what this node shows to the cluster.
type State struct {
	// What this node's status in the cluster says of its instance, and when that was written.
	StatusText      string    `json:"trouble,omitempty"`
	StatusSubject   string    `json:"subject,omitempty"` // of notice
	StatusWrittenAt time.Time `json:"shown,omitzero"`

	// The reason that a monitor has given for the result "degraded", see degrade.
	DegradedReason string `json:"degraded,omitempty"`

	// The version of this program that the other nodes were told.
	PublishedVersion string `json:"version,omitempty"`
}

func (s State) KeptByStart() State {
	s.DegradedReason = ""
	return s
}
