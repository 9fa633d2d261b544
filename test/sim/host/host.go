// Package host is the simulator's model of the operating system, as the agent sees it through system.Host: the files
// below /run, locks, background processes, the record on the node's disk, and the journal.
package host

import (
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/virtualip"
	"pgsqlms/test/sim/machine"
)

// Config is what the hosts need of the other models.
type Config struct {
	// Run is the program that Host.Start starts. It returns the exit code.
	Run func(p *machine.Process, argument string, environ []string) int
	// CIBSaved returns when Pacemaker last saved the CIB on a node.
	CIBSaved func(*machine.Node) (time.Time, error)
	// IsOn reports whether a server runs on the host of that name.
	IsOn func(server remote.Server, name string) bool
}

// Host is one node's operating system.
type Host struct {
	// RunFull says that the file system of /run has no room left. A boot empties it.
	RunFull bool

	config  Config
	node    *machine.Node
	files   map[string]*file
	record  record
	journal journalFiles
}

// New returns the hosts of a world's nodes, in their order.
func New(w *machine.World, c Config) []*Host {
	var hosts []*Host
	for _, n := range w.Nodes {
		hosts = append(hosts, &Host{
			config: c, node: n, files: map[string]*file{}, record: record{random: w.Rand("record " + n.Name)},
		})
	}
	w.Watch(func(c machine.Change) {
		if c.Kind == machine.PoweredOff {
			hosts[c.Node.Index].losePower()
		}
	})
	return hosts
}

func (h *Host) losePower() {
	h.files, h.RunFull, h.journal.recent = map[string]*file{}, false, nil
	h.record.losePower()
}

// For returns the host as one of its processes sees it.
func (h *Host) For(p *machine.Process) system.Host { return view{h, p} }

// view implements system.Host.
type view struct {
	*Host
	p *machine.Process
}

func (v view) Now() time.Time { return v.node.Now() }

func (v view) CIBSaved() (saved time.Time, err error) {
	err = v.look("CIBSaved", "", func() (err error) {
		saved, err = v.config.CIBSaved(v.node)
		return err
	})
	return saved, err
}

func (v view) IsOn(ctx context.Context, server remote.Server, name string) bool {
	return v.p.Call(ctx, machine.Syscall, "IsOn", name) == nil && v.config.IsOn(server, name)
}

// Connections returns none: the simulated clients have no TCP.
func (view) Connections(netip.Addr) (virtualip.Connections, error) { return nil, nil }

// ResumePool fails: the simulated clients have no pool.
func (view) ResumePool(context.Context, string) error { return errors.ErrUnsupported }

// HasLink is true: the simulated clients' network has no faults.
func (view) HasLink(context.Context, crm.Address) (bool, error) { return true, nil }

func (v view) Start(ctx context.Context, name background.Name, environ []string) error {
	argument := string(name)
	if err := v.p.Call(ctx, machine.Query, "Start", argument); err != nil {
		return err
	}
	v.node.Start(argument, func(p *machine.Process) int { return v.config.Run(p, argument, environ) })
	return nil
}

// EndLockHolder kills at once: the agent's background processes do not handle SIGTERM.
func (v view) EndLockHolder(path, argument string) error {
	return v.change("EndLockHolder", path, func() error {
		if f := v.files[path]; f.locked() && f.holder.Name == argument {
			f.holder.Kill()
		}
		return nil
	})
}

// The program is never upgraded.
func (view) InstalledSince(string) bool { return false }
func (view) IsReplaced() bool           { return false }
func (view) ReleaseMemory()             {}

// postgres is the only account beside root, and owns the data.
var postgres = runner.User{Name: "postgres", UID: 101, GID: 101, Home: "/var/lib/postgresql"}

func (view) LookupUser(_ context.Context, name string) (runner.User, error) {
	if name != postgres.Name {
		return runner.User{}, runner.ErrUnknownUser
	}
	return postgres, nil
}

func (view) LookupUID(_ context.Context, uid uint32) (runner.User, bool) {
	return postgres, uid == postgres.UID
}

func (view) IsRoot() bool { return true }

func (view) OwnerOf(string) system.DataOwner {
	return system.DataOwner{Exists: true, Owner: runner.User{UID: postgres.UID, GID: postgres.GID}}
}

func (view) PrepareLog(string, runner.User) error { return nil }

// look makes a call that takes no time.
func (v view) look(name, path string, effect func() error) (err error) {
	if killed := v.p.Instant(name, path, func() { err = effect() }); killed != nil {
		return killed
	}
	return err
}

// change makes a call before which other processes can come.
func (v view) change(name, path string, effect func() error) error {
	if isStateFile(path) {
		return v.look(name, path, effect)
	}
	if err := v.p.Call(v.p.Context(), machine.Syscall, name, path); err != nil {
		return err
	}
	return effect()
}

func pathError(op, path string, err error) error { return &fs.PathError{Op: op, Path: path, Err: err} }

func (view) BlockCopy(string) string { return "" }

func (view) ChangeLog(string) string { return "" }

func (view) StoreClients(string, map[string]string) error { return nil }

func (view) LiftGate(int) {}

func (view) Networks() (names.Networks, error) { return nil, nil }

func (view) AddressBook(string) system.AddressBook { return emptyBook{} }

// emptyBook is the address book of a host without a name service.
type emptyBook struct{}

func (emptyBook) Compare(context.Context, []string) names.Finding { return names.Finding{} }
func (emptyBook) Update(context.Context, []string) error          { return nil }
