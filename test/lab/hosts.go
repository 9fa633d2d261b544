package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Hosts says what is on nodes that boot systemd.
type Hosts string

const (
	// HostsBare are servers as Debian's installer leaves them. The packages for a cluster are in apt's cache.
	HostsBare Hosts = "bare"
	// HostsInstalled are those after "apt-get install pacemaker pcs sbd fence-agents postgresql ipmitool": Debian's
	// example cluster runs on each, and an instance of PostgreSQL.
	HostsInstalled Hosts = "installed"
	// HostsEquipped also have pgBackRest and Barman, with the client as the backup machine, and PostgreSQL 17 in apt's
	// cache.
	HostsEquipped Hosts = "equipped"
	// HostsMigrating are HostsInstalled with Patroni, etcd, and PAF's package.
	HostsMigrating Hosts = "migrating"
)

// The addresses of hosts that boot systemd are those of the documentation.
const (
	hostPrefix = "192.0.2."
	hostVIP    = hostPrefix + "10"
	bmcPrefix  = "10.0.0."
)

var hostClient = Node{Name: Client, ID: 190, Addr: hostPrefix + "200"}

// firmwareTime is how long a host takes from a reset to its boot. A node that is back before its fencing was reported
// takes itself for fenced, and leaves the cluster. With a watchdog, that report comes up to 15 s after the reset.
const firmwareTime = 20 * time.Second

func hostsOf(n int) []Node {
	nodes := nodesOf(n)
	for i := range nodes {
		nodes[i].Addr = fmt.Sprintf("%s%d", hostPrefix, nodes[i].ID)
	}
	return nodes
}

// hosts are the machines that boot systemd: the nodes and the client.
func (p plan) hosts() []Node { return append(p.nodes(), hostClient) }

func (p plan) bootsSystemd(machine string) bool {
	return p.systemd() && slices.ContainsFunc(p.hosts(), func(n Node) bool { return n.Name == machine })
}

func (c Config) validateHosts() error {
	switch {
	case !slices.Contains([]Hosts{"", HostsBare, HostsInstalled, HostsEquipped, HostsMigrating}, c.Systemd):
		return fmt.Errorf("hosts %q: expected %s, %s, %s or %s", c.Systemd, HostsBare, HostsInstalled, HostsEquipped,
			HostsMigrating)
	case c.Systemd == "" && len(c.Files) > 0:
		return errors.New("files are put on hosts that boot systemd only")
	case c.Systemd != "" && c.Agent != AgentPAF:
		return fmt.Errorf("agent %s: the lab installs none on hosts that boot systemd; put the package there", c.Agent)
	}
	for _, file := range c.Files {
		if _, err := os.Stat(file); err != nil {
			return fmt.Errorf("file for the hosts: %w", err)
		}
	}
	return nil
}

func planHosts(ctx context.Context, cfg Config, progress func(string)) (plan, error) {
	if _, err := HostTrees(ctx, cfg.Suite, progress); err != nil {
		return plan{}, err
	}
	p := plan{Config: cfg, Tree: installedTree.dir(cfg.Suite), ClientTree: clientTree.dir(cfg.Suite)}
	facts, err := readFacts(p.Tree) // a bare host has the same in apt's cache
	p.Facts = facts
	if cfg.Systemd == HostsBare {
		p.Tree = serverTree.dir(cfg.Suite)
	}
	if err == nil && len(cfg.Guests) > 0 {
		p.GuestTree, err = guestTree.get(ctx, cfg.Suite, progress)
	}
	if err == nil && cfg.Systemd == HostsMigrating {
		p.Tree, err = migratingTree.get(ctx, cfg.Suite, progress)
	}
	if err == nil && cfg.Systemd == HostsEquipped {
		if p.Tree, err = equippedTree.get(ctx, cfg.Suite, progress); err == nil {
			p.ClientTree, err = vaultTree.get(ctx, cfg.Suite, progress)
		}
	}
	return p, err
}

// bootHosts powers all machines for the first time.
func (l *Lab) bootHosts(ctx context.Context) error {
	if err := l.startSwitches(ctx); err != nil {
		return err
	}
	if err := errors.Join(each(l.plan.machines(), l.name), l.Boot(ctx, Client)); err != nil {
		return err
	}
	if err := l.installWatchdogs(ctx); err != nil { // before the nodes boot: sbd may start then
		return err
	}
	if err := l.makeSSHKey(ctx); err != nil {
		return err
	}
	if err := l.eachNode(func(n Node) error { return l.installGuest(ctx, n) }); err != nil {
		return err
	}
	if err := each(l.plan.machines(), func(n Node) error { return l.Boot(ctx, n.Name) }); err != nil {
		return err
	}
	return each(l.plan.hosts(), func(n Node) error { return l.AwaitBoot(ctx, n.Name) })
}

// name writes a machine's own name and those of the others to its disk, as an installer does.
func (l *Lab) name(n Node) error {
	hosts := "127.0.0.1 localhost\n::1 localhost\n"
	for _, other := range l.plan.hosts() {
		hosts += other.Addr + " " + other.Name + "\n"
	}
	return errors.Join(l.writeToDisk(n, "/etc/hosts", []byte(hosts)),
		l.writeToDisk(n, "/etc/hostname", []byte(n.Name+"\n")))
}

// writeToDisk writes a file of a machine that has no power.
func (l *Lab) writeToDisk(n Node, path string, b []byte) error {
	path = l.LogFile(n.Name, path)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, b, 0o644)
}

// AwaitBoot waits until a host has power and its systemd has started all that it starts at boot, with success or not.
func (l *Lab) AwaitBoot(ctx context.Context, node string) error {
	return Await(ctx, l.plan.Config.ReadyTimeout, 200*time.Millisecond, func(ctx context.Context) error {
		res, err := l.Exec(ctx, node, ExecOptions{}, "systemctl", "is-system-running", "--wait")
		if state := strings.TrimSpace(res.Stdout); err == nil && state != "running" && state != "degraded" {
			return fmt.Errorf("systemd on %s has not finished its boot: %s %s", node, state, res.Stderr)
		}
		return err
	})
}

// equipHosts does what is left to do after the first boot.
func (l *Lab) equipHosts(ctx context.Context) error {
	if err := errors.Join(l.shareSSHKey(), l.PutFiles(l.plan.Config.Files...)); err != nil {
		return err
	}
	return l.eachNode(func(n Node) error { return errors.Join(l.createInstance(ctx, n.Name), l.awaitBMC(ctx, n)) })
}

// createInstance does what the package of PostgreSQL does, on a host that has it.
func (l *Lab) createInstance(ctx context.Context, node string) error {
	if l.plan.Config.Systemd == HostsBare {
		return nil
	}
	_, err := l.Run(ctx, node, "pg_createcluster", "--start", fmt.Sprint(l.PGVersion()), "main")
	return err
}

// Reinstall boots a host whose cord is pulled with a new disk. It keeps only its name and its watchdog, and has no ssh
// key.
func (l *Lab) Reinstall(ctx context.Context, node string) error {
	disk := filepath.Join(nodeDir(l.dir, node), "upper")
	old := disk + ".old"
	if err := os.Rename(disk, old); err != nil {
		return err
	}
	for _, path := range []string{"/etc/hosts", "/etc/hostname", "/etc/ld.so.preload", watchdogLibrary} {
		text, err := os.ReadFile(old + path)
		if err = errors.Join(err, l.writeToDisk(Node{Name: node}, path, text)); err != nil {
			return err
		}
	}
	if err := errors.Join(os.RemoveAll(old), l.PlugCord(ctx, node), l.AwaitBoot(ctx, node)); err != nil {
		return err
	}
	for _, file := range l.plan.Config.Files {
		if err := l.putFile(node, file); err != nil {
			return err
		}
	}
	return l.createInstance(ctx, node)
}

const authorizedKeys = "/root/.ssh/authorized_keys"

// makeSSHKey makes root's key on the client. All hosts have the tree's host key.
func (l *Lab) makeSSHKey(ctx context.Context) error {
	const script = `cd /root/.ssh
ssh-keygen -q -N '' -t ed25519 -f id_ed25519
cp id_ed25519.pub authorized_keys
echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >known_hosts`
	_, err := l.Run(ctx, Client, "sh", "-ec", "mkdir -p -m 0700 /root/.ssh\n"+script)
	return err
}

// shareSSHKey lets root log in from each host to each other one.
func (l *Lab) shareSSHKey() error {
	for _, name := range []string{"id_ed25519", "id_ed25519.pub", "authorized_keys", "known_hosts"} {
		path := "/root/.ssh/" + name
		text, err := l.ReadFile(Client, path)
		if err != nil {
			return err
		}
		if err := l.eachNode(func(n Node) error { return l.WriteFile(n.Name, path, text, 0o600, "") }); err != nil {
			return err
		}
	}
	return nil
}
