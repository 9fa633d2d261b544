package query

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"pgsqlms/internal/pg/wal"
)

// Backlog describes the WAL files that wait for a server's archiver.
type Backlog struct {
	Off   bool // archive_mode is off
	Files int
	Since time.Duration // how long the oldest file has waited
	Fails bool          // archive_command fails or is empty, so a shutdown does not wait for it
	Empty bool          // it is empty, as when archiving is being turned off and the restart is pending

	Always  bool // archive_mode is "always"
	Library bool // the server archives by archive_library, which no other process can call

	// These are of the oldest waiting segment, and zero if there is none. Age is the time since it was written, which a
	// change of primary does not restart.
	Oldest    string
	OldestEnd wal.LSN
	Age       time.Duration
}

// backlogWait limits the query: PostgreSQL stats every waiting file, and there may be a million.
const backlogWait = 400 * time.Millisecond

// ErrArchiveFails is wrapped in the error for a backlog that could not be counted, if archive_command fails.
var ErrArchiveFails = errors.New("archive_command fails")

// archiverSQL asks whether archiving is on and failing. It needs no privileges, and its cost does not depend on the
// number of files.
const archiverSQL = `
SELECT pg_catalog.current_setting('archive_mode') <> 'off',
    last_failed_time > COALESCE(last_archived_time, '-infinity'),
       pg_catalog.concat(pg_catalog.current_setting('archive_command'),
         pg_catalog.current_setting('archive_library', true)) = '',
       pg_catalog.current_setting('archive_library', true) <> '', pg_catalog.current_setting('archive_mode') = 'always'
FROM pg_catalog.pg_stat_archiver`

// backlogSQL counts the files that are marked as ready, and finds the complete segments that are not marked as done. A
// new primary's agent leaves some of those without a mark for a while. Of two segments with one number, the earlier
// timeline's is incomplete.
const backlogSQL = `
WITH mark AS (SELECT name, modification FROM pg_catalog.pg_ls_archive_statusdir()),
complete AS (
  SELECT DISTINCT ON (number) name, size, modification
  FROM pg_catalog.pg_ls_waldir(), pg_catalog.substr(name COLLATE "C", 9) AS number
  WHERE name ~ '^[0-9A-F]{24}$'
    AND number COLLATE "C" < pg_catalog.substr(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn()), 9)
  ORDER BY number, name COLLATE "C" DESC)
SELECT * FROM
  (SELECT pg_catalog.count(*), extract(epoch FROM pg_catalog.clock_timestamp() - pg_catalog.min(modification))
   FROM mark WHERE name LIKE '%.ready') AS ready,
  (SELECT pg_catalog.min(name COLLATE "C"), pg_catalog.max(size),
     extract(epoch FROM pg_catalog.clock_timestamp() - pg_catalog.min(modification)), pg_catalog.count(*)
   FROM complete WHERE NOT EXISTS (SELECT FROM mark WHERE mark.name = complete.name || '.done')) AS segments`

// backlog queries a primary's archive backlog. On a timeout the connection may be closed.
func (c *Conn) backlog(ctx context.Context) (Backlog, error) {
	archiver, err := c.Single(ctx, archiverSQL, 5)
	if err != nil || !archiver.Bool(0) {
		return Backlog{Off: err == nil}, err
	}
	ctx, cancel := context.WithTimeout(ctx, backlogWait)
	defer cancel()
	var b Backlog
	r, err := c.Single(ctx, backlogSQL, 6)
	switch {
	case err == nil:
		b, err = readBacklog(r)
	case ctx.Err() != nil:
		err = fmt.Errorf("counting the files that wait takes more than %s, so they may be very many (%w)",
			backlogWait, ctx.Err())
	}
	b.Empty, b.Library, b.Always = archiver.Bool(2), archiver.Bool(3), archiver.Bool(4)
	if b.Fails = archiver.Bool(1) || b.Empty; err != nil && b.Fails {
		err = fmt.Errorf("%w; %w", ErrArchiveFails, err)
	}
	return b, err
}

func readBacklog(r Row) (Backlog, error) {
	files, err := strconv.Atoi(r.Text(0))
	since := duration(r, 1)
	if err != nil || files > 0 && since == nil {
		return Backlog{}, fmt.Errorf("the server has counted %q files that wait for %q seconds, expected two numbers",
			r.Text(0), r.Text(1))
	}
	if files == 0 {
		return Backlog{}, nil
	}
	b := Backlog{Files: files, Since: *since}
	if age := duration(r, 4); age != nil {
		size, _ := strconv.ParseUint(r.Text(3), 10, 64)
		segments, _ := strconv.Atoi(r.Text(5))
		start, err := wal.ParseSegmentFile(r.Text(2), size)
		if err != nil {
			return Backlog{}, err
		}
		b.Files, b.Oldest, b.OldestEnd, b.Age = max(files, segments), r.Text(2), start.LSN+wal.LSN(size), *age
	}
	return b, nil
}
