package query

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/process"
	"pgsqlms/internal/pg/wal"
)

// Status is an instance's replication status, queried in one round trip.
type Status struct {
	InRecovery bool
	// Closed is set for a standby that accepts no connections. Its status is then from its files and processes, and
	// incomplete.
	Closed datadir.Closed

	ConfigLoaded string // when the configuration files were last read; it changes with each reload

	// Primary only.
	Current                 wal.Position     // how far it has written; zero on a standby
	Flush                   wal.LSN          // how far it has flushed
	SynchronousStandbyNames string           // set on a standby too, without effect there
	NoWALSenders            bool             // max_wal_senders is 0, so commits wait for no standby
	Waiters                 []process.Waiter // its processes that wait for storage
	MaySubscribe            bool             // false if it has no subscription
	SynchronousCommit       string           // the server's; CommitHidden if this session does not show it

	// Standby only. An LSN is nil if the server returns NULL.
	Receive      *wal.LSN  // the last LSN received; only a segment boundary after a restart
	Replay       *wal.LSN  // the last replayed
	Receiver     *Receiver // nil while no WAL receiver runs
	ReplayPaused bool
	Conflict     bool          // replay waits for a reader
	ApplyDelay   time.Duration // recovery_min_apply_delay

	// MayCopySlots means that it can have logical slots, and that its version copies them to the standbys.
	MayCopySlots bool

	// The clients that stream from this instance, which may itself be a standby.
	Standbys []Standby

	// Route is the one in effect; zero if the role may not read primary_conninfo.
	Route conninfo.Route

	SSL     bool   // that setting is on
	HBAFile string // empty if the role may not read it

	// ActualAddress is the address at which it was reached, if not the configured one.
	ActualAddress *ActualAddress
}

// connectedReceiverSQL is pg_stat_wal_receiver without a receiver that is still connecting, which is listed from
// PostgreSQL 19 on. A role that may not read the status gets that row, too.
const connectedReceiverSQL = `(SELECT * FROM pg_catalog.pg_stat_get_wal_receiver() WHERE pid IS NOT NULL AND status ` +
	`IS DISTINCT FROM 'connecting') AS receiver`

// Receiver is a standby's WAL receiver.
type Receiver struct {
	Status   string       // "starting", "streaming", "waiting", "restarting", "stopping"
	Timeline wal.Timeline // of what it has received; zero if unknown

	// End is the end of the primary's WAL on the timeline being sent, as last reported; nil before the first report.
	End *wal.LSN
}

// Streams reports whether a standby's WAL receiver is streaming, and not from behind the replay position.
//
// A standby whose primary reports less has diverged: PostgreSQL streams the end of the common timeline over and over,
// and shows "streaming" in between (seen on 15). The receive position alone is not enough: after a restart it is a
// segment boundary until the primary writes again, since replayed WAL counts as flushed (WalReceiverMain and
// XLogWalRcvFlush in walreceiver.c).
func (s Status) Streams() bool {
	if s.Receiver == nil || s.Receiver.Status != "streaming" {
		return false
	}
	return s.Receive == nil || s.Replay == nil || *s.Receive >= *s.Replay ||
		s.Receiver.End != nil && *s.Receiver.End >= *s.Replay
}

// LoadedAt returns ConfigLoaded as a time; zero if it is not known.
func (s Status) LoadedAt() time.Time {
	at, err := time.Parse("2006-01-02 15:04:05Z07", s.ConfigLoaded)
	if err != nil { // a time zone with minutes
		at, _ = time.Parse("2006-01-02 15:04:05Z07:00", s.ConfigLoaded)
	}
	return at
}

// Flushed returns how far the WAL is known to be on the instance's disk. A restarted standby may have more.
func (s Status) Flushed() wal.LSN { return max(s.Flush, orZero(s.Receive), orZero(s.Replay)) }

// Standby is one row of pg_stat_replication. An LSN is nil for NULL, which all of them are if the role may not read
// them.
type Standby struct {
	ApplicationName string // chosen by the client: may be anything, so compare it exactly
	State           string // "startup", "catchup", "streaming", "backup", "stopping"
	SyncState       string // "async", "potential", "sync", "quorum"
	Sent            *wal.LSN
	Write           *wal.LSN
	Flush           *wal.LSN
	Replay          *wal.LSN
}

// Receives reports whether a standby has asked for WAL, and is sent it.
func (s Standby) Receives() bool { return s.State == "streaming" || s.State == "catchup" }

// LeavesUnflushed reports whether a standby streams, and has written WAL that it has not flushed. pg_receivewal does so
// until the end of a segment, unless it runs with --synchronous.
func (s Standby) LeavesUnflushed() bool {
	return s.State == "streaming" && s.Write != nil && (s.Flush == nil || *s.Flush < *s.Write)
}

// statusSQL sends three queries in one message. It determines the role once, in the first line, because a primary's
// functions fail on a standby and vice versa; the branch not taken is not evaluated. It calls the functions behind the
// statistics views, and sorts nothing: each monitor has a new backend, which would first have to load the views and the
// operators.
const statusSQL = `
WITH role AS (SELECT pg_catalog.pg_is_in_recovery() AS standby)
SELECT role.standby,
       CASE WHEN NOT role.standby THEN pg_catalog.pg_current_wal_lsn() END,
       CASE WHEN NOT role.standby THEN pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()) END,
       pg_catalog.current_setting('synchronous_standby_names'),
       CASE WHEN role.standby THEN pg_catalog.pg_last_wal_receive_lsn() END,
       CASE WHEN role.standby THEN pg_catalog.pg_last_wal_replay_lsn() END,
       CASE WHEN role.standby THEN pg_catalog.pg_is_wal_replay_paused() END,
       receiver.pid,
       receiver.status,
       receiver.received_tli,
       receiver.latest_end_lsn,
       CASE WHEN NOT role.standby THEN ` + waitersSQL + ` END,
       pg_catalog.current_setting('max_wal_senders') = '0',
       ` + applyDelaySQL + `,
       CASE WHEN NOT role.standby THEN pg_catalog.pg_current_wal_flush_lsn() END,
       CASE WHEN role.standby THEN ` + conflictSQL + ` END,
       CASE WHEN NOT role.standby THEN ` + maySubscribeSQL + ` END,
       CASE WHEN NOT role.standby THEN ` + serverCommitSQL + ` END,
       ` + mayCopySlotsSQL + `,
       pg_catalog.pg_conf_load_time()
FROM role LEFT JOIN ` + connectedReceiverSQL + ` ON role.standby;
SELECT application_name, state, sync_state, sent_lsn, write_lsn, flush_lsn, replay_lsn
FROM (SELECT w.*, a.application_name FROM pg_catalog.pg_stat_get_wal_senders() w,
    pg_catalog.pg_stat_get_activity(w.pid) a) AS pg_stat_replication
WHERE ` + noLoginTestSQL + `;
SELECT CASE WHEN pg_catalog.pg_has_role('pg_read_all_settings', 'usage')
    THEN pg_catalog.current_setting('primary_conninfo') END,
       pg_catalog.current_setting('ssl') = 'on',
       CASE WHEN pg_catalog.pg_has_role('pg_read_all_settings', 'usage')
    THEN pg_catalog.current_setting('hba_file') END`

const statusColumns = 13

// Status queries the server's Status in one round trip.
func (c *Conn) Status(ctx context.Context) (Status, error) {
	tables, err := c.Query(ctx, statusSQL)
	if SQLState(err) == CodeNotInState { // promoted between two of its function calls
		tables, err = c.Query(ctx, statusSQL)
	}
	if err != nil {
		return Status{}, err
	}
	if len(tables) != 3 || len(tables[2]) != 1 {
		return Status{}, fmt.Errorf("the server gave %d results to a status query, expected 3", len(tables))
	}
	s, err := readStatusTables(tables[0], tables[1])
	s.ActualAddress, s.Route = c.ActualAddress, conninfo.RouteOf(tables[2][0].Text(0))
	s.SSL, s.HBAFile = tables[2][0].Bool(1), tables[2][0].Text(2)
	return s, err
}

func readStatusTables(self, standbys []Row) (s Status, err error) {
	r, err := only(self, statusColumns)
	if err != nil {
		return Status{}, err
	}
	s.InRecovery = r.Bool(0)
	s.SynchronousStandbyNames = r.Text(3)
	s.NoWALSenders, s.MayCopySlots, s.ConfigLoaded = r.Bool(12), r.Bool(18), r.Text(19)
	if s.InRecovery {
		err = s.readStandbySide(r)
	} else {
		err = s.readPrimarySide(r)
	}
	if err != nil {
		return Status{}, fmt.Errorf("the server's status: %w", err)
	}
	for _, r := range standbys {
		standby, err := readStandby(r)
		if err != nil {
			return Status{}, fmt.Errorf("the server's pg_stat_replication: %w", err)
		}
		s.Standbys = append(s.Standbys, standby)
	}
	slices.SortStableFunc(s.Standbys, func(a, b Standby) int {
		return strings.Compare(a.ApplicationName, b.ApplicationName)
	})
	return s, nil
}

func currentPosition(r Row) (wal.Position, error) {
	lsn, err := wal.ParseLSN(r.Text(1))
	if err != nil {
		return wal.Position{}, err
	}
	timeline, err := wal.TimelineOfSegment(r.Text(2))
	return wal.Position{Timeline: timeline, LSN: lsn}, err
}

func (s *Status) readPrimarySide(r Row) (err error) {
	if s.Current, err = currentPosition(r); err != nil {
		return err
	}
	s.Waiters, s.MaySubscribe, s.SynchronousCommit = readWaiters(r.Text(11)), r.Bool(16), r.Text(17)
	flush, err := r.LSN(14)
	s.Flush = orZero(flush)
	return err
}

func (s *Status) readStandbySide(r Row) (err error) {
	if s.Receive, err = r.LSN(4); err != nil {
		return err
	}
	if s.Replay, err = r.LSN(5); err != nil {
		return err
	}
	s.ReplayPaused, s.ApplyDelay, s.Conflict = r.Bool(6), parseTime(r.Text(13)), r.Bool(15)
	if r.null(7) {
		return nil
	}
	s.Receiver = &Receiver{Status: r.Text(8)}
	if s.Receiver.Timeline, err = r.Timeline(9); err != nil {
		return err
	}
	s.Receiver.End, err = r.LSN(10)
	return err
}

func readStandby(r Row) (s Standby, err error) {
	s = Standby{ApplicationName: r.Text(0), State: r.Text(1), SyncState: r.Text(2)}
	for n, field := range []**wal.LSN{&s.Sent, &s.Write, &s.Flush, &s.Replay} {
		if *field, err = r.LSN(3 + n); err != nil {
			return Standby{}, err
		}
	}
	return s, nil
}
