//go:build realpg

// Package pgtest prepares the machine for tests with a real PostgreSQL. It does not import pg, so that pg's own tests
// can use it.
package pgtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgsqlms/internal/sys/runner"
)

// Machine is the PostgreSQL installation that the tests use.
type Machine struct {
	Bin      string
	Major    int
	User     runner.User
	Template string // a data directory fresh from initdb
}

// Run prepares the machine, runs the tests and returns their exit code.
func (m *Machine) Run(tests *testing.M) int {
	dir, err := os.MkdirTemp("", "pgsqlms-pg-")
	if err == nil {
		defer os.RemoveAll(dir)
		err = m.prepare(dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "the tests with a real PostgreSQL cannot run:", err)
		return 1
	}
	return tests.Run()
}

func (m *Machine) prepare(dir string) (err error) {
	if os.Geteuid() != 0 {
		return errors.New("expected to run as root")
	}
	if m.Bin, err = findBin(); err != nil {
		return err
	}
	if m.User, err = runner.LookupUser(context.Background(), "postgres"); err != nil {
		return err
	}
	//nolint:gosec // a directory
	if err = errors.Join(os.Chmod(dir, 0o755), os.Chown(dir, int(m.User.UID), int(m.User.GID))); err != nil {
		return err
	}
	m.Template = filepath.Join(dir, "template")
	m.User.Home = dir // none of the machine's own password files
	if err = m.Tool("initdb", "-D", m.Template, "-A", "peer", "--no-sync", "--no-locale", "-E", "UTF8"); err != nil {
		return err
	}
	version, err := os.ReadFile(filepath.Join(m.Template, "PG_VERSION"))
	if m.Major, _ = strconv.Atoi(strings.TrimSpace(string(version))); err != nil || m.Major < 18 {
		return err
	}
	return m.Tool("pg_checksums", "--disable", "--no-sync", "-D", m.Template) // on by default since 18
}

// findBin returns PGSQLMS_BINDIR, or the highest version below /usr/lib/postgresql.
func findBin() (string, error) {
	if dir := os.Getenv("PGSQLMS_BINDIR"); dir != "" {
		return dir, nil
	}
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	if err != nil || len(found) == 0 {
		return "", errors.New("no PostgreSQL below /usr/lib/postgresql, and PGSQLMS_BINDIR is not set")
	}
	version := func(n int) int {
		v, _ := strconv.Atoi(filepath.Base(filepath.Dir(found[n])))
		return v
	}
	sort.Slice(found, func(a, b int) bool { return version(a) > version(b) })
	return found[0], nil
}

// Tool runs one of PostgreSQL's programs as the system user.
func (m *Machine) Tool(name string, args ...string) error {
	out, err := runner.Run(context.Background(), runner.Cmd{
		Path: filepath.Join(m.Bin, name), Args: args, User: &m.User,
	})
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("%s exited with %d: %s", name, out.Code, out.Stderr)
	}
	return err
}

// Basics returns the settings that every test server has.
func Basics(socketDir string) []string {
	return []string{
		"listen_addresses = ''",
		"unix_socket_directories = '" + socketDir + "'",
		"fsync = off",
		"shared_buffers = 4MB",
		"hot_standby = on",
		"wal_level = replica",
		"wal_retrieve_retry_interval = 100ms",
	}
}

// WaitFor waits until the condition holds, and fails the test after Patience.
func WaitFor(t *testing.T, what string, condition func() bool) {
	t.Helper()
	end := time.Now().Add(Patience)
	for !condition() {
		if time.Now().After(end) {
			t.Fatalf("waited %s for nothing: %s", Patience, what)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// Patience limits every wait in a test.
const Patience = 60 * time.Second

// Configure appends lines to a configuration file, with wal_keep_size translated for PostgreSQL 12.
func (m *Machine) Configure(path string, lines ...string) error {
	for i, line := range lines {
		if size, ok := strings.CutPrefix(line, "wal_keep_size = "); ok && m.Major < 13 {
			lines[i] = "wal_keep_segments = " + map[string]string{"0": "0", "1GB": "64"}[size]
		}
	}
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = fmt.Fprintln(f, strings.Join(lines, "\n"))
	return err
}
