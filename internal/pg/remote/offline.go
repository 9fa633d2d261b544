package remote

import (
	"context"

	"pgsqlms/internal/pg/datadir"
)

// AskPrimaryOffline is AskPrimary for an instance that is down. It checks whether the WAL on disk is in the history of
// the configured primary, before the instance connects on its own. held is the result of WALPositionOnDisk. It does not
// try to stream.
func (cl *Client) AskPrimaryOffline(ctx context.Context, held datadir.WALPosition) (Upstream, error) {
	f, err := cl.OfflineStandbyState(ctx, held)
	if err != nil {
		return Upstream{}, err
	}
	return cl.AskAs(ctx, f)
}

func (cl *Client) OfflineStandbyState(ctx context.Context, held datadir.WALPosition) (StandbyState, error) {
	settings, err := cl.dir.Settings(ctx, "primary_conninfo")
	if err != nil {
		return StandbyState{}, err
	}
	c, err := cl.dir.Control(ctx)
	if err != nil {
		return StandbyState{}, err
	}
	major, _ := cl.dir.Version()
	return StandbyState{ // it will have replayed all of it before it connects
		Conninfo: settings["primary_conninfo"], SystemIdentifier: c.SystemIdentifier, Segment: c.Segment,
		Replayed: held.End, End: held.End, Complete: held.Read, Offline: true, mayHaveMore: major > datadir.NewestMajor,
	}, nil
}
