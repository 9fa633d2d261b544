package crm

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// ArchiveGap is WAL that was not known to be archived, and that a new primary did not have. It is a cluster property,
// so that it outlives every node. Each gap has its own, so that no node's write can undo the note of another gap.
// A closed gap keeps its property, so that a note which the CIB has lost can be told from it.
type ArchiveGap struct {
	FoundOn uint32 // the timeline of the primary that has found it

	// From is the first missing segment, and To is the first one after the gap. Both are empty once it is closed.
	From, To string
}

const (
	archiveGapPrefix = "pgsqlms.archive-gap-"
	archiveGapClosed = "closed"
)

// Property returns the name of the gap's cluster property. The dot is as in RepairsProperty.
func (g ArchiveGap) Property(resource string) string {
	return fmt.Sprintf("%s%d-%s", archiveGapPrefix, g.FoundOn, resource)
}

// Value returns the value of that property.
func (g ArchiveGap) Value() string {
	return cmp.Or(strings.TrimSpace(g.From+" "+g.To), archiveGapClosed)
}

// ArchiveGaps returns the open gaps that are noted for a resource.
func (c CIB) ArchiveGaps(resource string) (gaps []ArchiveGap) {
	for _, name := range slices.Sorted(maps.Keys(c.Properties)) {
		if g, found := archiveGapNamed(name, resource); found && c.Properties[name] != archiveGapClosed {
			g.From, g.To, _ = strings.Cut(c.Properties[name], " ")
			gaps = append(gaps, g)
		}
	}
	return gaps
}

func archiveGapNamed(name, resource string) (g ArchiveGap, found bool) {
	number, _, _ := strings.Cut(strings.TrimPrefix(name, archiveGapPrefix), "-")
	timeline, _ := strconv.ParseUint(number, 10, 32) // the comparison fails for any other name
	g.FoundOn = uint32(timeline)
	return g, name == g.Property(resource)
}

// SetArchiveGap notes a gap, or that it is closed. Pacemaker then aborts a running transition and computes a new one.
func (c *Cluster) SetArchiveGap(ctx context.Context, resource string, g ArchiveGap) error {
	return c.setClusterProperty(ctx, g.Property(resource), g.Value())
}

// CloseCommand returns the command with which an administrator closes the gap.
func (g ArchiveGap) CloseCommand(resource string) []string {
	return []string{
		"crm_attribute", "--set-name", propertySet, "--name", g.Property(resource), "--update", archiveGapClosed,
	}
}
