package leftover

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// Beside a primary, the pause between two probes of a node doubles from firstProbePause to longestProbePause, so that
// an instance which keeps failing is not restarted in a loop. A node that has needed no probe for probesRemembered
// begins anew.
const (
	firstProbePause   = time.Minute
	longestProbePause = 30 * time.Minute
	probesRemembered  = 2 * longestProbePause
)

// Banned is what is known of a node that its failures or the constraint of a rejoin keep stopped.
type Banned struct {
	Repairing string    `json:"repairing,omitempty"` // the value of crm.RepairingAttribute
	Since     time.Time `json:"since"`               // when that was first seen
}

// Probes is when a node was last probed, and how long it is left alone after that.
type Probes struct {
	Last  time.Time     `json:"last"`
	Pause time.Duration `json:"pause"`
}

// retryBanned has Pacemaker probe each banned node that shows no sign of a repair process. That clears its failures, so
// a start follows, and it resumes an interrupted repair.
//
// This covers a killed repair process, migration-threshold and a hard error. failure-timeout instead would need a
// change of existing clusters, would not lift a rejoin's constraint, and would start a diverged node again and again.
func (f *Finder) retryBanned(ctx context.Context, cib crm.CIB, s crm.State) (failed error) {
	before, now := f.State.Get().Banned, map[string]Banned{}
	defer f.State.Update(func(st *State) { st.Banned = now })
	nodes := f.bannedNodes(cib, s)
	if len(nodes) == 0 {
		return nil
	}
	values, err := f.CRM.PrivateOfAll(ctx, crm.RepairingAttribute(f.Req.Instance))
	if err != nil {
		return err
	}
	record, _ := election.ParseRecord(cib.Record(f.Req.Instance))
	hasPrimary := len(s.Promoted(f.Req.Instance)) > 0 // otherwise the election may need any node's vote
	for _, node := range nodes {
		seen, known := before[node]
		if !known || seen.Repairing != values[node] {
			seen = Banned{Repairing: values[node], Since: f.Host.Now()}
		}
		if !system.Within(f.Host, seen.Since, bannedInterval) && (!hasPrimary || !f.isLeftAlone(node, seen, record)) {
			failed = errors.Join(failed, f.probe(ctx, cib, node, seen))
			seen = Banned{Since: f.Host.Now()}
		}
		now[node] = seen
	}
	return failed
}

// isLeftAlone reports whether a node is not to be started now beside a primary.
//
// That is a node whose repair has given up, that would take the role back and fail again, or whose pause is not over.
func (f *Finder) isLeftAlone(node string, seen Banned, record election.Record) bool {
	probes := f.State.Get().Probes[node]
	return seen.Repairing == crm.RepairEnded(uint32(record.History.Timeline)) || record.KeepsFailingBack(node) ||
		system.Within(f.Host, probes.Last, probes.Pause)
}

// probe has a node probed, unless it may run PAF, whose failures are left to the administrator.
func (f *Finder) probe(ctx context.Context, cib crm.CIB, node string, seen Banned) error {
	if seen.Repairing == "" {
		versions, err := f.CRM.PrivateOfAll(ctx, crm.VersionAttribute(f.Req.Instance))
		if err != nil || versions[node] == "" && !f.hasLostAttributes(cib, node) {
			return err
		}
	}
	f.Log.Warnf("PostgreSQL on %s is kept stopped, and no repair process runs there: Pacemaker is told to probe it",
		node)
	f.State.Update(func(st *State) {
		next := Probes{Last: f.Host.Now(), Pause: firstProbePause}
		if last := st.Probes[node]; system.Within(f.Host, last.Last, probesRemembered) {
			next.Pause = min(2*last.Pause, longestProbePause)
		}
		all := map[string]Probes{}
		maps.Copy(all, st.Probes)
		all[node], st.Probes = next, all
	})
	return errors.Join(f.CRM.DeletePrivate(ctx, node, crm.RepairingAttribute(f.Req.Instance)),
		f.CRM.Probe(ctx, f.Req.Instance, node))
}

// hasLostAttributes reports whether a node without a version has a rejoin's constraint. Its attrd was then restarted,
// and no action follows there that would publish the version again.
func (f *Finder) hasLostAttributes(cib crm.CIB, node string) bool {
	r, _ := cib.Resource(f.Req.Instance)
	return cib.AwaitsRepair(r.Clone, node)
}

// bannedNodes returns the other nodes that Pacemaker would run PostgreSQL on, but for their failures or the constraint
// of a rejoin or a rebuild. It leaves out one on which a person's rejoin runs.
func (f *Finder) bannedNodes(cib crm.CIB, s crm.State) (nodes []string) {
	r, _ := cib.Resource(f.Req.Instance)
	if s.Maintenance || !s.Settled() {
		return nil
	}
	for _, n := range s.Nodes {
		byHand := slices.ContainsFunc(cib.CommandNotes(), func(note crm.CommandNote) bool {
			return note.ID == crm.RejoinID(r.Clone, n.Name)
		})
		wanted := n.Online && !n.Standby && !n.Maintenance && !n.Shutdown && n.Name != f.Req.Node()
		if wanted && !byHand && s.IsStopped(r.Name, n.Name) &&
			(s.IsBannedByFailures(r.Name, n.Name) || cib.AwaitsRepair(r.Clone, n.Name)) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}
