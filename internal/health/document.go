package health

import "pgsqlms/internal/wal"

// document is the JSON of a node. It has those of Patroni's fields that apply here, under Patroni's names.
type document struct {
	State       string       `json:"state"`          // running; or stopped, also if PostgreSQL does not answer
	Role        string       `json:"role,omitempty"` // primary or replica
	Timeline    wal.Timeline `json:"timeline,omitempty"`
	XLog        *xlog        `json:"xlog,omitempty"`
	Replication []Standby    `json:"replication,omitempty"`
	Streaming   string       `json:"replication_state,omitempty"` // streaming, of a standby that does
	Sync        bool         `json:"sync_standby,omitempty"`      // commits may wait for it
	Pause       bool         `json:"pause,omitempty"`             // maintenance mode
	Seen        int64        `json:"dcs_last_seen,omitempty"`     // when Pacemaker last answered, in seconds of Unix
	Patroni     self         `json:"patroni"`
}

type xlog struct {
	Location *wal.LSN `json:"location,omitempty"`          // of a primary, in bytes
	Received *wal.LSN `json:"received_location,omitempty"` // of a standby
	Replayed *wal.LSN `json:"replayed_location,omitempty"` // the same
	Paused   *bool    `json:"paused,omitempty"`
}

// self identifies the responder.
type self struct {
	Version string `json:"version"` // of pgsqlms
	Scope   string `json:"scope"`   // the resource
	Name    string `json:"name"`    // the node
}

func (l Snapshot) document(version string) document {
	d, c := l.Database, l.Cluster
	doc := document{State: "stopped", Pause: c.Maintenance, Patroni: self{version, c.Resource, c.Node}}
	if !c.Asked.IsZero() {
		doc.Seen = c.Asked.Unix()
	}
	if !d.Running {
		return doc
	}
	doc.State, doc.Role, doc.Timeline, doc.Replication = "running", "replica", d.End.Timeline, d.Standbys
	if !d.Standby {
		doc.Role = "primary"
		if d.End.LSN != 0 {
			doc.XLog = &xlog{Location: &d.End.LSN}
		}
		return doc
	}
	doc.XLog, doc.Sync = &xlog{Received: &d.Receive, Replayed: &d.Replay, Paused: &d.Paused}, l.IsSync()
	if d.Streams {
		doc.Streaming = "streaming"
	}
	return doc
}
