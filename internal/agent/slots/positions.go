package slots

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// attrSlots is a private node attribute: a primary's: from where its slots keep WAL for each member; see slotPlaces.
const attrSlots = "slots"

// slotPlaces are from where a primary keeps WAL for each member, by the names of the slots. Its own place is there, too.
type slotPlaces struct {
	timeline wal.Timeline
	from     map[string]wal.LSN
}

// String is how the primary's node attribute has it: "3 pgsqlms_n1=0/5000028 pgsqlms_n2=0/5000060".
func (p slotPlaces) String() string {
	words := []string{p.timeline.String()}
	for _, name := range slices.Sorted(maps.Keys(p.from)) {
		words = append(words, name+"="+p.from[name].String())
	}
	return strings.Join(words, " ")
}

func parseSlotPlaces(text string) (p slotPlaces, err error) {
	first, rest, _ := strings.Cut(text, " ")
	if p.timeline, err = wal.ParseTimeline(first); err != nil {
		return p, err
	}
	p.from = map[string]wal.LSN{}
	for _, word := range strings.Fields(rest) {
		name, at, _ := strings.Cut(word, "=")
		if !pg.IsMemberSlot(name) {
			return p, fmt.Errorf("%q is no slot of a member", name)
		}
		if p.from[name], err = wal.ParseLSN(at); err != nil {
			return p, err
		}
	}
	return p, nil
}

// publish writes this node's private attribute, if there is something new.
func (sl *Manager) publish(ctx context.Context, self string, places slotPlaces) error {
	text, m := places.String(), sl.state.Get()
	if m.SlotsPublished == text && system.Within(sl.host, m.SlotsPublishedAt, timing.RepublishInterval) {
		return nil
	}
	if err := sl.crm.SetPrivate(ctx, self, sl.req.Attribute(attrSlots), text); err != nil {
		return err
	}
	sl.state.Update(func(m *State) { m.SlotsPublished, m.SlotsPublishedAt = text, sl.host.Now() })
	return nil
}

// published are the latest primary's.
func (sl *Manager) published(ctx context.Context) (last slotPlaces, err error) {
	values, err := sl.crm.PrivateOfAll(ctx, sl.req.Attribute(attrSlots))
	for node, text := range values {
		told, err := parseSlotPlaces(text)
		if err != nil {
			return last, fmt.Errorf("the slots of %s: %w", node, err)
		}
		if told.timeline > last.timeline {
			last = told
		}
	}
	return last, err
}
