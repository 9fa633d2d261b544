package lab

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
)

// With Config.BinDir, a directory that has only a link to those binaries hides the tree's PostgreSQL on each node.

// defaultBinDir is read at start-up, because a connection removes the variables that begin with PG from the
// environment.
var defaultBinDir = os.Getenv("PGSQLMS_BINDIR")

var majorInVersion = regexp.MustCompile(`\(PostgreSQL\) (\d+)`)

// majorOf returns the major version of the PostgreSQL in a directory of this machine.
func majorOf(ctx context.Context, binDir string) (int, error) {
	said, err := exec.CommandContext(ctx, filepath.Join(binDir, "postgres"), "--version").Output()
	if err != nil {
		return 0, fmt.Errorf("the PostgreSQL in %s: %w", binDir, err)
	}
	found := majorInVersion.FindSubmatch(said)
	if found == nil {
		return 0, fmt.Errorf("the PostgreSQL in %s says %q, expected its version", binDir, said)
	}
	return atoi(string(found[1])), nil
}

func otherPostgresDir(labDir string) string { return filepath.Join(labDir, "postgresql") }

// linkOtherPostgres makes what the nodes have as /usr/lib/postgresql.
func (l *Lab) linkOtherPostgres() error {
	if l.plan.Config.BinDir == "" {
		return nil
	}
	dir := filepath.Join(otherPostgresDir(l.dir), strconv.Itoa(l.PGVersion()))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.Symlink(l.plan.Config.BinDir, filepath.Join(dir, "bin"))
}

// otherPostgresBinds also shows the whole installation at its own path, where the binaries look for their libraries.
func (p plan) otherPostgresBinds(labDir string) []Bind {
	if p.Config.BinDir == "" {
		return nil
	}
	return []Bind{
		{Host: filepath.Dir(p.Config.BinDir)}, {Host: otherPostgresDir(labDir), Inside: "/usr/lib/postgresql"},
	}
}

// registerOtherPostgres tells dpkg on a node that those binaries are Debian's package, which init and join hold.
func (l *Lab) registerOtherPostgres(ctx context.Context, node string) error {
	if l.plan.Config.BinDir == "" {
		return nil
	}
	const script = `printf '%s\n' "Package: $1" 'Status: install ok installed' 'Architecture: all' \
			'Version: 0' 'Maintainer: lab' 'Description: lab' '' >>/var/lib/dpkg/status
		touch "/var/lib/dpkg/info/$1.list"`
	_, err := l.Run(ctx, node, "sh", "-ec", script, "sh", "postgresql-"+strconv.Itoa(l.PGVersion()))
	return err
}
