package pacemaker

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// cib is one node's copy of the CIB. Each change is broadcast, and applied by each member of the ring to its own copy.
// Nobody asks for a quorum.
type cib struct {
	configuration
	updates int // num_updates
	quorum  bool
	nodes   []nodeState
}

// configuration is the part of the CIB that is saved. Its slices and maps are replaced, never changed, so copies may
// share them.
type configuration struct {
	adminEpoch, epoch int
	record            string
	properties        map[string]string // of the cluster, other than the record
	parameters        int               // how often one of the clone was changed
	remotePrimary     string
	maintenance       bool
	standby           []bool // by node
	locations         []scheduler.Location
	attributes        []permanentAttribute
}

// permanentAttribute is a node attribute in the configuration.
type permanentAttribute struct{ node, name, value string }

// nodeState is a node's part of the status section.
type nodeState struct {
	scheduler.Membership
	attributes map[string]string
	history    [2]scheduler.History
}

func (c *cib) compareVersion(other *cib) int {
	return cmp.Or(cmp.Compare(c.adminEpoch, other.adminEpoch), cmp.Compare(c.epoch, other.epoch),
		cmp.Compare(c.updates, other.updates))
}

func (c *cib) clone() cib {
	copied := *c
	copied.nodes = slices.Clone(c.nodes)
	for i := range copied.nodes {
		copied.nodes[i].attributes = maps.Clone(c.nodes[i].attributes)
	}
	return copied
}

// change edits the configuration, and reports whether that has made a difference.
type change func(*configuration) bool

func setRecord(value string) change {
	return func(c *configuration) bool { return set(&c.record, value) }
}

// setClusterProperty sets a property, or deletes it if its value is empty.
func setClusterProperty(name, value string) change {
	return func(c *configuration) bool {
		before := c.properties
		c.properties = map[string]string{}
		maps.Copy(c.properties, before)
		if c.properties[name] = value; value == "" {
			delete(c.properties, name)
		}
		return before[name] != value
	}
}

func setLocation(l scheduler.Location) change {
	return func(c *configuration) bool {
		if slices.Contains(c.locations, l) {
			return false
		}
		deleteLocation(l.ID)(c)
		c.locations = append(c.locations, l)
		return true
	}
}

func deleteLocation(id string) change {
	return func(c *configuration) bool {
		before := len(c.locations)
		c.locations = slices.DeleteFunc(slices.Clone(c.locations),
			func(l scheduler.Location) bool { return l.ID == id })
		return len(c.locations) != before
	}
}

// setPermanent sets a node attribute, or deletes it if its value is empty.
func setPermanent(a permanentAttribute) change {
	return func(c *configuration) bool {
		if slices.Contains(c.attributes, a) {
			return false
		}
		before := len(c.attributes)
		c.attributes = slices.DeleteFunc(slices.Clone(c.attributes), func(b permanentAttribute) bool {
			return b.node == a.node && b.name == a.name
		})
		if a.value == "" {
			return len(c.attributes) != before
		}
		c.attributes = append(c.attributes, a)
		return true
	}
}

// set assigns a value, and reports whether it is a new one.
func set[T comparable](to *T, value T) bool {
	changed := *to != value
	*to = value
	return changed
}

// configure applies a change to this node's copy. One that makes no difference raises no version and is not saved.
func (d *daemons) configure(apply change) {
	if apply(&d.cib.configuration) {
		d.cib.epoch++
		d.cib.updates = 0
		d.saveSoon()
		d.abort("the configuration has changed")
	}
}

// raiseAdminEpoch changes the version in memory only. Pacemaker 2.1.5 saves it with the next change
// (docs/dev/election.md).
func (d *daemons) raiseAdminEpoch() {
	d.cib.adminEpoch++
	d.cib.updates++
	d.abort("admin_epoch was raised")
}

// saveSoon writes the configuration to the disk. A child process does that, after the change was confirmed
// (write_cib_contents).
func (d *daemons) saveSoon() {
	if d.saving.Pending() {
		return
	}
	d.saving = d.SystemDisk.After(d.latency(5, 60)+d.saveDelay, func() {
		if d.alive() {
			d.saved, d.savedAt = d.cib.configuration, d.Now()
		}
	})
}

// changeStatus broadcasts a change of a node's status.
func (d *daemons) changeStatus(of *node, aborts bool, apply func(*nodeState)) {
	d.broadcast(func(to *daemons) {
		apply(&to.cib.nodes[of.Index])
		to.cib.updates++
		if aborts {
			to.abort("the status of a node has changed")
		}
	})
}

// eraseAttributes removes a node's transient attributes from the CIB, and not from attrd.
func (d *daemons) eraseAttributes(of *node) {
	d.broadcast(func(to *daemons) {
		if s := &to.cib.nodes[of.Index]; len(s.attributes) > 0 || s.Shutdown {
			s.attributes, s.Shutdown = nil, s.Shutdown && of.daemons != nil && of.daemons.stopping
			to.cib.updates++
			to.abort("attributes were erased")
		}
	})
}

// writeAttribute stores what attrd sends. Any change aborts the transition (te_update_diff).
func (d *daemons) writeAttribute(name string, values []value) {
	changed := false
	for i, v := range values {
		s := &d.cib.nodes[i]
		if !v.known || s.attributes[name] == v.text {
			continue
		}
		if s.attributes == nil {
			s.attributes = map[string]string{}
		}
		s.attributes[name], changed = v.text, true
		if v.text == "" {
			delete(s.attributes, name)
		}
	}
	if changed {
		d.cib.updates++
		d.abort("the attribute " + name + " has changed")
	}
}

// input returns what the scheduler reads in this node's copy.
func (d *daemons) input() scheduler.Input {
	c := d.cluster
	in := scheduler.Input{
		Options: c.config.Options, Maintenance: d.cib.maintenance, Quorum: d.cib.quorum, Now: d.Now(),
		Locations: d.cib.locations, Nodes: make([]scheduler.Node, 0, len(c.nodes)),
	}
	if d.dc != nil {
		in.DC = d.dc.Name
	}
	for _, i := range c.statusOrder {
		s := &d.cib.nodes[i]
		n := scheduler.Node{
			Name: c.nodes[i].Name, Membership: s.Membership, Standby: d.cib.standby[i], History: s.history,
		}
		n.Score, n.HasScore = parseScore(s.attributes[crm.ScoreAttribute(c.config.Resource)])
		n.FailCount, n.Target = s.failCount(), s.attributes[crm.TargetAttribute(c.config.Resource)] != ""
		in.Nodes = append(in.Nodes, n)
	}
	return in
}

func (s *nodeState) failCount() (sum int) {
	for name, text := range s.attributes {
		if strings.HasPrefix(name, failCountPrefix) {
			count, _ := parseScore(text)
			sum = min(sum+count, crm.Infinity)
		}
	}
	return sum
}
