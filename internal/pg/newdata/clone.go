package newdata

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/remote"
)

// Clone is how pg_basebackup copies the primary, for join, rejoin and the automatic repair alike. They differ only in
// the directory that they give it. The copy includes the WAL that is written meanwhile.
type Clone struct {
	From    pg.Conninfo
	Fast    bool          // request an immediate checkpoint instead of a spread one
	MaxRate uint64        // in bytes per second; 0 for no limit
	Stall   time.Duration // pg_basebackup is killed after reporting no progress for this long
	Told    Progress      // may be nil
}

// Options returns the options of pg_basebackup that depend on neither end of the copy.
func (c Clone) Options() []string {
	options := []string{"--wal-method=stream", "--progress", "--checkpoint=spread"}
	if c.Fast {
		options[2] = "--checkpoint=fast"
	}
	if c.MaxRate > 0 {
		options = append(options, "--max-rate="+strconv.FormatUint(c.MaxRate>>10, 10)+"k")
	}
	return options
}

// Trial returns the trial that reads all that the clone would, and no faster.
func (c Clone) Trial() remote.BackupTrial {
	return remote.BackupTrial{Whole: true, MaxRate: c.MaxRate, Stall: c.Stall}
}

// rejoinLabelFlag tells the agent that the copy has every commit that the old data had acknowledged.
//
// The node was stopped while the primary was copied, so its vote counts as it does after pg_rewind. Otherwise a primary
// that is lost before the node's first start would leave it without a vote.
const rejoinLabelFlag = "--label=" + datadir.RejoinLabel

// Clone creates the new data beside the old.
func (r *Rejoin) Clone(ctx context.Context, c Clone) error {
	return r.data.clone(ctx, c, filepath.Join(r.work, newData), r.unmarkComplete, rejoinLabelFlag)
}

// Clone fills the data directory itself, which must be empty.
func (d *DataDir) Clone(ctx context.Context, c Clone) error {
	return d.clone(ctx, c, d.cfg.DataDir, func() error { return nil }, "--label="+datadir.OwnLabel)
}

// clone runs pg_basebackup into dir. It calls before as the system user, once nothing else can keep the program from
// starting.
func (d *DataDir) clone(ctx context.Context, c Clone, dir string, before func() error, more ...string) error {
	major, err := d.db.ProgramVersion(ctx)
	if err != nil {
		return err
	}
	dsn, env, err := d.db.Libpq().ForProgram(ctx, c.From, "", major)
	if err != nil {
		return err
	}
	if err := d.asUser(before); err != nil {
		return err
	}
	args := slices.Concat([]string{"--pgdata=" + dir, "--dbname=" + dsn, "--no-password", noSync}, c.Options(), more)
	return d.fill(ctx, dir, c.Stall, func() error {
		_, err := d.runTool(ctx, "pg_basebackup", args, env, c.Stall, c.Told)
		return err
	})
}
