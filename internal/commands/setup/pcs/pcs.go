package pcs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/systemd"
	"pgsqlms/internal/text/console"
)

// Options describe the cluster.
type Options struct {
	Nodes    []string
	Machines Machines // empty to find that out
	// Password returns that of the user hacluster, and may ask a person. It is nil if there is no way to get it.
	Password func(context.Context) (string, error)
}

const (
	check    = "cluster"
	pcsdPort = "2224"
	watchdog = "/dev/watchdog"

	leastNodes = 3 // with fewer, the watchdog of the remaining node resets it too

	addWatchdog = "give that machine a watchdog: docs/fencing.md#virtual-machines"
	nameNodes   = "on every node, let each name resolve to the node's address in the network: in /etc/hosts, " +
		"replace the line for 127.0.1.1 with one line for each node"
)

type planner struct {
	*plan.Builder
	Options
	timeouts

	password string
}

// Plan appends the steps that the cluster still needs, and names this node. It returns what sbd's settings will be.
//
// A cluster that the administrator has made of the same nodes needs none.
func Plan(ctx context.Context, b *plan.Builder, o Options) crm.SBD {
	p := &planner{Builder: b, Options: o}
	if p.Machines == "" {
		p.Machines = p.detect(ctx)
	}
	p.timeouts = timeoutsOf(p.Machines, len(p.Nodes))
	text, err := os.ReadFile(p.Root + crm.CorosyncFile)
	switch listed := listedNames(string(text)); {
	case errors.Is(err, fs.ErrNotExist), isExample(string(text)):
		p.create(ctx, err == nil)
	case err != nil:
		p.Checks.Fail(check, "", err.Error(), "a file that can be read, or none", "correct that file")
	case p.listsNodes(string(text)):
		p.resume(ctx, o.Machines)
		if o.Machines != "" && len(p.Steps) == 0 && !p.Refused() && !p.hasToken(string(text)) {
			p.Ignore(check, "it exists with another token, and keeps its timeouts",
				p.token.String()+", as --machines says",
				"to change them: docs/fencing.md#change-the-token")
		}
	default:
		p.Checks.Fail(check, "", "this node is in a cluster of "+console.OrNone(listed), "no cluster yet",
			"to use that cluster, leave out --nodes; to give it up with all its resources: pcs cluster destroy --all")
	}
	return p.sbd
}

func listedNames(corosyncConf string) (listed []string) {
	for _, node := range crm.ListedNodes(corosyncConf) {
		listed = append(listed, node.Name)
	}
	return slices.Sorted(slices.Values(listed))
}

func (p *planner) listsNodes(corosyncConf string) bool {
	return slices.Equal(listedNames(corosyncConf), slices.Sorted(slices.Values(p.Nodes)))
}

func (p *planner) hasToken(corosyncConf string) bool {
	return strings.Contains(strings.Join(strings.Fields(corosyncConf), " "),
		fmt.Sprintf(" token: %d ", p.token.Milliseconds()))
}

// isExample reports whether a corosync.conf is that of Debian's package, whose only node is on the loopback.
func isExample(corosyncConf string) bool {
	nodes := crm.ListedNodes(corosyncConf)
	return len(nodes) == 1 && nodes[0].Name == "node1" && slices.Equal(nodes[0].Addresses, []string{"127.0.0.1"})
}

// create plans for a node that is in no cluster, or in the example cluster.
func (p *planner) create(ctx context.Context, hasExample bool) {
	if len(p.Nodes) < leastNodes {
		p.Checks.Fail(check, "", "with "+console.Plural(len(p.Nodes), "node")+", watchdogs allow no failover",
			"three nodes or more; the third may be a small machine without PostgreSQL",
			"name a third node, or create a cluster with a qdevice or with fence devices: docs/two-nodes.md")
		return
	}
	cib, err := crm.CIBOnDisk(p.Root + crm.CIBFile)
	if !errors.Is(err, fs.ErrNotExist) && (err != nil || !cib.IsEmpty()) {
		p.Checks.Fail(check, "", "Pacemaker has a configuration on this node, in "+crm.CIBFile, "none with resources",
			"to give it up: pcs cluster destroy")
	}
	if p.Password == nil {
		p.Checks.Fail(check, "", "the password of hacluster cannot be asked for", "a terminal, or a file with it",
			"add --hacluster-password-file FILE")
	}
	if p.checkMachines(ctx); p.Refused() {
		return
	}
	if hasExample { // while pcs takes this node for a member, it sends the logins to that cluster, and fails
		p.addRemoval()
	}
	p.addLogin()
	p.addSetup()
	p.addFencing()
	p.addStart()
	p.Choices = p.describe(p.Machines, "for the others, add --machines "+string(p.Machines.other()))
}

// resume plans for a node whose corosync.conf lists the nodes. Only a cluster that an earlier run has begun, and that
// nobody has completed since, gets steps. It keeps its kind of machines, because corosync.conf has their token.
func (p *planner) resume(ctx context.Context, asked Machines) {
	cib, err := crm.CIBOnDisk(p.Root + crm.CIBFile)
	hasRun := !errors.Is(err, fs.ErrNotExist)
	if _, wait := cib.WatchdogWait(); hasRun && (err != nil || !cib.IsEmpty() || wait != 0) {
		return
	}
	kind, begun := p.readMark()
	if !begun {
		if !hasRun {
			p.Checks.Fail(check, "", "this node has the configuration of a cluster, and has never run it", "none",
				"to use that cluster: pcs cluster start, and leave out --nodes; only if an interrupted init has left "+
					"it, and no node runs it: pcs cluster destroy --all")
		}
		return
	}
	if asked != "" && asked != kind {
		p.Checks.Fail(check, "", fmt.Sprintf("an earlier init has begun this cluster for %s machines", kind),
			string(asked)+" ones, as --machines says",
			"to continue, leave out --machines; to begin again: pcs cluster destroy --all")
	}
	p.Machines, p.timeouts = kind, timeoutsOf(kind, len(p.Nodes))
	if p.checkMachines(ctx); p.Refused() {
		return
	}
	// The step after that one enables the service. sbd may run by then, and its file must not change under it.
	shown, err := p.Systemctl().Show(ctx, []string{systemd.Pacemaker}, "UnitFileState")
	if err != nil || shown[0]["UnitFileState"] != "enabled" {
		p.addSync()
		p.addFencing()
	}
	p.addStart()
	p.Choices = p.describe(kind, "as the earlier run has chosen")
}

// mark is the file that has the kind of the machines, from the creation of a cluster until its fencing is on.
func (p *planner) mark() plan.Edit {
	return plan.FileEdit("", p.Root+recordfile.DefaultDir+"/new-cluster", string(p.Machines))
}

// writeMark writes the mark for a cluster whose key is not newer than until.
func (p *planner) writeMark(until time.Time) error {
	if err := p.Apply(p.mark()); err != nil {
		return err
	}
	return os.Chtimes(p.mark().Path, time.Time{}, until)
}

// readMark reports whether the mark is about this node's cluster. pcs writes a new key with each other one.
func (p *planner) readMark() (_ Machines, valid bool) {
	text, _ := p.Read(p.mark())
	marked, err := os.Stat(p.mark().Path)
	key, keyErr := os.Stat(p.Root + crm.CorosyncKey)
	return Machines(text), errors.Join(err, keyErr) == nil && !marked.ModTime().Before(key.ModTime())
}

// checkMachines checks all that can be seen before pcs has logged in to the nodes.
func (p *planner) checkMachines(ctx context.Context) {
	for _, path := range []string{program, "/usr/sbin/sbd", "/usr/sbin/pacemakerd"} {
		if _, err := os.Stat(p.Root + path); err != nil {
			p.Checks.Fail(check, "", path+" is not installed", "the packages pacemaker, pcs and sbd",
				"install them on every node")
		}
	}
	if _, err := os.Stat(p.Root + watchdog); err != nil {
		p.Checks.Fail("fencing", "", "this node has no "+watchdog, "a watchdog on every node", addWatchdog)
	}
	own, _ := names.OwnNetworks() // without them, no name is this node's
	for _, node := range p.Nodes {
		if own.HasAny(p.reach(ctx, node)...) {
			p.Node = node
		}
	}
	if p.Node == "" && !p.Refused() {
		p.Checks.Fail("names", "", "none of "+console.And(p.Nodes)+" resolves to an address of this machine",
			"this node among the nodes", "add it to --nodes, or correct its address in DNS or /etc/hosts")
	}
}

// reach checks that a node's pcsd accepts a connection, and returns the node's addresses.
func (p *planner) reach(ctx context.Context, node string) []netip.Addr {
	const wait = 5 * time.Second
	addresses := p.Resolve(ctx, node)
	if len(addresses) == 0 {
		return nil
	}
	if at := slices.IndexFunc(addresses, netip.Addr.IsLoopback); at >= 0 {
		p.Checks.Fail("names", "", fmt.Sprintf("the name %s resolves to %s, where no other node reaches it", node,
			addresses[at]), "an address in the network", nameNodes)
		return nil
	}
	conn, err := names.Default.Dial(ctx, &net.Dialer{Timeout: wait}, "tcp", net.JoinHostPort(node, pcsdPort))
	if err != nil {
		p.Checks.Fail(check, "", node+" cannot be reached: "+console.FirstLine(err), "an answer from its pcsd",
			"start "+node+", install pcs there, open its port "+pcsdPort+", and run: systemctl enable --now pcsd")
		return addresses
	}
	conn.Close()
	return addresses
}
