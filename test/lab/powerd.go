package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// powerd is the power switch: the one process that starts and kills nodes and
// plugs their cables. It is outside of the nodes and reached by a unix socket
// that each of them sees.
type powerd struct {
	dir   string // the lab's
	plan  plan
	net   network
	nodes map[string]*machine

	mu        sync.Mutex // of what follows
	fencing   FencingMode
	autostart bool
}

// requestBound keeps a request from holding a machine for ever.
const requestBound = 60 * time.Second

func powerdMain(dir string) error {
	signal.Ignore(unix.SIGHUP, unix.SIGINT, unix.SIGPIPE)
	p, err := readPlan(dir)
	if err != nil {
		return err
	}
	d := &powerd{dir: dir, plan: p, net: network{p.Config.Name}, nodes: map[string]*machine{}}
	d.fencing.Reboot = p.Config.FenceReboot
	for _, n := range p.machines() {
		d.nodes[n.Name] = newMachine(dir, p, n)
	}
	if err := d.wireHosts(); err != nil {
		return err
	}
	if err := os.MkdirAll(powerDir(dir), 0o755); err != nil {
		return err
	}
	l, err := net.Listen("unix", powerSocket(dir))
	if err != nil {
		return err
	}
	ready := os.NewFile(3, "ready")
	fmt.Fprint(ready, "ok")
	ready.Close()
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		go d.serve(conn)
	}
}

func powerDir(labDir string) string    { return filepath.Join(labDir, "power") }
func powerSocket(labDir string) string { return filepath.Join(powerDir(labDir), "switch") }

func (d *powerd) serve(conn net.Conn) {
	defer conn.Close()
	var req powerRequest
	if err := json.NewDecoder(conn).Decode(&req); err != nil {
		logf("bad request: %v", err)
		return
	}
	asked := time.Now()
	var rep powerReply
	early, err := d.handle(conn, req)
	if err != nil {
		rep.Error = err.Error()
	}
	if req.By != "" && (req.Op == "off" || req.Op == "reboot") {
		d.record(Fencing{
			Asked: asked, Answered: time.Now(), Victim: req.Node, By: req.By, Action: req.Op, Error: rep.Error,
			Early: early, Abandoned: errors.Is(err, errAskerGone),
		})
	}
	if req.Op != "status" {
		logf("%s %s by %q after %v: %s", req.Op, req.Node, req.By, time.Since(asked).Round(time.Millisecond), orOK(err))
	}
	rep.Nodes = d.state()
	if err := json.NewEncoder(conn).Encode(rep); err != nil {
		logf("answering %s %s: %v", req.Op, req.Node, err) // the one who asked is gone, perhaps dead
	}
}

// handle does what is asked for. early says that it answers a fencing before it
// is done.
func (d *powerd) handle(conn net.Conn, req powerRequest) (early bool, err error) {
	switch req.Op {
	case "status":
		return false, nil
	case "fencing":
		d.setFencing(req.Fencing)
		return false, nil
	case "autostart":
		d.setAutostart(req.Services)
		return false, nil
	}
	m, ok := d.nodes[req.Node]
	if !ok {
		return false, fmt.Errorf("no node %q in this lab; it has %d nodes, n1 and so on", req.Node, len(d.nodes))
	}
	if req.By != "" {
		after, err := d.fencingMode(conn)
		if err != nil {
			return false, err
		}
		if after != 0 && (req.Op == "off" || req.Op == "reboot") {
			d.later(m, after, "a fencing that was answered before", func(ctx context.Context) error {
				return d.switchNode(ctx, m, req)
			})
			return true, nil
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestBound)
	defer cancel()
	return false, d.switchNode(ctx, m, req)
}

// switchNode does what is asked for to one machine.
func (d *powerd) switchNode(ctx context.Context, m *machine, req powerRequest) error {
	switch req.Op {
	case "on":
		if d.plan.systemd() && req.By != "" {
			d.onLater(m)
			return nil
		}
		return m.on(ctx, d.starts() && !req.Bare)
	case "pull", "plug":
		return d.cord(ctx, m, req.Op == "plug")
	case "off":
		return m.off(ctx, req.Linked)
	case "reboot":
		if err := m.off(ctx, req.Linked); err != nil {
			return err
		}
		d.onLater(m)
		return nil
	case "cut", "silentcut", "clustercut", "heal":
		return m.cable(ctx, req.Op)
	case "unlink", "relink":
		return m.setUnlinked(ctx, req.Op == "unlink")
	case "freeze", "thaw":
		return m.setFrozen(ctx, req.Op == "freeze")
	}
	return fmt.Errorf("power switch: unknown request %q", req.Op)
}

// onLater powers the machine after the time that a reboot is set to take.
func (d *powerd) onLater(m *machine) {
	if m.systemd && !m.switchOn() {
		return
	}
	d.mu.Lock()
	after := d.fencing.Reboot
	d.mu.Unlock()
	d.later(m, after, "end of its reboot", func(ctx context.Context) error { return m.on(ctx, d.starts()) })
}

// later does something to a machine after a while; never, if that is negative. A
// machine that was powered or switched off in between is left alone.
func (d *powerd) later(m *machine, after time.Duration, what string, do func(context.Context) error) {
	if after < 0 {
		return
	}
	generation := m.generation()
	time.AfterFunc(after, func() {
		if m.generation() != generation {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), requestBound)
		defer cancel()
		logf("%s, %s: %s", m.node.Name, what, orOK(do(ctx)))
	})
}

// fencingMode makes the wait and the failure that a test has asked for, and tells
// how much too early the answer is to come. A fence agent that was killed
// meanwhile, by a timeout or with its node, has asked for nothing any more.
func (d *powerd) fencingMode(conn net.Conn) (early time.Duration, err error) {
	d.mu.Lock()
	mode := d.fencing
	d.mu.Unlock()
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	go func() {
		_, err := conn.Read(make([]byte, 1)) // there is nothing more to read: it ends with the connection
		cancel(fmt.Errorf("%w: %w", errAskerGone, err))
	}()
	if err := Pause(ctx, mode.Delay); err != nil {
		return 0, err
	}
	if mode.Fail {
		return 0, fmt.Errorf("the power switch is set to refuse fencing")
	}
	return mode.Early, nil
}

var errAskerGone = errors.New("the one who asked is gone")

func (d *powerd) setFencing(m FencingMode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m.Reboot == 0 {
		m.Reboot = d.fencing.Reboot
	}
	d.fencing = m
}

func (d *powerd) setAutostart(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.autostart = on
}

func (d *powerd) starts() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.autostart || d.plan.systemd()
}

func (d *powerd) state() map[string]PowerState {
	out := map[string]PowerState{}
	for name, m := range d.nodes {
		out[name] = m.state()
	}
	return out
}

// record appends to the lab's list of fencings.
func (d *powerd) record(f Fencing) {
	d.mu.Lock()
	defer d.mu.Unlock()
	b, err := json.Marshal(f)
	if err == nil {
		err = appendLine(fencingsFile(d.dir), b)
	}
	if err != nil {
		logf("recording a fencing: %v", err)
	}
}

func fencingsFile(labDir string) string { return filepath.Join(labDir, "fencings.jsonl") }

func appendLine(path string, line []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	if _, err := f.Write(append(line, '\n')); err != nil {
		f.Close()
		return err
	}
	return f.Close()
}

func logf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s %s\n", time.Now().Format("2006-01-02T15:04:05.000"), fmt.Sprintf(format, args...))
}

func orOK(err error) string {
	if err == nil {
		return "ok"
	}
	return err.Error()
}
