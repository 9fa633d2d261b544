package system

import (
	"context"
	"net/netip"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pgbouncer"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/gate"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/virtualip"
)

// Local returns this machine. environ is the process's environment, in which Pacemaker names its directories.
func Local(environ []string) System {
	self, _ := background.Self() // without a path, each background process fails to start
	return System{
		Host:    LocalHost(self.Path, environ),
		Cluster: crm.New(runner.Variable(environ, "HA_SBIN_DIR"), environ),
		Open:    OpenLocal,
	}
}

// LocalHost returns this machine's operating system. program is the path by which this program is started again.
func LocalHost(program string, environ []string) Host {
	return localHost{program: background.Program{Path: program}, environ: environ}
}

type localHost struct {
	localFiles
	program background.Program
	environ []string
}

func (localHost) Now() time.Time { return time.Now() }

func (h localHost) RecordFile(resource string) RecordFile {
	return localRecordFile{recordfile.Of(h.environ, resource), h.program, resource}
}

func (h localHost) AddressBook(resource string) AddressBook {
	return recordfile.AddressBook(h.environ, resource)
}

func (h localHost) BlockCopy(resource string) string {
	return recordfile.BlockCopy(h.environ, resource)
}

func (h localHost) ChangeLog(resource string) string {
	return recordfile.Changes(h.environ, resource)
}

func (localHost) CIBSaved() (time.Time, error) {
	info, err := os.Stat(crm.CIBFile)
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

func (localHost) IsOn(ctx context.Context, server remote.Server, name string) bool {
	return server.IsOn(ctx, name)
}

func (localHost) Connections(ip netip.Addr) (virtualip.Connections, error) {
	return virtualip.Established(ip)
}

func (h localHost) StoreClients(address string, values map[string]string) error {
	return virtualip.StoreClients(recordfile.Clients(h.environ, address), values)
}

func (localHost) LiftGate(port int) { gate.Gate{Port: port}.Lift() }

func (h localHost) ResumePool(ctx context.Context, conninfo string) error {
	p, err := pgbouncer.New(conninfo, h.environ)
	if err != nil {
		return err
	}
	return p.Resume(ctx)
}

func (localHost) Networks() (names.Networks, error) { return names.OwnNetworks() }

func (localHost) HasLink(ctx context.Context, address crm.Address) (bool, error) {
	return virtualip.HasLink(ctx, address.IP, address.Interface)
}

func (localHost) Note(recent string, e journal.Entry) error { return journal.Note(recent, e) }
func (localHost) ToStore(recent string) bool                { return journal.ToStore(recent) }
func (localHost) Store(recent, stored string) error         { return journal.Store(recent, stored) }

func (h localHost) Start(ctx context.Context, name background.Name, environ []string) error {
	return h.program.Start(ctx, name, runner.Cmd{Env: environ})
}

func (localHost) EndLockHolder(path, argument string) error {
	holder, err := runner.LockHolder(path)
	if err != nil || holder == 0 {
		return err
	}
	line, _ := os.ReadFile("/proc/" + strconv.Itoa(holder) + "/cmdline")
	if slices.Contains(strings.Split(string(line), "\x00"), argument) {
		_ = syscall.Kill(holder, syscall.SIGTERM)
	}
	return nil
}

func (h localHost) InstalledSince(path string) bool {
	var program, file unix.Stat_t
	if unix.Stat(h.program.Path, &program) != nil || unix.Lstat(path, &file) != nil {
		return false
	}
	return file.Ctim.Nano() < program.Ctim.Nano() && program.Ctim.Nano() < time.Now().UnixNano()
}

func (h localHost) IsReplaced() bool {
	running, err := os.Stat("/proc/self/exe")
	if err != nil || h.program.Path == "" {
		return false
	}
	installed, err := os.Stat(h.program.Path)
	return err != nil || !os.SameFile(running, installed)
}

func (localHost) ReleaseMemory() { debug.FreeOSMemory() }
