package slots

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// positions are the LSNs from which a primary keeps WAL for each member, by slot name. They include the primary's own.
type positions struct {
	timeline wal.Timeline
	from     map[string]wal.LSN
}

// String returns the value of the attribute, such as "3 pgsqlms_n1=0/5000028 pgsqlms_n2=0/5000060".
func (p positions) String() string {
	words := []string{p.timeline.String()}
	for _, name := range slices.Sorted(maps.Keys(p.from)) {
		words = append(words, name+"="+p.from[name].String())
	}
	return strings.Join(words, " ")
}

// parsePositions parses what String returns. valid says which names may occur.
func parsePositions(text string, valid func(name string) bool) (p positions, err error) {
	first, rest, _ := strings.Cut(text, " ")
	if p.timeline, err = wal.ParseTimeline(first); err != nil {
		return p, err
	}
	p.from = map[string]wal.LSN{}
	for word := range strings.FieldsSeq(rest) {
		name, at, _ := strings.Cut(word, "=")
		if !valid(name) {
			return p, fmt.Errorf("%q is no such slot", name)
		}
		if p.from[name], err = wal.ParseLSN(at); err != nil {
			return p, err
		}
	}
	return p, nil
}

// readPositions returns the positions of the members' slots.
func (sl *Manager) readPositions(ctx context.Context) (positions, error) {
	return sl.readLatest(ctx, attribute.Slots.Name, query.IsMemberSlot)
}

// readLatest returns the positions that the primary with the highest timeline has published in an attribute.
func (sl *Manager) readLatest(ctx context.Context, name string, valid func(string) bool) (last positions, err error) {
	values, err := sl.CRM.PrivateOfAll(ctx, sl.Req.Attribute(name))
	for node, text := range values {
		p, err := parsePositions(text, valid)
		if err != nil {
			return last, fmt.Errorf("the slots of %s: %w", node, err)
		}
		if p.timeline > last.timeline {
			last = p
		}
	}
	return last, err
}
