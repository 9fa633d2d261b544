package pg

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

// AwaitPrimary waits until a server named in primary_conninfo is a new primary: see Upstream.IsNewPrimaryFor.
// found is false if ctx ended first. If several servers are named,
// others may be listening all along. It also works for a standby that accepts no connections.
// A host other than "" is asked in place of those in primary_conninfo.
func (i *Instance) AwaitPrimary(ctx context.Context, host string) (u remote.Upstream, found bool, err error) {
	self, err := i.standbyStateOrOffline(ctx)
	if err != nil {
		return u, false, err
	}
	if host != "" {
		self.Conninfo = conninfo.WithoutRoute(self.Conninfo) + " " + libpq.Pair("host", host)
	}
	return i.AwaitPrimaryAs(ctx, self)
}

// AskPrimaryClosed is AskPrimary for a standby that accepts no connections, and holds this WAL by its files. All up to
// held.End is compared with the primary's history, and WAL is requested from held.Replayed on.
func (i *Instance) AskPrimaryClosed(ctx context.Context, held datadir.WALPosition) (remote.Upstream, error) {
	f, err := i.OfflineStandbyState(ctx, held)
	if err != nil {
		return remote.Upstream{}, err
	}
	found, err := i.Settings(ctx, "primary_slot_name", "recovery_min_apply_delay")
	if err != nil {
		return remote.Upstream{}, err
	}
	f.Offline, f.Complete, f.Slot, f.Needs = false, true, found["primary_slot_name"], held.Replayed
	if pid, err := i.ReadPidFile(); err == nil {
		f.Started = time.Now().Add(-i.RunsFor(pid.PID))
	}
	u, err := i.AskAs(ctx, f)
	u.Delayed = found["recovery_min_apply_delay"] != "0" && u.DelayMayExplain(held.Closed)
	return u, err
}

// AskPrimary does what this running standby's WAL receiver does: it connects by primary_conninfo as the system user,
// runs IDENTIFY_SYSTEM, starts streaming from the replay position, and disconnects at once. An error means that no
// server answered or none could be asked. A server that refuses, even the connection, gives a Refusal. ctx limits all
// of it.
//
// The primary sees a standby named pgsqlms that never reports a position, and so never counts as synchronous. The slot
// in primary_slot_name is acquired briefly and left unchanged. A WAL receiver that wants it at that moment is refused
// and retries after wal_retrieve_retry_interval, so call this only while none is streaming.
//
// See conninfo.Client.Configs for unsupported settings.
func (i *Instance) AskPrimary(ctx context.Context) (remote.Upstream, error) {
	self, err := i.queryStandbyState(ctx)
	if err != nil {
		return remote.Upstream{}, err
	}
	return i.AskAs(ctx, self)
}

// AskPrimaryOrUseFiles is AskPrimary, but falls back to the files on disk if the standby accepts no connections.
func (i *Instance) AskPrimaryOrUseFiles(ctx context.Context) (remote.Upstream, error) {
	self, err := i.standbyStateOrOffline(ctx)
	if err != nil {
		return remote.Upstream{}, err
	}
	return i.AskAs(ctx, self)
}

func (i *Instance) standbyStateOrOffline(ctx context.Context) (remote.StandbyState, error) {
	if self, err := i.queryStandbyState(ctx); err == nil {
		return self, nil
	}
	held, err := i.WALPositionOnDisk(ctx)
	if err != nil {
		return remote.StandbyState{}, err
	}
	return i.OfflineStandbyState(ctx, held)
}

const standbyStateSQL = `
SELECT pg_catalog.current_setting('primary_conninfo'), pg_catalog.current_setting('primary_slot_name'),
       (pg_catalog.pg_control_system()).system_identifier, extract(epoch FROM pg_catalog.pg_postmaster_start_time()),
       ` + query.DelayedSQL

func (i *Instance) queryStandbyState(ctx context.Context) (f remote.StandbyState, err error) {
	w, replaying, err := i.queryWALEnds(ctx)
	if err != nil {
		return remote.StandbyState{}, err
	}
	if !w.InRecovery {
		return remote.StandbyState{}, errors.New("this instance is a primary and has no primary to ask")
	}
	f.Complete, f.Segment, f.Received = w.Complete, w.SegmentBytes, w.Receive
	if f.Replayed, err = i.replayedPosition(w, replaying); err != nil {
		return remote.StandbyState{}, err
	}
	if f.End, err = i.endPosition(w, replaying, f.Replayed); err != nil {
		return remote.StandbyState{}, err
	}
	f.End, _ = i.WithCopied(ctx, f.Replayed, f.End, w.SegmentBytes)
	c, err := i.Connect(ctx)
	if err != nil {
		return remote.StandbyState{}, err
	}
	defer c.Close()
	r, err := c.Single(ctx, standbyStateSQL, 5)
	if err != nil {
		return remote.StandbyState{}, fmt.Errorf("cannot ask the instance for its primary: %w", err)
	}
	f.Conninfo, f.Slot, f.SystemIdentifier, f.Started = r.Text(0), r.Text(1), r.Text(2), query.UnixTime(r, 3)
	f.Delayed = r.Bool(4)
	return f, nil
}
