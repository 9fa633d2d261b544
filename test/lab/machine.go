package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// machine is one node in the hands of the power switch.
type machine struct {
	node   Node
	dir    string // the node's own files on the host
	root   root
	net    network
	cgroup cgroup
	boots  string // what it starts when it starts something, see servicesMain
	volume volume // of Config.WALVolume; empty if it has none
	disks  []disk
	// clientNetwork is that of Config.
	clientNetwork bool
	// filter sets packet filters in the machine.
	filter func(ctx context.Context, script string) error

	// Of hosts that boot systemd, and their BMCs.
	systemd bool
	guest   bool
	subnet  string // the other one, which it has a route to
	// ended is told when a generation has ended, by whom as in Fencing.By, and whether it is to boot again.
	ended func(generation int, by string, again bool)

	mu       sync.Mutex
	power    bool
	starting bool // see PowerState
	cut      string
	unlinked bool // see PowerState
	gen      int  // counts the times that the power was switched
}

// SharedInNode is where each node has the directory that all of them share.
const SharedInNode = "/srv/shared"

// SharedDir is where the host has it.
func (l *Lab) SharedDir() string { return sharedDir(l.dir) }

// sharedDir stands for a file server that all nodes have mounted.
func sharedDir(labDir string) string { return filepath.Join(labDir, "shared") }

func newMachine(labDir string, p plan, n Node) *machine {
	dir := nodeDir(labDir, n.Name)
	m := &machine{
		node: n,
		dir:  dir,
		root: root{
			Tree:     p.Tree,
			Upper:    filepath.Join(dir, "upper"),
			Work:     filepath.Join(dir, "work"),
			At:       filepath.Join(dir, "root"),
			Hostname: n.Name,
			Binds: []Bind{
				{Host: filepath.Join(dir, "data"), Inside: dataInNode, Write: true},
				{Host: filepath.Join(labDir, "bin"), Inside: filepath.Dir(helperPath)},
				{Host: sharedDir(labDir), Inside: SharedInNode, Write: true},
				{Host: powerDir(labDir), Inside: powerDirInNode},
			},
		},
		net:           network{p.Config.Name},
		cgroup:        nodeCgroup(p, n.Name),
		boots:         p.services(n),
		clientNetwork: p.Config.ClientNetwork,
		filter: func(ctx context.Context, script string) error {
			return (&Lab{dir: labDir, plan: p}).nft(ctx, n.Name, script)
		},
	}
	m.root.Binds = append(m.root.Binds, p.otherPostgresBinds(labDir)...)
	if p.systemd() {
		m.asHost(labDir, p)
	}
	if p.hasVolume(n) {
		m.root.Binds = append(m.root.Binds, Bind{Host: string(volumeOf(labDir)), Inside: volumeInNode, Write: true})
		m.volume = volumeOf(labDir)
	}
	m.disks = p.disks(labDir, n)
	for _, d := range m.disks {
		if d.inside == stateInNode {
			m.root.Binds = append(m.root.Binds, Bind{Host: string(d.volume), Inside: d.inside, Write: true})
		}
	}
	return m
}

const powerDirInNode = "/run/pgsqlms-lab"

func nodeDir(labDir, node string) string     { return filepath.Join(labDir, "nodes", node) }
func consoleLog(nodeDir string) string       { return filepath.Join(nodeDir, "console.log") }
func nodeCgroup(p plan, node string) cgroup  { return cgroup(filepath.Join(p.Cgroup, node)) }
func initPidFile(labDir, node string) string { return filepath.Join(nodeDir(labDir, node), "init.pid") }

// on powers the machine: its cable, its init, and then the switch port.
func (m *machine) on(ctx context.Context, services bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.power {
		return nil
	}
	m.gen++
	m.starting = false
	if err := m.start(ctx, services); err != nil {
		return fmt.Errorf("powering %s: %w (and cleaning up: %s)", m.node.Name, err, orOK(m.wipe(ctx)))
	}
	m.power = true
	if err := m.setClientPort(ctx); err != nil || m.cut == "cut" {
		return err
	}
	return m.net.portUp(ctx, m.node.Name)
}

func (m *machine) start(ctx context.Context, services bool) error {
	if m.guest {
		return m.startGuest(ctx)
	}
	if tree, err := os.ReadFile(ownTreeFile(m.dir)); err == nil {
		m.root.Tree = string(tree)
	}
	if err := m.startStorage(ctx); err != nil {
		return err
	}
	if err := m.startNetwork(ctx); err != nil {
		return err
	}
	if err := m.cgroup.create(); err != nil {
		return err
	}
	pid, err := m.startInit(services)
	if err != nil {
		return err
	}
	if err := writeFileAtomic(filepath.Join(m.dir, "init.pid"), []byte(strconv.Itoa(pid))); err != nil {
		return err
	}
	if m.cut == "corosync" { // the switch port is down as yet
		return m.filter(ctx, cutCorosync)
	}
	return nil
}

func (m *machine) startNetwork(ctx context.Context) error {
	if err := m.net.plug(ctx, m.node.Name, m.node.Addr, 10+m.node.ID); err != nil {
		return err
	}
	if m.clientNetwork {
		if err := m.net.plugIntoClientNetwork(ctx, m.node.Name, m.node.Addr, 10+m.node.ID); err != nil {
			return err
		}
	}
	if m.subnet != "" {
		if err := m.net.route(ctx, m.node.Name, m.subnet); err != nil {
			return err
		}
	}
	if m.cut == "silent" {
		return m.net.isolate(ctx, m.node.Name)
	}
	return nil
}

func (m *machine) startStorage(ctx context.Context) error {
	for _, d := range []string{m.root.Upper, m.root.Work, m.root.At} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return err
		}
	}
	for _, d := range m.disks {
		if err := d.powerOn(ctx); err != nil {
			return err
		}
	}
	return os.MkdirAll(filepath.Join(m.dir, "data"), 0o755)
}

// cutStorage kills the processes first, so that none of them sees a disk fail. One that waits for a frozen file system
// ends only once that is thawed.
func (m *machine) cutStorage() error {
	if err := m.cgroup.write("cgroup.kill", "1"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var errs []error
	if m.volume != "" {
		errs = append(errs, m.volume.thaw())
	}
	for _, d := range m.disks {
		errs = append(errs, d.powerOff())
	}
	return errors.Join(errs...)
}

// startInit starts the machine's process 1 in its network namespace, its cgroup
// and fresh other namespaces, and waits until the root is made.
func (m *machine) startInit(services bool) (int, error) {
	boot := initSpec{Root: m.root, Systemd: m.systemd}
	if services {
		boot.Services = m.boots
	}
	spec, err := json.Marshal(boot)
	if err != nil {
		return 0, err
	}
	cg, err := m.cgroup.open()
	if err != nil {
		return 0, err
	}
	defer cg.Close()
	console, err := os.OpenFile(consoleLog(m.dir), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return 0, err
	}
	defer console.Close()
	cmd := helperCommand("/proc/self/exe", cmdInit)
	cmd.Stdin = bytes.NewReader(spec)
	cmd.Stdout, cmd.Stderr = console, console
	cmd.Env = nodeEnv()
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Setsid:      true,
		Cloneflags:  syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC,
		UseCgroupFD: true,
		CgroupFD:    int(cg.Fd()),
	}
	start := func() error { return inNetns(m.net.ns(m.node.Name), cmd.Start) }
	ended, err := startAndAwaitReady(cmd, start, 20*time.Second)
	if err != nil {
		return 0, err
	}
	if m.systemd {
		generation := m.gen
		go func() {
			logf("%s, end of its init: %s", m.node.Name, orOK(<-ended))
			// In a PID namespace reboot(2) ends the init: with SIGHUP for a restart, with SIGINT for a halt.
			m.ended(generation, m.node.Name, cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() == syscall.SIGHUP)
		}()
	}
	return cmd.Process.Pid, nil
}

// startAndAwaitReady starts a helper by start and waits until it says "ok" on
// its file 3, or an error, or dies, or the bound has passed. The channel tells of its end.
func startAndAwaitReady(cmd *exec.Cmd, start func() error, bound time.Duration) (<-chan error, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	cmd.ExtraFiles = []*os.File{w}
	err = start()
	w.Close()
	if err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	if err := r.SetReadDeadline(time.Now().Add(bound)); err != nil {
		return nil, err
	}
	said, err := io.ReadAll(r)
	if err == nil && string(said) == "ok" {
		return ended, nil
	}
	_ = cmd.Process.Kill()
	if err != nil {
		return nil, fmt.Errorf("%s was not ready in %v", cmd.Args[1], bound)
	}
	return nil, fmt.Errorf("%s: %s (%s)", cmd.Args[1], strings.TrimSpace(string(said)), orOK(<-ended))
}

// off is the power loss. It returns when nothing of the machine runs any more.
func (m *machine) off(ctx context.Context, linked bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.starting {
		m.starting = false
		m.gen++ // so that it is not booted
	}
	if !m.power {
		return nil
	}
	m.gen++
	if !linked && m.cut != "cut" {
		// First, so that no FIN or RST tells the others that it died.
		err := m.net.portDown(ctx, m.node.Name)
		if err == nil && m.clientNetwork {
			err = m.net.portDown(ctx, clientPort(m.node.Name))
		}
		if err != nil {
			return err
		}
	}
	if err := m.wipe(ctx); err != nil {
		return fmt.Errorf("switching %s off: %w", m.node.Name, err)
	}
	m.power = false
	return nil
}

// wipe kills what runs and takes the namespace and the cable away, and with
// them the sockets that would speak up when the port is back.
func (m *machine) wipe(ctx context.Context) error {
	if err := m.cutStorage(); err != nil {
		return err
	}
	// Removed, not only emptied: a process that is started right in a cgroup which
	// was once killed is killed as well, by kernels that mistake it for a late fork.
	if err := m.cgroup.remove(ctx); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(m.dir, "init.pid")); err != nil {
		return err
	}
	return m.net.unplug(ctx, m.node.Name)
}

func (m *machine) cable(ctx context.Context, op string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return errors.Join(m.firstCable(ctx, op), m.setClientPort(ctx))
}

func (m *machine) firstCable(ctx context.Context, op string) error {
	if err := m.restoreCable(ctx); err != nil {
		return err
	}
	switch op {
	case "cut":
		m.cut = "cut"
		if m.power {
			return m.net.portDown(ctx, m.node.Name)
		}
	case "silentcut":
		m.cut = "silent"
		if m.power {
			return m.net.isolate(ctx, m.node.Name)
		}
	case "clustercut":
		m.cut = "corosync"
		if m.power {
			return m.filter(ctx, cutCorosync)
		}
	}
	return nil
}

// The packet filter that takes Corosync's packets (corosync.conf(5), mcastport)
// and no others, as if it had a network of its own, and how it is removed.
const (
	cutCorosync = `
add table inet corosync
add chain inet corosync input { type filter hook input priority 0; }
add chain inet corosync output { type filter hook output priority 0; }
add rule inet corosync input iifname "eth0" udp dport 5405 drop
add rule inet corosync output oifname "eth0" udp dport 5405 drop
`
	healCorosync = "delete table inet corosync\n"
)

func (m *machine) restoreCable(ctx context.Context) error {
	was := m.cut
	if was == "corosync" && m.power {
		if err := m.filter(ctx, healCorosync); err != nil {
			// it is frozen: the filter stays, and so does what is known of it
			return err
		}
	}
	m.cut = ""
	switch {
	case !m.power:
		return nil
	case was == "cut":
		return m.net.portUp(ctx, m.node.Name)
	case was == "silent":
		return m.net.join(ctx, m.node.Name)
	}
	return nil
}

func (m *machine) setFrozen(ctx context.Context, frozen bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.power {
		return fmt.Errorf("%s has no power", m.node.Name)
	}
	if frozen {
		return m.cgroup.freeze(ctx)
	}
	return m.cgroup.thaw()
}

// switchOn says whether the machine was off. It is starting from then on, until it is powered or switched off.
func (m *machine) switchOn() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	wasOff := !m.power && !m.starting
	m.starting = !m.power
	return wasOff
}

func (m *machine) generation() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.gen
}

func (m *machine) state() PowerState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return PowerState{
		Powered: m.power, Starting: m.starting, Cut: m.cut, Unlinked: m.unlinked, Frozen: m.power && m.cgroup.frozen(),
	}
}
