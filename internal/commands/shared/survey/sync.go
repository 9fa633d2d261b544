package survey

import (
	"cmp"

	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// Sync returns how the agent manages the primary's list of synchronous standbys: as the parameter sync says, with auto
// replaced by what it means in this cluster. It is empty if the agent leaves the list as it is.
func (s *Survey) Sync() string {
	mode := Parameters(s.Resource).Sync
	if mode != metadata.SyncAuto {
		return mode
	}
	if s.HasUsersList(cmp.Or(s.PromotedNode(), s.Node)) {
		return ""
	}
	if s.CIB.Record(s.Resource.Name) != "" && !s.IsSynchronous() {
		return "" // as while a node runs PAF
	}
	return s.ReadTopology().AutoSync()
}

// IsSynchronous reports whether there is a promotion record, and it shows synchronous replication.
func (s *Survey) IsSynchronous() bool {
	record, err := election.ParseRecord(s.CIB.Record(s.Resource.Name))
	return err == nil && record.Synchronous()
}

// HasUsersList reports whether the agent leaves a node's synchronous_standby_names as it is. With sync=auto, that is
// known only of a node that has answered.
func (s *Survey) HasUsersList(node string) bool {
	mode, report := Parameters(s.Resource).Sync, s.ReportOf(node)
	return mode == "" || mode == metadata.SyncAuto && report != nil && report.HasUsersList()
}

// SyncText names the parameter sync for a message, as in "sync=strict" or "sync=auto (strict)".
func (s *Survey) SyncText() string {
	text := metadata.Sync + "=" + cmp.Or(Parameters(s.Resource).Sync, "false")
	if mode := s.Sync(); mode != "" && mode != Parameters(s.Resource).Sync {
		text += " (" + mode + ")"
	}
	return text
}
