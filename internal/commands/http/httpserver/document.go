package httpserver

import "pgsqlms/internal/pg/wal"

// document is the JSON of a node. It has those of Patroni's fields that apply here, under Patroni's names.
type document struct {
	// running or stopped; an instance that does not answer counts as stopped
	State       string       `json:"state"`
	Role        string       `json:"role,omitempty"` // primary or replica
	Timeline    wal.Timeline `json:"timeline,omitempty"`
	XLog        *xlog        `json:"xlog,omitempty"`
	Replication []Standby    `json:"replication,omitempty"`
	// streaming, if the node is a standby that streams
	Streaming string `json:"replication_state,omitempty"`
	Sync      bool   `json:"sync_standby,omitempty"` // commits may wait for it
	Pause     bool   `json:"pause,omitempty"`        // maintenance mode
	// when Pacemaker last answered, as a Unix time in seconds
	Seen    int64 `json:"dcs_last_seen,omitempty"`
	Patroni self  `json:"patroni"`
}

type xlog struct {
	Location *wal.LSN `json:"location,omitempty"` // a primary's current LSN, as a number of bytes
	// the LSN up to which a standby has received WAL
	Received *wal.LSN `json:"received_location,omitempty"`
	// the LSN up to which a standby has replayed WAL
	Replayed *wal.LSN `json:"replayed_location,omitempty"`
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
