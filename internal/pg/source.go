package pg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/textparse"
	"pgsqlms/internal/wal"
)

// Source describes a server to fetch data from, as seen over a replication connection like pg_basebackup's.
type Source struct {
	System  string // the system identifier
	Major   int    // version
	Standby bool
	End     wal.Position // how far it has written
	History wal.History

	// CheckpointTimeout is the longest time over which it spreads a checkpoint; 0 if unknown.
	CheckpointTimeout time.Duration

	// The comparison with the local WAL; see AskSource.
	Divergence *Divergence
	Compared   bool   // the comparison succeeded, so a nil Divergence means there is none
	Refusal    string // why it would not stream from there, in PostgreSQL's words
	Cause      Cause  // classifies Refusal
}

// replication connects to a server as this instance's WAL receiver would.
func (cl *Remote) replication(ctx context.Context, c conninfo.Conninfo) (*Conn, error) {
	configs, err := cl.configs(ctx, c)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, config := range configs {
		config.RuntimeParams["client_min_messages"] = "warning" // see BackupTrial
		conn, err := conninfo.Open(ctx, config)
		if err == nil {
			return &Conn{conn: conn}, nil
		}
		errs = append(errs, &connectError{address: addressOf(config.Host, int(config.Port)), err: err})
	}
	if len(errs) == 0 {
		return nil, errors.New("primary_conninfo names no server")
	}
	return nil, joined(errs)
}

// AskSource describes a server, and checks whether an instance with these replay and end positions could stream from it. A zero
// end is not compared. slot may be empty; another one is acquired briefly.
func (cl *Remote) AskSource(ctx context.Context, c conninfo.Conninfo, slot string, replayed, end wal.Position) (s Source, err error) {
	conn, err := cl.replication(ctx, c)
	if err != nil {
		return s, err
	}
	defer conn.Close()
	if s.Major, err = majorOf(conn.conn.ParameterStatus("server_version")); err != nil {
		return s, err
	}
	if s.Standby, err = conn.isStandby(ctx); err != nil {
		return s, err
	}
	if s.CheckpointTimeout, err = conn.checkpointTimeout(ctx); err != nil {
		return s, err
	}
	r, err := conn.single(ctx, "IDENTIFY_SYSTEM", 3)
	if err != nil {
		return s, err
	}
	s.System = r.text(0)
	if s.End, err = positionOf(r); err != nil {
		return s, err
	}
	if s.History, err = conn.history(ctx, s.End.Timeline); err != nil || end.IsZero() {
		return s, err
	}
	if s.Divergence, s.Compared, err = cl.divergence(ctx, conn, standbyState{replayed: replayed, end: end}, s.History, s.End.LSN); err != nil || s.Divergence != nil {
		return s, err
	}
	err = conn.startReplication(ctx, slot, s.History.Onward(end), s.End)
	var said *pgconn.PgError
	if errors.As(err, &said) {
		s.Refusal, s.Cause, err = serverMessage(said), causeOf(err), nil
	}
	return s, err
}

// checkpointTimeout queries checkpoint_timeout over a replication connection.
func (c *Conn) checkpointTimeout(ctx context.Context) (time.Duration, error) {
	r, err := c.single(ctx, "SHOW checkpoint_timeout", 1)
	return min(parseTime(r.text(0)), longestCheckpoint), err
}

// longestCheckpoint is the maximum of checkpoint_timeout.
const longestCheckpoint = 24 * time.Hour

// timeUnits are the units in which PostgreSQL shows a setting; it picks the largest that gives a whole number
// (time_unit_conversion_table in guc.c).
var timeUnits = map[string]time.Duration{"ms": time.Millisecond, "s": time.Second, "min": time.Minute, "h": time.Hour, "d": 24 * time.Hour}

// parseTime parses a value such as "5min"; 0 for anything else.
func parseTime(text string) time.Duration {
	name := strings.TrimLeft(text, "0123456789")
	n, _ := strconv.ParseInt(strings.TrimSuffix(text, name), 10, 64)
	unit := timeUnits[name]
	return min(time.Duration(n), math.MaxInt64/max(unit, 1)) * unit
}

// majorOf returns the major version in text such as "15.6 (Debian ...)" or "17devel".
func majorOf(version string) (int, error) {
	digits := version[:len(version)-len(strings.TrimLeft(version, "0123456789"))]
	major, err := parseMajor(digits)
	if err != nil {
		return 0, fmt.Errorf("the server's version is %q, expected something like 15.6", textparse.Clip(version))
	}
	return major, nil
}

// RewindSource holds what pg_rewind needs from its source server, and what a standby needs to stream from it.
type RewindSource struct {
	Allowed        bool // the role may read the server's files, as pg_rewind does
	MayCheckpoint  bool
	FullPageWrites bool
	Timeline       wal.Timeline      // the current one
	Checkpoint     wal.Timeline      // of its last checkpoint
	Tablespaces    int               // other than the two that every server has
	Locations      map[string]string // the directories of those outside the data directory, by OID
	Slots          []Slot
	SlotsErr       error // why Slots is unknown
}

// CheckpointedOnTimeline reports whether the last checkpoint is on the server's current timeline. Until then, pg_rewind up to PostgreSQL 15
// sees the timeline from before the promotion and does nothing.
func (s RewindSource) CheckpointedOnTimeline() bool { return s.Timeline == s.Checkpoint }

// rewindSourceSQL is the query for RewindSource. It checks the functions listed in the "Notes" on pg_rewind in PostgreSQL's
// manual.
const rewindSourceSQL = `
SELECT (SELECT rolsuper FROM pg_catalog.pg_roles WHERE rolname = current_user)
       OR (pg_catalog.has_function_privilege('pg_catalog.pg_ls_dir(text,boolean,boolean)', 'execute')
           AND pg_catalog.has_function_privilege('pg_catalog.pg_stat_file(text,boolean)', 'execute')
           AND pg_catalog.has_function_privilege('pg_catalog.pg_read_binary_file(text)', 'execute')
           AND pg_catalog.has_function_privilege('pg_catalog.pg_read_binary_file(text,bigint,bigint,boolean)', 'execute')),
       (SELECT rolsuper FROM pg_catalog.pg_roles WHERE rolname = current_user)
       OR EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = 'pg_checkpoint' AND pg_catalog.pg_has_role(oid, 'member')),
       pg_catalog.current_setting('full_page_writes') = 'on',
       pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()),
       (pg_catalog.pg_control_checkpoint()).timeline_id,
       (SELECT count(*) FROM pg_catalog.pg_tablespace WHERE spcname NOT IN ('pg_default', 'pg_global')),
       (SELECT coalesce(pg_catalog.json_object_agg(oid, location), '{}')
        FROM pg_catalog.pg_tablespace, pg_catalog.pg_tablespace_location(oid) AS location WHERE location LIKE '/%')`

// AskRewindSource queries a primary's RewindSource over SQL.
func (cl *Remote) AskRewindSource(ctx context.Context, c conninfo.Conninfo) (s RewindSource, err error) {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return s, err
	}
	defer conn.Close()
	r, err := conn.single(ctx, rewindSourceSQL, 7)
	if err != nil {
		return s, err
	}
	s.Slots, s.SlotsErr = conn.slots(ctx)
	s.Allowed, s.MayCheckpoint, s.FullPageWrites = r.bool(0), r.bool(1), r.bool(2)
	if s.Timeline, err = wal.TimelineOfSegment(r.text(3)); err != nil {
		return s, err
	}
	if s.Checkpoint, err = r.timeline(4); err != nil {
		return s, err
	}
	s.Tablespaces, err = strconv.Atoi(r.text(5))
	return s, errors.Join(err, json.Unmarshal([]byte(r.text(6)), &s.Locations))
}

// slots queries the replication slots. It is a separate query because a role may lack only this privilege.
func (c *Conn) slots(ctx context.Context) ([]Slot, error) {
	tables, err := c.query(ctx, slotsSQL)
	if err == nil && len(tables) != 1 {
		err = fmt.Errorf("the server gave %d results, expected 1", len(tables))
	}
	if err != nil {
		return nil, err
	}
	return readSlots(tables[0]), nil
}

const sizeSQL = `
SELECT sum(pg_catalog.pg_database_size(oid)) FROM pg_catalog.pg_database WHERE pg_catalog.has_database_privilege(oid, 'connect')`

// AskSize returns the total size in bytes of the databases that the role may connect to. The server stats each of their files
// for that.
func (cl *Remote) AskSize(ctx context.Context, c conninfo.Conninfo) (bytes uint64, err error) {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	r, err := conn.single(ctx, sizeSQL, 1)
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(r.text(0), 10, 64)
}

// TryBackup checks that a server can provide what pg_basebackup needs, and releases it again: two replication connections at
// once, and a temporary slot for the WAL written during the copy (StartLogStreamer in pg_basebackup.c).
func (cl *Remote) TryBackup(ctx context.Context, c conninfo.Conninfo) error {
	data, err := cl.replication(ctx, c)
	if err != nil {
		return err
	}
	defer data.Close()
	log, err := cl.replication(ctx, c)
	if err != nil {
		return fmt.Errorf("a second connection for replication: %w", err)
	}
	defer log.Close()
	_, err = log.single(ctx, fmt.Sprintf(`CREATE_REPLICATION_SLOT "pgsqlms_%d" TEMPORARY PHYSICAL`, log.conn.PID()), 1)
	if err != nil {
		return fmt.Errorf("a temporary replication slot: %w", err)
	}
	if err := errors.Join(log.terminate(ctx), data.terminate(ctx)); err != nil { // the first also drops the slot
		return fmt.Errorf("it does not take back what it has given for a try: %w", err)
	}
	return nil
}

// terminate sends Terminate and waits until the server closes the connection, which it does after releasing everything the
// session held (socket_close in pqcomm.c).
func (c *Conn) terminate(ctx context.Context) error {
	c.conn.Frontend().Send(&pgproto3.Terminate{})
	if err := c.conn.Frontend().Flush(); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = c.conn.Conn().SetReadDeadline(time.Now()) })
	defer stop()
	_, err := io.Copy(io.Discard, c.conn.Conn())
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.ErrUnexpectedEOF) { // the connection is closed either way
		return nil
	}
	return err
}

// CheckpointAt runs CHECKPOINT on another server and waits for it.
func (cl *Remote) CheckpointAt(ctx context.Context, c conninfo.Conninfo) error {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Checkpoint(ctx)
}
