package server

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/unlogged"
)

// keepShare is the share of a start's time that keeping the files of unlogged tables, or unarchived WAL, may take.
const keepShare = 0.5

// keepingUnlogged keeps the files that a start as a standby would delete, and returns the Server that is to launch that
// standby. A failure is no reason not to start: PostgreSQL empties those tables after every crash, too.
func (s *Server) keepingUnlogged(ctx context.Context) *Server {
	ctx, cancel := timing.Part(ctx, keepShare)
	defer cancel()
	needsHook, err := s.DB.KeepUnlogged(ctx)
	hook := ""
	if needsHook {
		hook, err = unlogged.Hook.Command()
	}
	if err != nil {
		s.Log.Warnf("the rows of unlogged tables, if there are any, are not kept: %v", err)
	}
	if err != nil || !needsHook {
		return s
	}
	s.Log.Infof("the rows of unlogged tables are kept, in case this instance is the next primary")
	return s.withInstance(s.DB.WithSetting(unlogged.Hook.Setting, hook))
}
