package remove

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// pcs configures a new machine only as a node that corosync.conf lacks. To remove the old node with pcs first would
// stop the cluster's services, because the number of nodes changes. So --replace deletes the node's block from this
// node's file, and does not reload Corosync. pcs then writes the same block again, and the running cluster never sees a
// change.

// corosyncFile is this node's corosync.conf.
type corosyncFile struct {
	path, text string
	before     string // the text before an earlier run has deleted the block, if one has
	err        error
}

func readCorosyncFile(path, node string) corosyncFile {
	text, err := os.ReadFile(path)
	before, unread := os.ReadFile(crm.CopyWithNode(path, node))
	if errors.Is(unread, fs.ErrNotExist) {
		unread = nil
	}
	return corosyncFile{path: path, text: string(text), before: string(before), err: cmp.Or(err, unread)}
}

// planReplacement plans the deletion of the block, and lists the commands that give the node's place to a new machine.
func (p *planner) planReplacement() {
	const check, removeAndAdd = "corosync", "leave out --replace, and add the new machine afterwards: " + nodesPage
	file := p.host.corosync
	old, listed := crm.FindListedNode(file.text, p.node)
	found := listed
	if !listed {
		old, found = crm.FindListedNode(file.before, p.node)
	}
	unlisted := slices.DeleteFunc(p.others(), func(node string) bool {
		n, _ := p.State.Node(node)
		_, listed := crm.FindListedNode(file.text, node)
		return listed || n.Remote
	})
	online := slices.DeleteFunc(p.others(), p.isOffline)
	switch {
	case !p.isOffline(p.node):
		p.plan.Checks.Fail("node", p.node, "it is online", "a node that is off for good",
			"pcs cluster stop "+shell.Word(p.node)+", and keep that machine off")
	case file.err != nil:
		p.plan.Checks.Fail(check, "", console.FirstLine(file.err), "Corosync's configuration", "run it as root")
	case !found:
		p.plan.Checks.Fail(check, "", fmt.Sprintf("%s has no node with the name %q", file.path, p.node),
			"that name in its nodelist", removeAndAdd)
	case len(unlisted) > 0: // pcs would hand that file to all nodes
		p.plan.Checks.Fail(check, "", file.path+" lacks "+console.OrNone(unlisted), "one replacement at a time",
			"finish that one first: pgsqlms remove --replace "+shell.Word(unlisted[0]))
	case len(online) < len(p.others()) && 2*(len(online)+1) <= len(p.CIB.NodeNames):
		p.plan.Checks.Fail(check, "",
			"the online nodes and the new one would have no quorum when Corosync reads its file again",
			"most nodes online",
			"bring another node back first")
	case old.ID != nextID(file.text, p.node):
		p.plan.Checks.Fail(check, "", fmt.Sprintf("%s has the nodeid %d, and pcs would give its replacement %d", p.node,
			old.ID, nextID(file.text, p.node)), "the same", removeAndAdd)
	default:
		if listed {
			p.plan.Steps = append(p.plan.Steps,
				fmt.Sprintf("%s is deleted from %s on this node, so that pcs can add it again; Corosync is not "+
					"reloaded, and %s keeps the old text",
					p.node, file.path, crm.CopyWithNode(file.path, p.node)))
		}
		p.planAddition(old, online)
	}
}

// nextID returns the ID that pcs gives a new node: the lowest that no other has (_get_nodeid_generator in
// config_facade.py).
func nextID(text, without string) (id int) {
	all := crm.ListedNodes(text)
	for id = 1; slices.ContainsFunc(all, func(n crm.ListedNode) bool { return n.ID == id && n.Name != without }); id++ {
	}
	return id
}

// planAddition lists the commands that add the new machine. pcs reloads Corosync, which then expects the votes of all
// nodes again. If the online nodes are a quorum only because the administrator has lowered that number, the watchdog
// would reset them. Corosync is stopped then.
func (p *planner) planAddition(old crm.ListedNode, online []string) {
	words := []string{"pcs", "cluster", "node", "add", p.node}
	if !slices.Equal(old.Addresses, []string{p.node}) {
		for _, address := range old.Addresses {
			words = append(words, "addr="+address)
		}
	}
	if sbd := p.host.sbd; p.CIB.HasWatchdog() { // pcs copies neither from another node
		for _, device := range sbd.Devices {
			words = append(words, "device="+device)
		}
		if sbd.Watchdog != "" && sbd.Watchdog != "/dev/watchdog" {
			words = append(words, "watchdog="+sbd.Watchdog)
		}
	}
	add := shell.Line(words...) + " --enable"
	switch {
	case len(online) == len(p.others()):
		p.plan.Next = []string{add + " --start --wait"}
	case 2*len(online) > len(p.CIB.NodeNames):
		p.plan.Next = []string{add + " --start --wait --skip-offline"}
	default:
		p.plan.Next = inMaintenanceMode("pcs cluster stop "+shell.Line(online...)+" --force",
			add+" --skip-offline --force",
			"pcs cluster start "+shell.Line(append([]string{p.node}, online...)...)+" --wait")
	}
}

// unlist deletes the node's block. It is the last step, so that the file lacks the block only until pcs is run.
func (r *remover) unlist(context.Context) error {
	if r.o.future != replaced {
		return nil
	}
	file := readCorosyncFile(r.s.CorosyncFile, r.v.Node)
	old, listed := crm.FindListedNode(file.text, r.v.Node)
	if file.err != nil || !listed {
		return file.err
	}
	r.Say("deletes %s from %s", r.v.Node, file.path)
	if err := safefile.Replace(crm.CopyWithNode(file.path, r.v.Node), file.text, 0o644); err != nil {
		return err
	}
	return safefile.Replace(safefile.Resolve(file.path), old.RemovedFrom(file.text), 0o644)
}
