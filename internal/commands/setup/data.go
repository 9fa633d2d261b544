package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// Contents is what a data directory holds.
type Contents int

const (
	NoData         Contents = iota // the directory is empty or missing
	UnfinishedData                 // what an interrupted init or join was creating or removing
	ForeignData                    // files, but no instance whose pg_control can be read
	UnusedData                     // an instance without a user's database, table or large object
	UndecidedData                  // the same, but it has WAL to replay, which may create some
	UsedData                       // an instance with user data
)

// Data is the state of the data directory.
type Data struct {
	Contents   Contents
	Why        string // for foreign contents
	postmaster int    // zero if none runs
	Control    datadir.ControlData
	Standby    bool // it has standby.signal
}

// IsVacant reports whether the directory holds at most what an interrupted run has left.
func (d Data) IsVacant() bool { return d.Contents == NoData || d.Contents == UnfinishedData }

const DataCheck = "data"

// LookAtData finds out what the data directory holds.
func (p *Planner) LookAtData(ctx context.Context) (err error) {
	p.Data, err = p.readData(ctx)
	if err != nil {
		p.Checks.Fail(DataCheck, "", console.FirstLine(err), "a directory that "+p.Layout.User.Name+" can read",
			p.unreadableToDo(ctx))
	}
	return nil
}

func (p *Planner) readData(ctx context.Context) (d Data, err error) {
	names, err := p.list(p.Layout.DataDir)
	if err != nil || len(names) == 0 {
		return d, err
	}
	processes, err := p.DB.Processes()
	if err != nil {
		return d, err
	}
	d.postmaster = processes.Postmaster
	if err = p.DB.CheckVersion(ctx); err == nil {
		d.Control, err = p.DB.Control(ctx)
	}
	if !processes.Running() && p.isUnfinished(names, d.Control) {
		return Data{Contents: UnfinishedData}, nil
	}
	if err != nil {
		d.Contents, d.Why = ForeignData, console.FirstLine(err)
		return d, nil
	}
	d.Contents, d.Standby = UsedData, slices.Contains(names, datadir.StandbySignalFile)
	if found, err := p.hasUserFiles(); err != nil || found || slices.ContainsFunc(names, isUsersEntry) {
		return d, err
	}
	// WAL that is not replayed yet may create any number of tables.
	replayed := d.Control.State == datadir.StateShutDown ||
		d.Control.State == datadir.StateInProduction && d.postmaster != 0
	if d.Contents = UndecidedData; replayed && !d.Standby {
		d.Contents = UnusedData
	}
	return d, nil
}

const (
	firstUserOID     = 16384  // FirstNormalObjectId in transam.h; initdb's objects have lower numbers
	largeObjectsFile = "2613" // of pg_largeobject, unless VACUUM FULL has given it a number of the users' range
)

// isUsersEntry reports whether an entry of the data directory is not PostgreSQL's, as a dump or a key is.
func isUsersEntry(name string) bool {
	own := []string{"PG_VERSION", "base", "global", "log", "current_logfiles", local.ConfigName, AutoConfigName,
		startedMark, "postmaster.pid", datadir.StandbySignalFile}
	return !slices.Contains(own, name) &&
		(!strings.HasPrefix(name, "pg_") || strings.Contains(strings.TrimSuffix(name, ".conf"), "."))
}

// hasUserFiles reports whether the instance has a database, tablespace, table, sequence or large object that initdb has
// not made. Each of them has a file from its creation on, so this holds for a running instance too.
//
// The next OID in pg_control cannot tell: autovacuum's first ANALYZE advances it in an empty instance.
func (p *Planner) hasUserFiles() (bool, error) {
	isUsers := func(name string) bool {
		number, _, _ := strings.Cut(strings.ReplaceAll(name, "_", "."), ".") // as in 16384_fsm and 16384.1
		oid, _ := strconv.Atoi(number)
		return oid >= firstUserOID
	}
	base := filepath.Join(p.Layout.DataDir, "base")
	databases, err := p.list(base)
	tablespaces, spacesErr := p.list(filepath.Join(p.Layout.DataDir, "pg_tblspc"))
	if err = errors.Join(err, spacesErr); err != nil || len(tablespaces) > 0 ||
		slices.ContainsFunc(databases, isUsers) {
		return true, err
	}
	for _, database := range databases {
		files, err := p.list(filepath.Join(base, database))
		if err != nil || slices.ContainsFunc(files, isUsers) ||
			p.size(filepath.Join(base, database, largeObjectsFile)) > 0 {
			return true, err
		}
	}
	return false, nil
}

// size returns the size of a file; zero if there is none.
func (p *Planner) size(path string) (bytes int64) {
	_ = p.AsUser(func() error {
		info, err := os.Stat(path)
		if err == nil {
			bytes = info.Size()
		}
		return err
	})
	return bytes
}

// list returns the names in a directory; none if it is missing.
func (p *Planner) list(dir string) (names []string, err error) {
	err = p.AsUser(func() error {
		names, err = safefile.ListNames(dir)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return names, err
}

// nearest returns a directory, or its nearest parent that exists.
func nearest(dir string) string {
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return dir
}

// checkWritable checks that the system user can write to each directory, or create it, and that its volume is mounted.
func (p *Planner) checkWritable(ctx context.Context, dirs ...string) error {
	user := p.Layout.User.Name
	for _, dir := range dirs {
		if err := p.mayWrite(dir); err != nil {
			p.Checks.Fail(DataCheck, "", fmt.Sprintf("%s cannot write to %s: %v", user, dir, err),
				"a directory of "+user, p.unwritableToDo(dir))
		}
	}
	if !p.HasSystemd() {
		return nil
	}
	mounts, err := p.Systemctl().MountsOf(ctx, dirs)
	for _, m := range mounts {
		if !m.Mounted {
			p.Checks.Fail(DataCheck, "", m.Point+" is not mounted", "the instance's volumes to be mounted",
				"mount "+shell.Word(m.Point))
		}
	}
	return err
}

// mayWrite returns an error unless the system user can write to a directory, or create it.
func (p *Planner) mayWrite(dir string) error {
	return p.AsUser(func() error {
		return syscall.Faccessat(unix.AT_FDCWD, nearest(dir), unix.W_OK|unix.X_OK, unix.AT_EACCESS)
	})
}

// unwritableToDo returns the remedy for a directory that the system user cannot write to. It has a command only for a
// missing data directory. Any other is named by the instance, and even a missing one can be a way to root, as
// /etc/systemd/system/UNIT.d is.
func (p *Planner) unwritableToDo(dir string) string {
	user, isNew := p.Layout.User.Name, false
	_ = p.AsUser(func() error {
		_, err := os.Lstat(dir)
		isNew = errors.Is(err, fs.ErrNotExist) && safefile.Resolve(dir) == dir
		return nil
	})
	if isNew && dir == p.Layout.DataDir {
		return shell.Line("install", "-d", "-o", user, "-g", user, dir)
	}
	return "if that directory is meant for PostgreSQL alone, provide it with the owner " + user +
		"; otherwise keep its owner, and have PostgreSQL use another one"
}

// freeSpace returns the bytes that are free for a directory.
func (p *Planner) freeSpace(dir string) (free uint64, err error) {
	err = p.AsUser(func() error { free, err = volumes.FreeSpace(nearest(dir)); return err })
	return free, err
}

// CheckPort checks that no other server has the port of an instance that does not run.
func (p *Planner) CheckPort(ctx context.Context) error {
	if p.Data.postmaster != 0 {
		return nil
	}
	port := p.Layout.PortText()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", ":"+port)
	if errors.Is(err, syscall.EADDRINUSE) {
		p.Checks.Fail("port", "", "another process listens at port "+port, "a free port",
			"find it with ss -ltnp, then stop and disable it")
		return nil
	}
	if err != nil {
		return err
	}
	return listener.Close()
}
