package alert

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// awaitRecord waits until the record shows the promotion as complete. Until then the record's node is the previous
// primary; afterwards that is found among the past promotions. by is another node that was promoted since, and usually
// empty.
func (a *alerter) awaitRecord(ctx context.Context, cib crm.CIB, r crm.Resource) (c roleChange, by string) {
	c = roleChange{cluster: cib.Properties["cluster-name"], resource: r.Name, to: a.node, at: a.at,
		ids: []string{eventID(a.node, a.at)}}
	event := c.ids
	ctx, cancel := context.WithTimeout(ctx, a.wait)
	defer cancel()
	text := cib.Record(r.Name)
	begun := false
	for {
		switch p := progressOf(text, a.node); {
		case p.ended:
			c.serial, c.ended = p.record.Serial, true
			c.timeline, c.lsn = p.record.History.Timeline.String(), p.record.History.Parent().End.String()
			c.ids = append(event, changeID(p.record.Serial, a.node))
			c.why = lastPromotion(cib, r, text, p.record.History)
			if !begun {
				c.from = primaryBefore(p.record)
			}
			return c, ""
		case p.begun:
			begun = true
			c.serial = p.record.Serial
			c.from, c.ids = p.record.Node, append(event, changeID(p.record.Serial+1, a.node))
		case text == "":
			begun = true // the first promotion: there was no primary
		default:
			if by = a.supersededBy(ctx, c, p.record); by != "" {
				return c, by
			}
		}
		if runner.Pause(ctx, recordEvery) != nil {
			a.log.Warnf(
				"alert: the promotion record does not tell of the %s within %s: the hook is not told the timeline", c,
				a.wait)
			return c, ""
		}
		if now, _, err := a.Cluster.Property(ctx, r.Name); err == nil {
			text = now
		}
	}
}

// lastPromotion returns what pgsqlms history has for the last promotion of a record, which may be newer than the CIB.
func lastPromotion(cib crm.CIB, r crm.Resource, record string, last wal.History) rolechanges.Promotion {
	cib.Properties = maps.Clone(cib.Properties)
	cib.Properties[crm.PropertyName(r.Name)] = record
	for _, p := range (rolechanges.Sources{Resource: r, CIB: cib}).Promotions() {
		if p.Timeline == last.Timeline {
			return p
		}
	}
	return rolechanges.Promotion{}
}

// supersededBy returns the node that was promoted after c, given a record that does not name c's node; empty for none.
// If the record has shown c, a higher serial proves it. Otherwise the record may be older than c, as in a rebuilt
// cluster, and Pacemaker's state decides.
func (a *alerter) supersededBy(ctx context.Context, c roleChange, r election.Record) string {
	if r.Node == "" || r.Node == c.to {
		return ""
	}
	if c.serial != 0 {
		if r.Serial > c.serial {
			return r.Node
		}
		return ""
	}
	state, err := a.Cluster.State(ctx)
	primaries := state.Primaries(c.resource)
	if err != nil || len(primaries) == 0 || slices.Contains(primaries, c.to) {
		return ""
	}
	return strings.Join(primaries, ", ")
}

// recheckRecord reads the record once more, and returns a node that has superseded c. The wait for the record, or for
// another alert, may have taken seconds.
func (a *alerter) recheckRecord(ctx context.Context, c roleChange) (by string) {
	ctx, cancel := context.WithTimeout(ctx, lastRecordWait)
	defer cancel()
	text, _, err := a.Cluster.Property(ctx, c.resource)
	if p := progressOf(text, c.to); err == nil && !p.begun && !p.ended {
		return a.supersededBy(ctx, c, p.record)
	}
	return ""
}

// eventID identifies a promotion by Pacemaker's event.
func eventID(node string, at time.Time) string {
	return fmt.Sprintf("node=%s at=%d", node, at.UnixMicro())
}

// isEventID reports whether an ID is an eventID rather than a changeID. No node name contains a space.
func isEventID(id string) bool { return strings.Contains(id, " at=") }

// changeID identifies a promotion by the record's serial, which every completed promotion increments.
func changeID(serial uint64, node string) string {
	return fmt.Sprintf("node=%s serial=%d", node, serial)
}

// promotionProgress is the state of a node's promotion in the record.
type promotionProgress struct {
	record       election.Record
	begun, ended bool
}

func progressOf(text, node string) (p promotionProgress) {
	r, err := election.ParseRecord(text)
	if err != nil {
		return p
	}
	p.record = r
	for _, next := range r.Next {
		p.begun = p.begun || next.Rule.Primary == node
	}
	p.ended = !p.begun && r.Node == node
	return p
}

// primaryBefore returns the primary before the record's last promotion; empty if it is unknown.
func primaryBefore(r election.Record) string {
	if len(r.Past) > 0 && r.Past[0].Timeline == r.History.Timeline {
		return r.Past[0].From
	}
	return ""
}
