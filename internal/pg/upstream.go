package pg

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pg/textparse"
	"pgsqlms/internal/wal"
)

// Upstream is what the server that primary_conninfo names says to this standby.
type Upstream struct {
	Address string // where it was reached: host and port, or the path of a socket

	// Its timeline, and how far it has written or, being a standby itself, received; zero if it did not come to that.
	Timeline wal.Timeline
	End      wal.LSN

	History wal.History // of that timeline

	// Foreign is set if it is a server of other data: its system identifier is another. Their timelines have nothing in common
	// with the WAL here.
	Foreign bool

	// Behind is set if its timeline is lower than that of the WAL here: it is an old primary, or the WAL here was never the
	// cluster's.
	Behind bool

	// Refusal is why it does not send its WAL to this standby, in PostgreSQL's own words where it has any; empty when it does.
	// It never holds a password.
	Refusal string
	Cause   Cause // of that

	// Divergence is set when the WAL here has left the primary's history. It can be without a refusal: PostgreSQL compares
	// less.
	Divergence *Divergence

	// Compared is set if none is set because there is none, and not because the histories have nothing in common, or nobody
	// came to compare them.
	Compared bool

	// Replaying is set if this standby has not come to the end of the WAL that it was started with, in pg_wal and in an
	// archive. It asks for streaming when it has.
	Replaying bool

	// Astray is a timeline of which the WAL here has nothing yet, and which the standby waits for, although it is not in the
	// primary's history: it would follow if it were started again. 0 is none.
	Astray wal.Timeline

	// AtHalf is set if the standby stands before a record that the primary does not have, and would follow if it were started
	// again.
	AtHalf bool
}

// Divergence says where a standby's log left its primary's, and how far it has gone
// on since.
type Divergence struct {
	Left  wal.Position // the last place both have
	Bytes uint64       // of WAL here that the primary does not have

	// Pending is set if these were received and not replayed yet, so that the data have not diverged. They will: PostgreSQL
	// replays all it has received before it looks for another timeline (seen on 13, 15 and 17).
	Pending bool

	// Unread says of pending bytes that they could not be read in time: they may be half a record, which nobody misses.
	Unread bool
}

// LetsStream reports whether the server would let this standby stream, and it would follow.
func (u Upstream) LetsStream() bool { return u.Refusal == "" && u.Divergence == nil }

// AskPrimary asks the primary what this running standby's WAL receiver asks it:
// it connects by primary_conninfo as the system user, has it identify itself, and
// begins to stream from the place that was replayed, to leave again at once. An
// error means that nobody answered, or could be asked; a server that answers and
// refuses, be it the connection, is a Refusal. ctx bounds it all.
//
// To the primary it is a standby called pgsqlms that never says what it has
// written, and so never counts as a synchronous one. A slot that primary_slot_name
// names is taken for the moment, and given back as it was. A WAL receiver that
// wants it in that moment is refused and comes back after
// wal_retrieve_retry_interval; so ask only while none streams.
//
// See primaryConfigs for what of primary_conninfo is not understood.
func (i *Instance) AskPrimary(ctx context.Context) (Upstream, error) {
	self, err := i.queryStandbyState(ctx)
	if err != nil {
		return Upstream{}, err
	}
	return i.askAs(ctx, self)
}

// AskPrimaryAnyway is AskPrimary, by the files of a standby that lets nobody in.
func (i *Instance) AskPrimaryAnyway(ctx context.Context) (Upstream, error) {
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
	held, err := i.StandingOnDisk(ctx)
	if err != nil {
		return standbyState{}, err
	}
	return i.offlineStandbyState(ctx, held)
}

func (i *Instance) askAs(ctx context.Context, self standbyState) (Upstream, error) {
	if strings.TrimSpace(self.conninfo) == "" {
		return Upstream{}, fmt.Errorf("%w: it is empty", ErrConninfo)
	}
	conn, u, err := i.connectPrimary(ctx, self.conninfo)
	if err != nil || u.Refusal != "" {
		return u, err
	}
	defer conn.Close()
	err = i.ask(ctx, conn, self, &u)
	var said *pgconn.PgError
	if errors.As(err, &said) {
		u.Refusal, u.Cause, err = serverMessage(said), causeOf(err), nil
	}
	if err != nil {
		return u, fmt.Errorf("%s: %s", u.Address, unanswered(err))
	}
	return u, nil
}

// serverMessage returns what a server said, with the detail it gave.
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

// standbyState is what a standby has to tell its primary.
type standbyState struct {
	conninfo, slot   string
	systemIdentifier string
	started          time.Time // the zero time if unknown
	replayed, end    wal.Position
	received         wal.LSN // since it was started, zero if nothing
	complete         bool    // replay has come to the end of what was there at the start
	segment          uint64
	offline          bool // it does not run
}

const standbyStateSQL = `
SELECT pg_catalog.current_setting('primary_conninfo'), pg_catalog.current_setting('primary_slot_name'),
       (pg_catalog.pg_control_system()).system_identifier, extract(epoch FROM pg_catalog.pg_postmaster_start_time())`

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
	c, err := i.Connect(ctx)
	if err != nil {
		return standbyState{}, err
	}
	defer c.Close()
	r, err := c.single(ctx, standbyStateSQL, 4)
	if err != nil {
		return standbyState{}, fmt.Errorf("cannot ask the instance for its primary: %w", err)
	}
	f.conninfo, f.slot, f.systemIdentifier, f.started = r.text(0), r.text(1), r.text(2), unixTime(r, 3)
	return f, nil
}

// ask goes through the questions of a WAL receiver, until one has a bad answer.
// What the server says to that is returned as an error.
func (i *Instance) ask(ctx context.Context, c *Conn, f standbyState, u *Upstream) error {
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
	if u.Divergence, u.Compared, err = i.divergence(ctx, c, f, u.History, end.LSN); err != nil {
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
	if u.Astray, err = i.staleTargetTimeline(f, u.History); err != nil {
		return err
	}
	u.AtHalf = f.stuckAtPartialRecord(u.History, end.LSN)
	return c.startReplication(ctx, f.slot, f.replayed, end)
}

// divergence compares first what was replayed with the primary's history, then what was received, and at last how much there
// is. It reports whether it could.
func (i *Instance) divergence(ctx context.Context, c *Conn, f standbyState, theirs wal.History, end wal.LSN) (d *Divergence, compared bool, err error) {
	for _, held := range []wal.Position{f.replayed, f.end} {
		ours, err := i.knownHistory(held.Timeline)
		if err != nil {
			return nil, false, err
		}
		switch left := theirs.Shared(ours, held); left {
		case held:
		case wal.Position{}:
			return nil, false, nil // it cannot be determined
		default:
			d := &Divergence{Left: left, Bytes: uint64(held.LSN - left.LSN), Pending: held != f.replayed}
			if !d.Pending {
				return d, true, nil
			}
			// A primary sends its WAL up to the end of a page, in the middle of a record, and one that is promoted begins its
			// timeline where that record began: it was never replayed anywhere, and nobody misses it.
			if whole, known := i.endAfter(ctx, left, theirs, f.segment); whole != left || !known {
				d.Unread = !known
				return d, true, nil
			}
		}
	}
	if f.offline && !f.complete {
		if d := i.divergenceAtFork(ctx, f, theirs); d != nil {
			return d, true, nil
		}
	}
	if f.replayed.LSN > end {
		d, err = c.checkLostWAL(ctx, f.replayed, end)
	}
	return d, err == nil, err
}

// divergenceAtFork is for a WAL that is too long to be read to its end: it looks at the place where the primary's next timeline
// begins, and finds out whether the WAL here goes on there.
func (i *Instance) divergenceAtFork(ctx context.Context, f standbyState, theirs wal.History) *Divergence {
	ours, err := i.knownHistory(f.end.Timeline)
	if err != nil {
		return nil
	}
	left, found := wal.Fork(theirs, ours)
	if !found || left.Timeline == theirs.Timeline || left.LSN < f.end.LSN {
		return nil
	}
	end, _ := i.endAfter(ctx, left, theirs, f.segment)
	if end == left {
		return nil
	}
	return &Divergence{Left: left, Bytes: uint64(end.LSN - left.LSN)}
}

// checkLostWAL judges a server whose WAL ends before what was replayed here. A primary had sent it and lost it since; a standby is
// only late.
func (c *Conn) checkLostWAL(ctx context.Context, replayed wal.Position, end wal.LSN) (*Divergence, error) {
	standby, err := c.isStandby(ctx)
	if err != nil || standby {
		return nil, err
	}
	return &Divergence{Left: wal.Position{Timeline: replayed.Timeline, LSN: end}, Bytes: uint64(replayed.LSN - end)}, nil
}

// history asks for a timeline's history file, which the first one has not.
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

// isStandby asks the other side over a connection for physical replication. It
// reports in_hot_standby by itself since 14; before, all a standby's transactions
// are read-only, and few of a primary's.
func (c *Conn) isStandby(ctx context.Context) (bool, error) {
	if value := c.conn.ParameterStatus("in_hot_standby"); value != "" {
		return value == "on", nil
	}
	r, err := c.single(ctx, "SHOW transaction_read_only", 1)
	return r.text(0) == "on", err
}

// startReplication asks for the WAL from there on, and returns the server's refusal. A segment that is no longer there is only
// noticed when it is to be read, after the server has said that it begins; so the first piece of WAL is waited for, where there
// is any.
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
