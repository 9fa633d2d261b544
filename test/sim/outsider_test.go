package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/metadata"
)

// The standby of two nodes takes over without the lost primary, also with commits that only the outsider has.
func TestAnOutsiderStandsIn(t *testing.T) {
	t.Parallel()
	const list = "FIRST 1 (n1, n2, barman)"
	calm, later := Trigger{Calm: true, Delay: 10 * time.Second}, Trigger{Delay: 20 * time.Second}
	lost := Fault{When: later, Kind: PowerLoss, Target: Primary, For: Forever}
	away := Fault{When: calm, Kind: StandbyMode, Target: Standby, For: 50 * time.Second}
	for name, c := range map[string]struct {
		sync   string
		faults []Fault
	}{
		"primary lost":         {"", []Fault{lost}},
		"primary lost, prefer": {metadata.SyncPrefer, []Fault{lost}},
		"both":                 {"", []Fault{away, lost}},
		"both, strict":         {metadata.SyncStrict, []Fault{away, lost}},
		"both, many segments": {"", []Fault{
			away, {When: Trigger{Delay: 5 * time.Second}, Kind: BulkWrite, Target: Primary}, lost,
		}},
		"both, out of reach": {"", []Fault{away, {Kind: ArchiveCut, Target: Primary, For: 2 * time.Minute}, lost}},
		"outsider behind": {"", []Fault{
			{When: calm, Kind: OutsiderStops, Target: Primary, For: 50 * time.Second}, lost,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := DefaultSetup()
			s.Nodes, s.Outsider, s.List = 2, true, list
			if c.sync != "" {
				s.List, s.Sync, s.SyncStandbys = "", c.sync, list
			}
			// Time passes before the primary is back.
			pause := Fault{When: Trigger{Delay: 3 * time.Minute}, Kind: AbortTransition, Target: Standby}
			r := Play(t, Plan{Seed: 1, Setup: s, Faults: append(c.faults, pause)}, Brief)
			require.Nil(t, r.Violation, r.Report(reportLines))
			require.Equal(t, 1, r.Failovers+r.Switchovers, r.Report(reportLines))
			require.Less(t, r.LongestGap, 3*time.Minute)
		})
	}
}

// The archive is lost just after a trial. The node that has made it nominates another one, whose restart does not make
// it forget that.
func TestOneTrialLeadsToOneRefusedPromotion(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		s := DefaultSetup()
		s.Nodes, s.Outsider, s.List = 3, true, "FIRST 1 (n1, n2, n3, barman)"
		s.Ranks.Priority = map[string]int{"n1": 3, "n3": 2}
		r := Play(t, Plan{Seed: seed, Setup: s, Faults: []Fault{
			{When: Trigger{Calm: true, Delay: 10 * time.Second}, Kind: ArchiveCut, Target: Primary,
				For: 40 * time.Second, Choice: seed},
			{Kind: PowerLoss, Target: Primary, For: Forever},
			{When: Trigger{Delay: 39 * time.Second}, Kind: AbortTransition, Target: Standby},
			{When: Trigger{Process: "monitor", Call: "SetScore", Nth: 1}, Kind: ArchiveCut, Target: Primary,
				For: time.Minute, Choice: seed},
			{When: Trigger{Delay: 80 * time.Second}, Kind: AbortTransition, Target: Standby},
		}}, Brief)
		report := r.Report(len(r.Timeline))
		require.Nil(t, r.Violation, report)
		require.Equal(t, 1, r.Failovers, report)
		require.LessOrEqual(t, strings.Count(report, ": 1 not promoted"), s.Nodes,
			"the first, and one for each standby's trial: %s", report)
	}
}
