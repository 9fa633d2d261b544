package pacemaker

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// attrd is one run of pacemaker-attrd. Each has the attributes of all nodes, in memory. One in each partition, the
// writer, copies those that are not private to the CIB.
type attrd struct {
	host       *daemons
	attributes map[string]*attribute
	peers      []*attrd
	writer     bool
	hung       bool
	backlog    []func()      // what it has not got to while it hangs
	sendsAt    time.Duration // the last update, so that none overtakes another
}

type attribute struct {
	private bool
	values  []value // by node
}

// value is an attribute of one node. A deleted one is known, and empty.
type value struct {
	known bool
	text  string
}

// update is a client's request.
type update struct {
	node    *node
	name    string
	text    string
	private bool
}

const (
	failCountPrefix = "fail-count-"
	increment       = "value++"
)

func newAttrd(host *daemons) *attrd { return &attrd{host: host, attributes: map[string]*attribute{}} }

func parseScore(text string) (score int, ok bool) {
	if text == "" {
		return 0, false
	}
	score, err := strconv.Atoi(text)
	return score, err == nil
}

func (a *attrd) alive() bool { return a.host.alive() && a.host.attrd == a }

// handle runs f now, or when the daemon has ceased to hang.
func (a *attrd) handle(f func()) {
	switch {
	case !a.alive():
	case a.hung:
		a.backlog = append(a.backlog, f)
	default:
		f()
	}
}

func (a *attrd) setHung(hung bool) {
	if a.hung = hung; hung {
		return
	}
	backlog := a.backlog
	a.backlog = nil
	for _, f := range backlog {
		f()
	}
	a.host.changed.Notify()
}

func (a *attrd) get(name string, of *node) string {
	if attr := a.attributes[name]; attr != nil {
		return attr.values[of.Index].text
	}
	return ""
}

// request broadcasts an update. The client has its answer before that, so it cannot read the value at once
// (attrd_client_update).
func (a *attrd) request(u update) {
	now := a.host.World.Elapsed()
	a.sendsAt = max(a.sendsAt, now+a.host.World.Delay(a.host.attrdDelay))
	a.host.after(a.sendsAt-now, func() {
		a.handle(func() {
			if u.text == increment {
				count, _ := parseScore(a.get(u.name, u.node))
				u.text = strconv.Itoa(count + 1)
			}
			a.host.broadcast(func(to *daemons) {
				if peer := to.attrd; peer != nil {
					peer.handle(func() { peer.apply(u) })
				}
			})
		})
	})
}

// apply follows update_attr_on_host: a value that attrd has already is not written again.
func (a *attrd) apply(u update) {
	attr := a.attributes[u.name]
	if attr == nil {
		attr = &attribute{private: u.private, values: make([]value, len(a.host.cluster.nodes))}
		a.attributes[u.name] = attr
	}
	if v := &attr.values[u.node.Index]; !strings.EqualFold(v.text, u.text) {
		*v = value{known: true, text: u.text}
		a.write(u.name)
	}
}

// write has the writer send an attribute's values of all nodes to the CIB (attrd_write_attribute).
func (a *attrd) write(name string) {
	attr := a.attributes[name]
	if !a.writer || attr.private {
		return
	}
	a.host.after(a.host.latency(1, 15), func() {
		a.handle(func() {
			values := slices.Clone(attr.values)
			a.host.broadcast(func(to *daemons) { to.writeAttribute(name, values) })
		})
	})
}

func (a *attrd) names() []string { return slices.Sorted(maps.Keys(a.attributes)) }

// writeAll writes all attributes, if this is the writer.
func (a *attrd) writeAll() {
	for _, name := range a.names() {
		a.write(name)
	}
}

// refresh is attrd_updater --refresh. Any attrd writes what it has then (attrd_client_refresh).
func (a *attrd) refresh() {
	writer := a.writer
	a.writer = true
	a.writeAll()
	a.writer = writer
}

// clearFailures deletes a node's fail counts (attrd_client_clear_failure).
func (a *attrd) clearFailures(of *node) {
	for _, name := range a.names() {
		if strings.HasPrefix(name, failCountPrefix) {
			a.request(update{node: of, name: name})
		}
	}
}

func (c *Cluster) failCountName(task scheduler.Task, interval time.Duration) string {
	return failCountPrefix + c.config.Resource + "#" + string(task) + "_" + milliseconds(interval)
}

// regroupAttrds tells each attrd who is there now, and elects a writer if there is not exactly one.
func regroupAttrds(group []*daemons) {
	var all, writers []*attrd
	for _, d := range group {
		if d.attrd != nil {
			all = append(all, d.attrd)
		}
		if d.attrd != nil && d.attrd.writer {
			writers = append(writers, d.attrd)
		}
	}
	if len(all) == 0 {
		return
	}
	if len(writers) != 1 {
		writers = []*attrd{machine.Pick(all[0].host.random, all...)}
	}
	for _, a := range all {
		elected := set(&a.writer, a == writers[0]) && a.writer
		a.updatePeers(all, elected)
	}
}

// updatePeers forgets the values of a node whose attrd has left, and sends its own to one that has come
// (attrd_peer_change_cb, attrd_peer_sync_response). Corosync delivers in order, so one that has hung sends them before
// it applies a later update.
func (a *attrd) updatePeers(peers []*attrd, elected bool) {
	before := a.peers
	a.peers = peers
	for _, gone := range before {
		if !slices.Contains(peers, gone) {
			a.handle(func() { a.forget(gone.host.node) })
		}
	}
	if slices.ContainsFunc(peers, func(p *attrd) bool { return !slices.Contains(before, p) }) {
		a.host.after(a.host.latency(1, 30), func() { a.handle(a.sync) })
	}
	if elected {
		a.handle(a.writeAll)
	}
}

// forget removes a node's values (attrd_peer_remove).
func (a *attrd) forget(of *node) {
	for _, attr := range a.attributes {
		attr.values[of.Index] = value{}
	}
}

// sync makes the others take this node's own values, which outrank what they have heard of it.
func (a *attrd) sync() {
	a.host.broadcast(func(to *daemons) {
		peer := to.attrd
		if peer == nil || peer == a {
			return
		}
		names := slices.Concat(a.names(), peer.names())
		for _, name := range names {
			u := update{node: a.host.node, name: name, text: a.get(name, a.host.node)}
			if attr := a.attributes[name]; attr != nil {
				u.private = attr.private
			}
			peer.handle(func() { peer.apply(u) })
		}
	})
}
