package server

import "pgsqlms/internal/pg/restored"

// launcher returns the instance that a start launches. With sync_outsiders, restore_command may deliver partial segments, which
// would replace WAL that this node has confirmed; so the server gets a filter in its place.
func (s *Server) launcher() (Postgres, error) {
	withoutArchive := s.override != nil && s.override.name == RestoreCommand
	if len(s.conf.SyncOutsiders) == 0 || withoutArchive {
		return s.db, nil
	}
	filter, err := restored.FilterCommand()
	return s.db.WithSetting(RestoreCommand, filter), err
}
