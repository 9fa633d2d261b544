package remote

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
)

// UsableConninfo is ReadConninfo for callers that want to connect. Its errors wrap ErrConninfo.
func (cl *Client) UsableConninfo(ctx context.Context, text string) (conninfo.Conninfo, error) {
	c, err := cl.ReadConninfo(ctx, text)
	if err != nil {
		return conninfo.Conninfo{}, conninfo.Unusable(err)
	}
	return c, nil
}

// keptFile maps a path in the data directory to the copy that a rejoin has made of that file, if there is one. A rejoin
// moves or removes the data directory.
func (cl *Client) keptFile(path string) string {
	below, inside := strings.CutPrefix(path, strings.TrimSuffix(cl.dir.Config().DataDir, "/")+"/")
	if !inside {
		return path
	}
	work, err := cl.dir.UnfinishedRejoin()
	if err != nil || work == "" {
		return path
	}
	kept := filepath.Join(work, datadir.RejoinOwnFiles, below)
	if cl.dir.AsUser(func() error { _, err := os.Stat(kept); return err }) != nil {
		return path
	}
	return kept
}

// Libpq returns the instance's WAL receiver as a libpq client.
func (cl *Client) Libpq() conninfo.Client {
	c := cl.dir.Config()
	return conninfo.Client{Owner: c.User, Runner: c.Runner(), BinDir: c.BinDir, DataDir: c.DataDir, Locate: cl.keptFile}
}

// ReadConninfo parses a primary_conninfo as this instance's WAL receiver would; see conninfo.Client.Read.
func (cl *Client) ReadConninfo(ctx context.Context, text string) (conninfo.Conninfo, error) {
	return cl.Libpq().Read(ctx, text, cl.libpqMajor())
}

// libpqMajor returns the lowest version that the server's libpq can have.
func (cl *Client) libpqMajor() int {
	major, _ := cl.dir.Version() // during a rejoin there may be no data
	return max(major, datadir.OldestMajor)
}

// Configs returns the settings for a replication connection to each server that c names. Its errors wrap ErrConninfo.
func (cl *Client) Configs(ctx context.Context, c conninfo.Conninfo) ([]*pgconn.Config, error) {
	configs, err := cl.Libpq().Configs(ctx, c)
	for _, config := range configs {
		config.ValidateConnect = validateSessionAttrs(c.TargetSessionAttrs())
	}
	return configs, err
}
