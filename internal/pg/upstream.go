package pg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/textparse"
	"pgsqlms/internal/wal"
)

// Upstream is how the server in primary_conninfo responds to this standby.
type Upstream struct {
	Address string // where it was reached: host and port, or the path of a socket

	// Absent is set with an error if each server was out of reach, was starting up or had the wrong role, and none was merely slow.
	Absent bool

	// Its timeline and write position, or receive position if it is a standby; zero if not queried.
	Timeline wal.Timeline
	End      wal.LSN

	History wal.History // of that timeline

	// Foreign is set if its system identifier differs. Its timelines are then unrelated to the local WAL.
	Foreign bool

	// Behind is set if its timeline is lower than the local one: it is an old primary, or the local WAL was never the
	// cluster's.
	Behind bool

	// Refusal is why it does not send WAL to this standby, in PostgreSQL's words if there are any; empty if it does. It never
	// contains a password.
	Refusal string
	Cause   Cause // classifies Refusal

	// Divergence is set if the local WAL has left the primary's history. There may be no Refusal then, because PostgreSQL
	// checks less.
	Divergence *Divergence

	// Compared is set if the histories were compared and have something in common, so that a nil Divergence means there is
	// none.
	Compared bool

	// Replaying is set if this standby has not yet replayed the WAL that pg_wal and the archive held at its start. It requests
	// streaming only after that.
	Replaying bool

	// Delayed is set if recovery_min_apply_delay keeps it from requesting streaming yet. The server was then not asked for WAL:
	// it need not have what this standby has received, and not replayed.
	Delayed bool

	// StaleTargetTimeline is a timeline that the standby waits for although it has no WAL of it and it is not in the primary's history; a
	// restart would fix that. 0 is none.
	StaleTargetTimeline wal.Timeline

	// AtPartialRecord is set if the standby is stuck before a partial record that the primary does not have; a restart would fix that.
	AtPartialRecord bool
}

// Divergence describes where a standby's WAL left its primary's, and by how much.
type Divergence struct {
	Left  wal.Position // the last common position
	Bytes uint64       // of WAL here that the primary does not have

	// Pending is set if those bytes were received but not replayed, so the data files have not diverged yet. They will:
	// PostgreSQL replays all it has received before it looks for another timeline (seen on 13, 15 and 17).
	Pending bool

	// Unread is set if pending bytes could not be read in time. They may be only a partial record, which is harmless.
	Unread bool
}

// WasTooSlow reports whether a question to the primary, which ctx has bounded, could have been answered with more time.
func WasTooSlow(ctx context.Context, u Upstream, err error) bool {
	return err != nil && !u.Absent && (ctx.Err() != nil || IsTimeout(err))
}

// LetsStream reports whether the server would let this standby stream, and it would follow.
func (u Upstream) LetsStream() bool { return u.Refusal == "" && u.Divergence == nil }

// RefusedConnection reports whether a server has refused the standby before it has identified itself. That is no sign of a primary: a
// standby that has kept the virtual IP is refused by its own pg_hba.conf.
func (u Upstream) RefusedConnection() bool { return u.Refusal != "" && u.Timeline == 0 && !u.Foreign }

// IsNewPrimaryFor reports whether the server is on a later timeline than a standby on timeline t, and has diverged from that standby,
// or would let it stream but for its slot.
func (u Upstream) IsNewPrimaryFor(t wal.Timeline) bool {
	return u.Timeline > t && (u.Refusal == "" || u.Cause.OfSlot() || u.Divergence != nil)
}

// LacksSlot reports whether the standby could follow the server, which has no usable slot for it. A slot that is in use does not count:
// the standby's own WAL receiver may be connected already.
func (u Upstream) LacksSlot() bool {
	return u.Cause.OfSlot() && u.Cause != CauseSlotInUse && u.Divergence == nil
}

// AskPrimary does what this running standby's WAL receiver does: it connects by primary_conninfo as the system user, runs
// IDENTIFY_SYSTEM, starts streaming from the replay position, and disconnects at once. An error means that no server answered
// or none could be asked. A server that refuses, even the connection, gives a Refusal. ctx limits all of it.
//
// The primary sees a standby named pgsqlms that never reports a position, and so never counts as synchronous. The slot in
// primary_slot_name is acquired briefly and left unchanged. A WAL receiver that wants it at that moment is refused and retries
// after wal_retrieve_retry_interval, so call this only while none is streaming.
//
// See conninfo.Client.Configs for unsupported settings.
func (i *Instance) AskPrimary(ctx context.Context) (Upstream, error) {
	self, err := i.queryStandbyState(ctx)
	if err != nil {
		return Upstream{}, err
	}
	return i.askAs(ctx, self)
}

// AskPrimaryOrUseFiles is AskPrimary, but falls back to the files on disk if the standby accepts no connections.
func (i *Instance) AskPrimaryOrUseFiles(ctx context.Context) (Upstream, error) {
	self, err := i.standbyStateOrOffline(ctx)
	if err != nil {
		return Upstream{}, err
	}
	return i.askAs(ctx, self)
}

func (i *Instance) standbyStateOrOffline(ctx context.Context) (standbyState, error) {
	if self, err := i.queryStandbyState(ctx); err == nil {
		return self, nil
	}
	held, err := i.WALPositionOnDisk(ctx)
	if err != nil {
		return standbyState{}, err
	}
	return i.offlineStandbyState(ctx, held)
}

// askAs connects to the primary as a standby in that state would, and reports whether it could stream.
func (cl *Remote) askAs(ctx context.Context, self standbyState) (Upstream, error) {
	if strings.TrimSpace(self.conninfo) == "" {
		return Upstream{}, fmt.Errorf("%w: it is empty", conninfo.ErrConninfo)
	}
	conn, u, err := cl.connectPrimary(ctx, self.conninfo)
	if err != nil || u.Refusal != "" {
		return u, err
	}
	defer conn.Close()
	err = cl.ask(ctx, conn, self, &u)
	var said *pgconn.PgError
	if errors.As(err, &said) {
		u.Refusal, u.Cause, err = serverMessage(said), causeOf(err), nil
	}
	if err != nil {
		return u, fmt.Errorf("%s: %s", u.Address, unanswered(err))
	}
	return u, nil
}

// serverMessage returns a server's error message with its detail, on one line.
func serverMessage(said *pgconn.PgError) string {
	text := said.Message
	if said.Detail != "" {
		text += " (" + said.Detail + ")"
	}
	return oneLine(errors.New(text))
}

func unanswered(err error) string {
	if IsTimeout(err) {
		return "the server did not answer in time"
	}
	return oneLine(err)
}

// standbyState is what a standby presents to its primary.
type standbyState struct {
	conninfo, slot   string
	systemIdentifier string
	started          time.Time // the zero time if unknown
	replayed, end    wal.Position
	needs            wal.Position // where it requests WAL, if not at replayed
	received         wal.LSN      // since it was started, zero if nothing
	complete         bool         // replay has come to the end of what was there at the start
	segment          uint64
	delayed          bool // see Upstream.Delayed
	offline          bool // it does not run
	mayHaveMore      bool // end is from the files of a version after NewestMajor
	hurried          bool // its WAL receiver connects right after the question, and must not find the slot in use
}

const standbyStateSQL = `
SELECT pg_catalog.current_setting('primary_conninfo'), pg_catalog.current_setting('primary_slot_name'),
       (pg_catalog.pg_control_system()).system_identifier, extract(epoch FROM pg_catalog.pg_postmaster_start_time()),
       ` + delayedSQL

func (i *Instance) queryStandbyState(ctx context.Context) (f standbyState, err error) {
	w, replaying, err := i.walEnds(ctx)
	if err != nil {
		return standbyState{}, err
	}
	if !w.inRecovery {
		return standbyState{}, errors.New("this instance is a primary and has no primary to ask")
	}
	f.complete, f.segment, f.received = w.complete, w.segmentBytes, w.receive
	if f.replayed, err = i.replayedPosition(w, replaying); err != nil {
		return standbyState{}, err
	}
	if f.end, err = i.endPosition(w, replaying, f.replayed); err != nil {
		return standbyState{}, err
	}
	f.end, _ = i.withCopied(ctx, f.replayed, f.end, w.segmentBytes)
	c, err := i.Connect(ctx)
	if err != nil {
		return standbyState{}, err
	}
	defer c.Close()
	r, err := c.single(ctx, standbyStateSQL, 5)
	if err != nil {
		return standbyState{}, fmt.Errorf("cannot ask the instance for its primary: %w", err)
	}
	f.conninfo, f.slot, f.systemIdentifier, f.started = r.text(0), r.text(1), r.text(2), unixTime(r, 3)
	f.delayed = r.bool(4)
	return f, nil
}

// ask sends the commands that a WAL receiver would, until one gets a bad answer. A server's error is returned as is.
func (cl *Remote) ask(ctx context.Context, c *Conn, f standbyState, u *Upstream) error {
	r, err := c.single(ctx, "IDENTIFY_SYSTEM", 3)
	if err != nil {
		return err
	}
	if found := r.text(0); found != f.systemIdentifier {
		u.Refusal = fmt.Sprintf("database system identifier differs between the primary and standby (the primary's is %s, the standby's %s)",
			textparse.Clip(found), f.systemIdentifier)
		u.Foreign = true
		return nil
	}
	end, err := positionOf(r)
	if err != nil {
		return err
	}
	u.Timeline, u.End, u.Replaying = end.Timeline, end.LSN, !f.complete
	if u.History, err = c.history(ctx, end.Timeline); err != nil {
		return err
	}
	if u.Divergence, u.Compared, err = cl.divergence(ctx, c, f, u.History, end.LSN); err != nil {
		return err
	}
	if f.offline {
		u.Behind = end.Timeline < f.replayed.Timeline
		return nil
	}
	if end.Timeline < f.replayed.Timeline {
		u.Refusal = fmt.Sprintf("highest timeline %d of the primary is behind recovery timeline %d", end.Timeline, f.replayed.Timeline)
		u.Behind = true
		return nil
	}
	return cl.askForWAL(ctx, c, f, u, end)
}

// askForWAL is the last step of ask, for a running standby that may follow a server whose WAL ends at end.
func (cl *Remote) askForWAL(ctx context.Context, c *Conn, f standbyState, u *Upstream, end wal.Position) (err error) {
	if u.Delayed = f.delayed; u.Delayed {
		return nil
	}
	if u.StaleTargetTimeline, err = cl.staleTargetTimeline(f, u.History); err != nil {
		return err
	}
	u.AtPartialRecord = f.stuckAtPartialRecord(u.History, end.LSN)
	from := cmp.Or(f.needs, f.replayed)
	if !f.hurried { // at a switch point the server sends nothing of the old timeline, and may have removed the new one's first segment
		from = u.History.Onward(from)
	}
	return c.startReplication(ctx, f.slot, from, end)
}

// divergence compares the local WAL with that of the server at c, which has this history and end.
func (cl *Remote) divergence(ctx context.Context, c *Conn, f standbyState, theirs wal.History, end wal.LSN) (d *Divergence, compared bool, err error) {
	local := LocalWAL{
		Replayed: f.replayed, End: f.end, Unread: f.offline && !f.complete, MayHaveMore: f.mayHaveMore, History: cl.dir.knownHistory,
		EndAfter: func(fork wal.Position, theirs wal.History) (wal.Position, bool) {
			return cl.dir.endAfter(ctx, fork, theirs, f.segment)
		},
	}
	return local.Compare(ServerWAL{History: theirs, End: end, IsStandby: func() (bool, error) { return c.isStandby(ctx) }})
}

// history fetches a timeline's history with TIMELINE_HISTORY. Timeline 1 has none.
func (c *Conn) history(ctx context.Context, t wal.Timeline) (wal.History, error) {
	if t == 1 {
		return wal.History{Timeline: 1}, nil
	}
	r, err := c.single(ctx, fmt.Sprintf("TIMELINE_HISTORY %d", t), 2)
	if err != nil {
		return wal.History{}, err
	}
	return wal.ParseHistory(t, r.text(1))
}

// isStandby reports whether the server is a standby, and works over a physical replication connection. Since 14 the server
// reports in_hot_standby; before that it goes by transaction_read_only, which in our sessions is on only for a standby.
func (c *Conn) isStandby(ctx context.Context) (bool, error) {
	if value := c.conn.ParameterStatus("in_hot_standby"); value != "" {
		return value == "on", nil
	}
	r, err := c.single(ctx, "SHOW transaction_read_only", 1)
	return r.text(0) == "on", err
}

// startReplication runs START_REPLICATION and returns the server's refusal, if any. The server notices a removed segment only
// when it reads it, after it has confirmed the start; so this waits for the first WAL data, if there is any.
func (c *Conn) startReplication(ctx context.Context, slot string, from, end wal.Position) error {
	c.conn.Frontend().SendQuery(&pgproto3.Query{String: startReplicationSQL(slot, from)})
	if err := c.conn.Frontend().Flush(); err != nil {
		return err
	}
	for {
		message, err := c.conn.ReceiveMessage(ctx)
		if err != nil {
			return err
		}
		switch m := message.(type) {
		case *pgproto3.ErrorResponse:
			return replicationError{pgconn.ErrorResponseToPgError(m)}
		case *pgproto3.CopyBothResponse:
			if from == end {
				return nil
			}
		case *pgproto3.CopyData, *pgproto3.CopyDone, *pgproto3.CommandComplete, *pgproto3.RowDescription:
			return nil
		}
	}
}

func startReplicationSQL(slot string, from wal.Position) string {
	command := "START_REPLICATION "
	if slot != "" {
		command += `SLOT "` + strings.ReplaceAll(slot, `"`, `""`) + `" `
	}
	return command + fmt.Sprintf("PHYSICAL %s TIMELINE %d", from.LSN, from.Timeline)
}
