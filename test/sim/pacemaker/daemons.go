package pacemaker

import (
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// daemons is one run of Pacemaker on a node.
type daemons struct {
	*node
	cib       cib
	parsed    parsedAttributes
	saving    *machine.Timer
	attrd     *attrd // nil while it is being respawned
	executors [2]*executor
	calls     int // the last call ID

	peers    []*daemons // in the same ring, this one included
	known    []peer     // by node
	dc       *daemons   // whose cluster this node has joined; nil for none
	leader   *leader    // nil unless this is the DC
	mayLead  bool       // it has joined once, or waited dc-deadtime
	election *machine.Timer
	fencings []crm.Fencing

	stopping, withCorosync bool // it is asked to shut down
}

// peer is what a controller remembers of another node, apart from the CIB.
type peer struct {
	expectedUp, expectedDown bool
	fenced                   bool // and the CIB does not say so yet
}

func (d *daemons) alive() bool { return d.daemons == d }

// after runs f when a time has passed, unless Pacemaker has ended here.
func (d *daemons) after(wait time.Duration, f func()) *machine.Timer {
	return d.After(wait, func() {
		if d.alive() {
			f()
		}
	})
}

func (d *daemons) broadcast(m message) { d.corosync.broadcast(m) }

// sendTo sends a message that only one node acts on.
func (d *daemons) sendTo(target *node, m message) {
	d.broadcast(func(to *daemons) {
		if to.node == target {
			m(to)
		}
	})
}

// startPacemaker reads the CIB from the disk, which has no status.
func (n *node) startPacemaker() {
	d := &daemons{node: n, known: make([]peer, len(n.cluster.nodes))}
	d.cib = cib{configuration: n.saved, nodes: make([]nodeState, len(n.cluster.nodes))}
	d.attrd = newAttrd(d)
	d.executors = [2]*executor{{daemons: d, resource: scheduler.Database}, {daemons: d, resource: scheduler.Address}}
	n.daemons = d
	n.Debugf("Pacemaker starts with the CIB %d.%d", d.cib.adminEpoch, d.cib.epoch)
	d.after(n.cluster.config.DCDeadtime, func() {
		d.mayLead = true
		d.electSoon()
	})
	n.cluster.feedWatchdogs()
	n.announce()
}

// exit ends Pacemaker on the node. What it has started goes on running.
func (d *daemons) exit() {
	for _, e := range d.executors {
		e.kill()
	}
	d.daemons = nil
	d.changed.Notify()
	d.Notef("Pacemaker has ended")
	d.cluster.feedWatchdogs()
	if d.withCorosync {
		d.stopCorosync()
	} else {
		d.announce()
	}
}

// exitCleanly tells sbd that no resource is left (SBD_SYNC_RESOURCE_STARTUP).
func (d *daemons) exitCleanly() {
	d.watchdog.armed = false
	d.exit()
}

// announce tells the ring that a daemon has started or ended on the node.
func (n *node) announce() {
	told := false
	n.corosync.broadcast(func(to *daemons) {
		if !told {
			told = true
			to.corosync.ring.regroup()
		}
	})
}

// regroup tells the daemons of a ring who is there now.
func (r *ring) regroup() {
	group := r.group()
	for _, d := range group {
		d.updatePeers(group)
	}
	regroupAttrds(group)
}

// updatePeers follows peer_update_callback.
func (d *daemons) updatePeers(group []*daemons) {
	before := d.peers
	d.peers = group
	if d.dc != nil && !slices.Contains(group, d.dc) {
		d.dc = nil
	}
	for _, gone := range before {
		if !slices.Contains(group, gone) && (d.leader != nil || d.dc == nil) {
			d.eraseAttributesSoon(gone)
		}
	}
	for _, other := range group {
		if !slices.Contains(before, other) {
			d.known[other.Index] = peer{expectedUp: other.dc != nil}
		}
	}
	if d.leader != nil {
		d.leader.membershipChanged()
	}
	d.electSoon()
}

// eraseAttributesSoon removes a lost node's attributes from the CIB. A node that has stood still may be back among the
// others before it gets to that, and attrd does not notice (seen with 2.1.5).
func (d *daemons) eraseAttributesSoon(gone *daemons) {
	wait := d.latency(1, 10)
	if len(d.peers) == 1 && gone.alive() && d.World.Corosync.Reaches(d.Node, gone.Node) && d.random.Chance(0.2) {
		wait = d.latency(100, 1500)
	}
	d.after(wait, func() { d.eraseAttributes(gone.node) })
}

// leaders returns those of the peers that take themselves for the DC.
func (d *daemons) leaders() []*daemons {
	return slices.DeleteFunc(slices.Clone(d.peers), func(p *daemons) bool { return p.leader == nil })
}

// electSoon holds an election unless the partition has exactly one DC.
func (d *daemons) electSoon() {
	if !d.mayLead || d.election.Pending() || len(d.leaders()) == 1 {
		return
	}
	d.election = d.after(d.latency(10, 100), func() { d.sendTo(d.node, (*daemons).elect) })
}

// elect chooses the DC at random: Pacemaker goes by the CPU time that the controllers have used (crm_uptime). One that
// is still starting cannot win (do_election_count_vote).
func (d *daemons) elect() {
	if len(d.leaders()) == 1 {
		return
	}
	for _, p := range d.peers {
		p.dc, p.leader = nil, nil
	}
	candidates := slices.DeleteFunc(slices.Clone(d.peers), func(p *daemons) bool { return !p.mayLead || !p.alive() })
	machine.Pick(d.random, candidates...).takeOver()
}

// shutDown asks the DC to stop the node's resources. A node that has never joined has none, and ends at once.
func (d *daemons) shutDown(withCorosync bool) {
	d.stopping, d.withCorosync = true, d.withCorosync || withCorosync
	if !d.mayLead {
		d.exitCleanly()
		return
	}
	d.changeStatus(d.node, true, func(s *nodeState) { s.Shutdown = true })
	d.after(shutdownEscalation, d.exit)
}

// shutdownEscalation is the default of shutdown-escalation, after which a controller ends without the DC's leave.
const shutdownEscalation = 20 * time.Minute

// leave ends Pacemaker when no action is under way any more (verify_stopped).
func (d *daemons) leave() {
	if slices.ContainsFunc(d.executors[:], (*executor).busy) {
		d.after(100*time.Millisecond, d.leave)
		return
	}
	d.after(d.latency(20, 200), d.exitCleanly)
}
