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

	"pgsqlms/internal/command"
)

// NextStart is what the next start of a server brings, as far as it differs from the one that runs, and other nodes cannot
// ask for it: over SQL they learn which settings wait for a restart, and not their new values.
type NextStart struct {
	Version string         // of the installed program, in the words of Report; empty if that program runs
	Sizes   map[string]int // the new values of those of Report's Sizes that were changed
}

// nextVersion is the field of the version in NextStart's text.
const nextVersion = "version"

// String is "version=15.7 (Debian 15.7-0+deb12u1);max_connections=200"; empty if nothing differs.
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
	for _, field := range strings.Split(text, ";") {
		if version, found := strings.CutPrefix(field, nextVersion+"="); found {
			n.Version = version
			continue
		}
		rest = append(rest, field)
	}
	n.Sizes = sizes(strings.Join(rest, ","))
	return n
}

const changedSizesSQL = `SELECT pg_catalog.string_agg(name, ',' ORDER BY name) FROM pg_catalog.pg_settings WHERE pending_restart AND name IN (` + sizeNames + `)`

// NextSizes asks the running server which of its Sizes wait for a restart, and its program for their new values.
func (i *Instance) NextSizes(ctx context.Context) (map[string]int, error) {
	c, err := i.Connect(ctx)
	if err != nil {
		return nil, err
	}
	r, err := c.single(ctx, changedSizesSQL, 1)
	c.Close()
	names := list(r.text(0))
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
	return sizes(strings.Join(text, ",")), nil
}

// Replaced names the file of the program that is installed, if it is another one than the postmaster runs, as after an upgrade of
// the package. Another upgrade gives another name.
func (i *Instance) Replaced() (file string, err error) {
	lock, err := i.ReadPidFile()
	if err != nil {
		return "", err
	}
	runs, err := os.Stat(filepath.Join("/proc", fmt.Sprint(lock.PID), "exe")) // also of a file that was removed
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

// InstalledVersion is that of the installed program, in the words of Report.
func (i *Instance) InstalledVersion(ctx context.Context) (string, error) {
	out, err := command.Run(ctx, command.Cmd{Path: i.cfg.Program("postgres"), Args: []string{"--version"}, User: &i.cfg.User})
	if err != nil {
		return "", err
	}
	if _, err := parseVersionOutput(out.Stdout); err != nil {
		return "", fmt.Errorf("%s --version: %w", i.cfg.Program("postgres"), err)
	}
	_, version, _ := strings.Cut(command.FirstLine(out.Stdout), ") ")
	return version, nil
}
