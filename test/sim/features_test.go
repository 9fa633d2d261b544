package sim

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/metadata"
)

// features tells for each kind of node or of cluster whether a plan has it.
var features = map[string]func(Plan) bool{
	"never-primary": func(p Plan) bool { return len(p.Setup.Ranks.Banned) > 0 },
	"priority":      func(p Plan) bool { return len(p.Setup.Ranks.Priority) > 0 },
	"nosync":        func(p Plan) bool { return p.Setup.Unequal.NoSync != "" },
	"delayed":       func(p Plan) bool { return p.Setup.Unequal.Delayed != "" },
	"voting":        func(p Plan) bool { return p.Setup.Unequal.Voter != "" },
	"cascading":     func(p Plan) bool { return len(p.Setup.Upstreams) > 0 },
	"cascading-unequal": func(p Plan) bool {
		return len(p.Setup.Upstreams) > 0 && p.Setup.Unequal != Unequal{}
	},
	"init":              func(p Plan) bool { return p.Setup.Init },
	"watchdog":          func(p Plan) bool { return p.Setup.Watchdog },
	"first-level":       func(p Plan) bool { return p.Setup.FirstLevel },
	"outsider":          func(p Plan) bool { return p.Setup.Outsider },
	"logical":           func(p Plan) bool { return p.Setup.LogicalFailover },
	"long-transactions": func(p Plan) bool { return p.Setup.LongTransactions },
	"busy-rewinds":      func(p Plan) bool { return p.Setup.BusyRewinds && p.Setup.Repair != "" },
	"disks": func(p Plan) bool {
		return slices.ContainsFunc(p.Faults, func(f Fault) bool { return slices.Contains(diskKinds, f.Kind) })
	},
	"archive-away": func(p Plan) bool {
		return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == ArchiveAway })
	},
	"lost-state": func(p Plan) bool {
		return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == StateLost })
	},
	"cut-record": func(p Plan) bool {
		return slices.ContainsFunc(p.Faults, func(f Fault) bool { return slices.Contains(largeRecords, f.Kind) })
	},
	"late-checkpointer": func(p Plan) bool {
		return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == BusyCheckpointer })
	},
	"defaults": func(p Plan) bool { return p.Setup.Sync == metadata.SyncAuto },
	"removal": func(p Plan) bool {
		return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == Removal })
	},
	"outage": func(p Plan) bool {
		return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == Outage })
	},
	"site": func(p Plan) bool {
		return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == SiteFollow })
	},
}

func TestSeedsDrawEachFeature(t *testing.T) {
	t.Parallel()
	const seeds = 5000
	drawn := map[string]int{}
	for seed := range uint64(seeds) {
		plan := NewPlan(seed)
		for name, has := range features {
			if has(plan) {
				drawn[name]++
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(features)) {
		t.Logf("%s: %.1f%%", name, 100*float64(drawn[name])/seeds)
		assert.Greater(t, drawn[name], seeds/20, name)
	}
}
