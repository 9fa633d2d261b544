package server

import (
	"context"

	"pgsqlms/internal/agent/timing"
)

// keepUnarchived keeps the segments that this node has not archived as the primary, and that it would remove as a
// standby. Package archive has them archived. A failure is no reason not to start: the other nodes keep those segments,
// too, and a gap is reported.
func (s *Server) keepUnarchived(ctx context.Context) {
	ctx, cancel := timing.Part(ctx, keepShare)
	defer cancel()
	switch kept, err := s.DB.KeepUnarchived(ctx); {
	case err != nil:
		s.Log.Warnf("the WAL that this node has not archived is not kept: %v", err)
	case len(kept) > 0:
		s.Log.Infof("the WAL from %s to %s, which this node has not archived, is kept until the archive has it",
			kept[0], kept[len(kept)-1])
	}
}
