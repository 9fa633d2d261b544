package lab

import (
	"context"
	"fmt"
	"path/filepath"
	"time"
)

// asHost makes the machine a host that boots systemd, or a BMC. Only a BMC sees the power switch.
func (m *machine) asHost(labDir string, p plan) {
	m.root.Bare = true
	m.systemd = p.bootsSystemd(m.node.Name)
	if !m.systemd {
		m.root.Tree, m.boots, m.subnet = p.ClientTree, "bmc", hostPrefix+"0/24"
		m.root.Binds = []Bind{
			{Host: filepath.Join(labDir, "bin"), Inside: filepath.Dir(helperPath)},
			{Host: powerDir(labDir), Inside: powerDirInNode},
		}
		return
	}
	if m.node == hostClient {
		m.root.Tree = p.ClientTree
	}
	if m.guest = p.isGuest(m.node.Name); m.guest {
		m.root.Tree = p.GuestTree
	}
	m.subnet = bmcPrefix + "0/24"
	m.root.Binds = []Bind{
		{Host: sharedDir(labDir), Inside: SharedInNode, Write: true},
		{Host: watchdogDir(m.dir), Inside: watchdogDirInNode},
	}
}

// wireHosts gives each host that boots systemd its watchdog, and has the power follow the host's own reboot(2).
func (d *powerd) wireHosts() error {
	for _, m := range d.nodes {
		if !m.systemd {
			continue
		}
		m.ended = func(generation int, by string, again bool) { d.reset(m, generation, by, again) }
		if m.guest {
			continue
		}
		w := &watchdog{generation: m.generation, expired: func(generation int) {
			d.reset(m, generation, ByWatchdog, true)
		}}
		if err := w.listen(watchdogDir(m.dir)); err != nil {
			return fmt.Errorf("watchdog of %s: %w", m.node.Name, err)
		}
	}
	return nil
}

// reset takes a host's power and, to boot it again, gives it back. It does nothing if the power was switched since that
// generation.
func (d *powerd) reset(m *machine, generation int, by string, again bool) {
	if m.generation() != generation {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestBound)
	defer cancel()
	f := Fencing{Asked: time.Now(), Victim: m.node.Name, By: by, Action: "off"}
	if again {
		f.Action = "reboot"
	}
	err := d.switchNode(ctx, m, powerRequest{Op: f.Action})
	if f.Answered = time.Now(); err != nil {
		f.Error = err.Error()
	}
	d.record(f)
	logf("%s %s by %q: %s", f.Action, f.Victim, by, orOK(err))
}

// cord plugs in or pulls the cord that a host and its BMC share.
func (d *powerd) cord(ctx context.Context, m *machine, in bool) error {
	bmc, ok := d.nodes[bmcOf(m.node).Name]
	if !ok {
		return fmt.Errorf("%s has no BMC: only nodes that boot systemd have one", m.node.Name)
	}
	for _, one := range []*machine{bmc, m} {
		req := powerRequest{Op: "off"}
		if in {
			req.Op = "on"
		}
		if err := d.switchNode(ctx, one, req); err != nil {
			return err
		}
	}
	return nil
}
