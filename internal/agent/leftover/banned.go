package leftover

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// probedPause is how long a node is left alone whose probe has neither started PostgreSQL nor a repair process.
const probedPause = 3 * time.Minute

// Banned is what is known of a node that its failures or the constraint of a rejoin keep stopped.
type Banned struct {
	Repairing string    `json:"repairing,omitempty"` // the value of crm.RepairingAttribute
	Since     time.Time `json:"since"`               // when that was first seen
	Probed    bool      `json:"probed,omitempty"`
}

// retryBanned has Pacemaker probe each banned node that shows no sign of a repair process. That clears its failures, so a start follows,
// and it resumes an interrupted repair.
func (f *Finder) retryBanned(ctx context.Context, cib crm.CIB, s crm.State) (failed error) {
	before, now := f.state.Get().Banned, map[string]Banned{}
	defer f.state.Update(func(st *State) { st.Banned = now })
	nodes, name := f.bannedNodes(cib, s), crm.RepairingAttribute(f.req.Instance)
	if len(nodes) == 0 {
		return nil
	}
	values, err := f.crm.PrivateOfAll(ctx, name)
	if err != nil {
		return err
	}
	record, _ := election.ParseRecord(cib.Record(f.req.Instance))
	for _, node := range nodes {
		seen, known := before[node]
		if !known || seen.Repairing != values[node] {
			seen = Banned{Repairing: values[node], Since: f.host.Now()}
		}
		if seen.Repairing != crm.RepairEnded(uint32(record.History.Timeline)) && !system.Within(f.host, seen.Since, seen.pause()) {
			f.log.Warnf("PostgreSQL on %s is kept stopped, and no repair process runs there: Pacemaker is told to probe it", node)
			failed = errors.Join(failed, f.crm.DeletePrivate(ctx, node, name), f.crm.Probe(ctx, f.req.Instance, node))
			seen = Banned{Since: f.host.Now(), Probed: true}
		}
		now[node] = seen
	}
	return failed
}

// pause returns how long the attribute must stay the same before a probe.
func (b Banned) pause() time.Duration {
	if b.Probed {
		return probedPause
	}
	return bannedInterval
}

// bannedNodes returns the other nodes that Pacemaker would run PostgreSQL on, but for their failures or the constraint of a rejoin.
// It leaves out one on which a person's rejoin runs.
func (f *Finder) bannedNodes(cib crm.CIB, s crm.State) (nodes []string) {
	r, _ := cib.Resource(f.req.Instance)
	if s.Maintenance || !s.Settled() {
		return nil
	}
	for _, n := range s.Nodes {
		byHand := slices.ContainsFunc(cib.CommandNotes(), func(note crm.CommandNote) bool { return note.Constraint == crm.RejoinID(r.Clone, n.Name) })
		wanted := n.Online && !n.Standby && !n.Maintenance && !n.Shutdown && n.Name != f.req.Node()
		if wanted && !byHand && s.IsStopped(r.Name, n.Name) && (s.IsBannedByFailures(r.Name, n.Name) || cib.HasRejoin(r.Clone, n.Name)) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}
