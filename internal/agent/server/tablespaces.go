package server

import (
	"context"
	"errors"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/volumes"
)

// tablespacesShare is the part of an action's remaining time that the search of the WAL may take.
const tablespacesShare = 0.25

// MakeTablespaces creates the directories that the replay of a crashed standby needs, and reports whether any was
// missing. CREATE TABLESPACE ends each standby that lacks the directory, and does so again after each start. The only
// error is the refusal for a directory that a person has to provide.
func (s *Server) MakeTablespaces(ctx context.Context) (made bool, err error) {
	reading, cancel := timing.Part(ctx, tablespacesShare)
	defer cancel()
	dirs, err := s.DB.TablespacesToReplay(reading)
	if err != nil {
		s.Log.Infof("it is not known whether the WAL creates further tablespaces: %v", err)
	}
	for _, dir := range dirs {
		created, err := s.DB.MakeTablespace(ctx, dir)
		if unusable, is := errors.AsType[*volumes.TablespaceError](err); is {
			return made, reason.TablespaceDirectory.Because(unusable)
		}
		if created {
			made = true
			s.Log.Warnf("created the directory %s, which the primary has for a new tablespace", dir)
		}
	}
	return made, nil
}
