package server

import (
	"slices"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/restored"
)

// launcher returns the instance that a start launches. With sync_outsiders, restore_command may deliver partial
// segments, which would replace WAL that this node has confirmed; so the server gets a filter in its place.
func (s *Server) launcher() (system.Postgres, error) {
	withoutArchive := slices.Contains(s.overrides, setting{RestoreCommand, ""})
	if len(s.Conf.SyncOutsiders) == 0 || withoutArchive {
		return s.DB, nil
	}
	filter, err := restored.FilterCommand()
	return s.DB.WithSetting(RestoreCommand, filter), err
}
