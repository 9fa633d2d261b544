package pg

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/conninfo"
)

// UsableConninfo is ReadConninfo for callers that want to connect. Its errors wrap ErrConninfo.
func (i *Instance) UsableConninfo(ctx context.Context, text string) (Conninfo, error) {
	c, err := i.ReadConninfo(ctx, text)
	if err != nil {
		return Conninfo{}, conninfo.Unusable(err)
	}
	return c, nil
}

// keptFile maps a path in the data directory to the copy that a rejoin has made of that file, if there is one. A rejoin moves
// or removes the data directory.
func (i *Instance) keptFile(path string) string {
	below, inside := strings.CutPrefix(path, strings.TrimSuffix(i.cfg.DataDir, "/")+"/")
	if !inside {
		return path
	}
	work, err := i.UnfinishedRejoin()
	if err != nil || work == "" {
		return path
	}
	kept := filepath.Join(work, RejoinOwnFiles, below)
	if i.asUser(func() error { _, err := os.Stat(kept); return err }) != nil {
		return path
	}
	return kept
}

// Client returns the instance's WAL receiver as a libpq client.
func (i *Instance) Client() conninfo.Client {
	return conninfo.Client{Owner: i.cfg.User, Runner: i.runner(), BinDir: i.cfg.BinDir, DataDir: i.cfg.DataDir, Locate: i.keptFile}
}

// ReadConninfo parses a primary_conninfo as this instance's WAL receiver would; see conninfo.Client.Read.
func (i *Instance) ReadConninfo(ctx context.Context, text string) (Conninfo, error) {
	return i.Client().Read(ctx, text, i.libpqMajor())
}

// libpqMajor returns the lowest version that the server's libpq can have.
func (i *Instance) libpqMajor() int {
	major, _ := i.Version() // during a rejoin there may be no data
	return max(major, oldestMajor)
}

// configs returns the settings for a replication connection to each server that c names. Its errors wrap ErrConninfo.
func (i *Instance) configs(ctx context.Context, c Conninfo) ([]*pgconn.Config, error) {
	configs, err := i.Client().Configs(ctx, c)
	for _, config := range configs {
		config.ValidateConnect = validateSessionAttrs(c.TargetSessionAttrs())
	}
	return configs, err
}
