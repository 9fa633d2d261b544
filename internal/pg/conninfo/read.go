package conninfo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/pattern"
)

// Read parses a primary_conninfo as the WAL receiver of a server of that major version would. With an error, the result
// holds what could be parsed and must not be used to connect. See IsConninfoRefused.
//
// libpq is at least as new as the server. Debian has one libpq for all versions, which may be newer and accept more. So
// Read looks up the actual version if a libpq of the server's version would reject the string.
//
// The result leads to the primary, also while the WAL receiver is led to a standby; see Route.
func (cl Client) Read(ctx context.Context, text string, major int) (Conninfo, error) {
	text = ofPrimary(text)
	client := cl.libpqClient(ctx)
	client.Version = major
	values, err := client.Read(text)
	if IsConninfoRefused(err) {
		linked, askErr := cl.libpqVersion(ctx)
		if askErr != nil {
			return Conninfo{values: values}, fmt.Errorf("%s, unless libpq is newer: %w", err.Error(), askErr)
		}
		if linked > client.Version {
			client.Version = linked
			values, err = client.Read(text)
		}
	}
	return Conninfo{values: values, major: major}, err
}

// libpqClient returns the WAL receiver's libpq environment. It runs in the data directory and without libpq's
// variables; see pg.Config.ServerEnvironment.
func (cl Client) libpqClient(ctx context.Context) libpq.Client {
	return libpq.Client{
		User: cl.Runner.Name, Home: cl.Runner.Home, Dir: cl.DataDir,
		SystemDirs: func() []string { return cl.SystemDirs(ctx) },
		As: func(do func() error) error {
			_, err := runner.Within(ctx, 0, func() (struct{}, error) { return struct{}{}, cl.asRunner(do) })
			if errors.Is(err, runner.ErrGivenUp) {
				return ctx.Err()
			}
			return err
		},
	}
}

// SystemDirs returns the directories in which the server looks for the system-wide service file. Not every installation
// has pg_config.
func (cl Client) SystemDirs(ctx context.Context) []string {
	out, err := runner.Run(ctx, runner.Cmd{
		Path: filepath.Join(cl.BinDir, "pg_config"), Args: []string{"--sysconfdir"}, User: &cl.Owner,
	})
	if dir := runner.FirstLine(out.Stdout); err == nil && out.Code == 0 && filepath.IsAbs(dir) {
		return []string{dir}
	}
	return libpq.UsualSystemDirs()
}

var (
	// linkedLibpq matches libpq's line in the listing of ld.so(8).
	linkedLibpq = pattern.New(`(?m)^\s*libpq\.so\S* => (/.*) \(0x`)

	// libpqFile matches the version in the resolved file name, such as libpq.so.5.15 or Red Hat's
	// libpq.so.private15-5.15.
	libpqFile = pattern.New(`5\.([0-9]{2,4})$`)
)

// libpqVersion returns the major version of the libpq that PostgreSQL's programs load; 0 if they have it built in.
func (cl Client) libpqVersion(ctx context.Context) (int, error) {
	out, err := runner.Run(ctx, runner.Cmd{
		Path: filepath.Join(cl.BinDir, "pg_basebackup"), Args: []string{"--version"}, User: &cl.Owner,
		Env: []string{"LD_TRACE_LOADED_OBJECTS=1"},
	})
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) ||
		errors.Is(err, runner.ErrNotRun) {
		return 0, err
	}
	if line := linkedLibpq.FindStringSubmatch(out.Stdout); line != nil {
		if name := libpqFile.FindStringSubmatch(safefile.Resolve(line[1])); name != nil {
			return strconv.Atoi(name[1])
		}
	}
	return 0, nil
}

// ReadLeniently is like Read, but tolerates mistakes that libpq rejects as long as it is clear which server is meant.
// Such a mistake does not make a primary there any less alive, and the WAL receiver may still use the previous setting
// or get a corrected one.
func (cl Client) ReadLeniently(ctx context.Context, text string, major int) (Conninfo, error) {
	read, err := cl.Read(ctx, text, major)
	if err == nil {
		return read, nil
	}
	values, misspelt := read.values.WithoutMistakes()
	mended, still := cl.Read(ctx, libpq.Format(values), major)
	if still != nil || mended.Host() == "" {
		return Conninfo{}, conninfoError{err}
	}
	if misspelt && mended.values["require_auth"] == "" { // as in At: the keyword may have been sslmode
		mended.values["require_auth"] = "!password"
	}
	return mended, nil
}
