package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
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
	Compared   bool        // the comparison succeeded, so a nil Divergence means there is none
	Refusal    string      // why it would not stream from there, in PostgreSQL's words
	Cause      query.Cause // classifies Refusal
}

// ConnectReplication connects to a server as this instance's WAL receiver would.
func (cl *Client) ConnectReplication(ctx context.Context, c conninfo.Conninfo) (*query.Conn, error) {
	configs, err := cl.Configs(ctx, c)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, config := range configs {
		config.RuntimeParams["client_min_messages"] = "warning" // see BackupTrial
		conn, err := conninfo.Open(ctx, config)
		if err == nil {
			return &query.Conn{PgConn: conn}, nil
		}
		errs = append(errs, &query.ConnectError{Address: query.AddressOf(config.Host, int(config.Port)), Err: err})
	}
	if len(errs) == 0 {
		return nil, errors.New("primary_conninfo names no server")
	}
	return nil, query.JoinErrors(errs)
}

// AskSource describes a server, and checks whether an instance with these replay and end positions could stream from
// it. A zero end is not compared. slot may be empty; another one is acquired briefly.
func (cl *Client) AskSource(
	ctx context.Context, c conninfo.Conninfo, slot string, replayed, end wal.Position,
) (s Source, err error) {
	conn, err := cl.ConnectReplication(ctx, c)
	if err != nil {
		return s, err
	}
	defer conn.Close()
	if s.Major, err = datadir.MajorOf(conn.PgConn.ParameterStatus("server_version")); err != nil {
		return s, err
	}
	if s.Standby, err = conn.IsStandby(ctx); err != nil {
		return s, err
	}
	if s.CheckpointTimeout, err = conn.CheckpointTimeout(ctx); err != nil {
		return s, err
	}
	if s.System, s.End, err = conn.Identify(ctx); err != nil {
		return s, err
	}
	if s.History, err = conn.History(ctx, s.End.Timeline); err != nil || end.IsZero() {
		return s, err
	}
	self := StandbyState{Replayed: replayed, End: end, Offline: true}
	if s.Divergence, s.Compared, err = cl.divergence(ctx, conn, self, s.History, s.End.LSN); err != nil ||
		s.Divergence != nil {
		return s, err
	}
	err = conn.StartReplication(ctx, slot, s.History.Onward(end), s.End)
	if said, ok := errors.AsType[*pgconn.PgError](err); ok {
		s.Refusal, s.Cause, err = query.ServerMessage(said), query.CauseOf(err), nil
	}
	return s, err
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
	Slots          []query.Slot
	SlotsErr       error // why Slots is unknown
}

// CheckpointedOnTimeline reports whether the last checkpoint is on the server's current timeline. Until then, pg_rewind
// up to PostgreSQL 15 sees the timeline from before the promotion and does nothing.
func (s RewindSource) CheckpointedOnTimeline() bool { return s.Timeline == s.Checkpoint }

// rewindSourceSQL is the query for RewindSource.
const rewindSourceSQL = `
SELECT (SELECT ` + query.MayRewindSQL + ` FROM pg_catalog.pg_roles WHERE rolname = current_user),
       (SELECT rolsuper FROM pg_catalog.pg_roles WHERE rolname = current_user)
       OR EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = 'pg_checkpoint'
         AND pg_catalog.pg_has_role(oid, 'member')),
       pg_catalog.current_setting('full_page_writes') = 'on',
       pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()),
       (pg_catalog.pg_control_checkpoint()).timeline_id,
       (SELECT count(*) FROM pg_catalog.pg_tablespace WHERE spcname NOT IN ('pg_default', 'pg_global')),
       (SELECT coalesce(pg_catalog.json_object_agg(oid, location), '{}')
        FROM pg_catalog.pg_tablespace, pg_catalog.pg_tablespace_location(oid) AS location WHERE location LIKE '/%')`

// AskRewindSource queries a primary's RewindSource over SQL.
func (cl *Client) AskRewindSource(ctx context.Context, c conninfo.Conninfo) (s RewindSource, err error) {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return s, err
	}
	defer conn.Close()
	r, err := conn.Single(ctx, rewindSourceSQL, 7)
	if err != nil {
		return s, err
	}
	s.Slots, s.SlotsErr = conn.Slots(ctx)
	s.Allowed, s.MayCheckpoint, s.FullPageWrites = r.Bool(0), r.Bool(1), r.Bool(2)
	if s.Timeline, err = wal.TimelineOfSegment(r.Text(3)); err != nil {
		return s, err
	}
	if s.Checkpoint, err = r.Timeline(4); err != nil {
		return s, err
	}
	s.Tablespaces, err = strconv.Atoi(r.Text(5))
	return s, errors.Join(err, json.Unmarshal([]byte(r.Text(6)), &s.Locations))
}

const sizeSQL = `
SELECT sum(pg_catalog.pg_database_size(oid)) FROM pg_catalog.pg_database
    WHERE pg_catalog.has_database_privilege(oid, 'connect')`

// AskSize returns the total size in bytes of the databases that the role may connect to. The server stats each of their
// files for that.
func (cl *Client) AskSize(ctx context.Context, c conninfo.Conninfo) (bytes uint64, err error) {
	return cl.askBytes(ctx, c, sizeSQL)
}

// walSizeSQL needs only pg_rewind's rights, unlike pg_ls_waldir.
const walSizeSQL = `
SELECT sum(size) FROM pg_catalog.pg_ls_dir('pg_wal', true, false) AS name,
    pg_catalog.pg_stat_file('pg_wal/' || name, true) WHERE NOT isdir`

// AskWALSize returns the size in bytes of the files in pg_wal, which pg_rewind fetches.
func (cl *Client) AskWALSize(ctx context.Context, c conninfo.Conninfo) (bytes uint64, err error) {
	return cl.askBytes(ctx, c, walSizeSQL)
}

func (cl *Client) askBytes(ctx context.Context, c conninfo.Conninfo, sql string) (uint64, error) {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	r, err := conn.Single(ctx, sql, 1)
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(r.Text(0), 10, 64)
}

// TryBackup checks that a server can provide what pg_basebackup needs, and releases it again: two replication
// connections at once, and a temporary slot for the WAL written during the copy (StartLogStreamer in pg_basebackup.c).
func (cl *Client) TryBackup(ctx context.Context, c conninfo.Conninfo) error {
	data, err := cl.ConnectReplication(ctx, c)
	if err != nil {
		return err
	}
	defer data.Close()
	log, err := cl.ConnectReplication(ctx, c)
	if err != nil {
		return fmt.Errorf("a second connection for replication: %w", err)
	}
	defer log.Close()
	_, err = log.Single(ctx, fmt.Sprintf(`CREATE_REPLICATION_SLOT "pgsqlms_%d" TEMPORARY PHYSICAL`, log.PgConn.PID()),
		1)
	if err != nil {
		return fmt.Errorf("a temporary replication slot: %w", err)
	}
	if err := errors.Join(log.Terminate(ctx), data.Terminate(ctx)); err != nil { // the first also drops the slot
		return fmt.Errorf("it does not take back what it has given for a try: %w", err)
	}
	return nil
}

// CheckpointAt runs CHECKPOINT on another server and waits for it.
func (cl *Client) CheckpointAt(ctx context.Context, c conninfo.Conninfo) error {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Checkpoint(ctx)
}
