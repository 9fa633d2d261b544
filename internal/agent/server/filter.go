package server

import (
	"slices"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/restored"
)

// launcher returns the instance that a start launches. It gets a filter as its restore_command for two reasons. With
// sync_outsiders, that command may deliver partial segments, which would replace WAL that this node has confirmed. With
// pause_restore_command, the filter carries out the pause. It does so even if no command is set yet, since a reload may
// set one.
func (s *Server) launcher() (system.Postgres, error) {
	options := restored.FilterOptions{PassesPartial: len(s.Conf.SyncOutsiders) == 0}
	if s.Conf.PauseRestoreCommand {
		options.PauseFile = s.pauseFile()
	}
	hasJob := !options.PassesPartial || options.PauseFile != ""
	if withoutArchive := slices.Contains(s.overrides, setting{restored.Setting, ""}); withoutArchive || !hasJob {
		return s.DB, nil
	}
	filter, err := options.Command()
	if err != nil && options.PassesPartial { // a pause only saves time
		s.Log.Warnf("restore_command cannot be paused on this node: %v", err)
		return s.DB, nil
	}
	return s.DB.WithSetting(restored.Setting, filter), err
}
