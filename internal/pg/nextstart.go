package pg

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"pgsqlms/internal/pg/query"
)

// NextStart is what will change at a server's next start and cannot be queried by other nodes: SQL shows which settings
// wait for a restart, but not their new values.
type NextStart struct {
	Version string         // of the installed executable, formatted as in Report; empty if that is the one running
	Sizes   map[string]int // the new values of the changed settings among Report's Sizes
}

// nextVersion is the field of the version in NextStart's text.
const nextVersion = "version"

// String returns text such as "version=15.7 (Debian 15.7-0+deb12u1);max_connections=200"; empty if nothing differs.
func (n NextStart) String() string {
	var fields []string
	if n.Version != "" {
		fields = append(fields, nextVersion+"="+strings.ReplaceAll(n.Version, ";", ","))
	}
	for _, name := range slices.Sorted(maps.Keys(n.Sizes)) {
		fields = append(fields, fmt.Sprintf("%s=%d", name, n.Sizes[name]))
	}
	return strings.Join(fields, ";")
}

// ParseNextStart parses what String writes.
func ParseNextStart(text string) (n NextStart) {
	var rest []string
	for field := range strings.SplitSeq(text, ";") {
		if version, found := strings.CutPrefix(field, nextVersion+"="); found {
			n.Version = version
			continue
		}
		rest = append(rest, field)
	}
	n.Sizes = query.ParseSizes(strings.Join(rest, ","))
	return n
}

const changedSizesSQL = `SELECT pg_catalog.string_agg(name, ',' ORDER BY name) FROM pg_catalog.pg_settings WHERE ` +
	`pending_restart AND name IN (` + query.SizeNames + `)`

// NextSizes returns the new values of those Sizes that wait for a restart. It gets the names from the running server
// and the values from postgres -C.
func (i *Instance) NextSizes(ctx context.Context) (map[string]int, error) {
	c, err := i.Connect(ctx)
	if err != nil {
		return nil, err
	}
	r, err := c.Single(ctx, changedSizesSQL, 1)
	c.Close()
	names := query.SplitList(r.Text(0))
	if err != nil || len(names) == 0 {
		return nil, err
	}
	values, err := i.Settings(ctx, names...)
	if err != nil {
		return nil, err
	}
	var text []string
	for name, value := range values {
		text = append(text, name+"="+value)
	}
	return query.ParseSizes(strings.Join(text, ",")), nil
}

// Replaced returns an identifier of the installed executable if the postmaster runs a different one, as after a package
// upgrade. Each upgrade gives a new identifier.
func (i *Instance) Replaced() (file string, err error) {
	lock, err := i.ReadPidFile()
	if err != nil {
		return "", err
	}
	runs, err := os.Stat(filepath.Join("/proc", fmt.Sprint(lock.PID), "exe")) // works for a removed file, too
	if err != nil {
		return "", err
	}
	installed, err := os.Stat(i.cfg.Program("postgres"))
	if err != nil || os.SameFile(runs, installed) {
		return "", err
	}
	stat, _ := installed.Sys().(*syscall.Stat_t)
	return fmt.Sprintf("%d/%d/%d", stat.Dev, stat.Ino, stat.Ctim.Nano()), nil
}
