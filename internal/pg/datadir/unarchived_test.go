package datadir

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/wal"
)

func TestOnlyTheClustersWALIsForTheArchive(t *testing.T) {
	const (
		t1, t2, t3, t4, t5 = "0000000100000000000000", "0000000200000000000000", "0000000300000000000000", "0000000400000000000000", "0000000500000000000000"
		segment            = 16 << 20
	)
	// Timeline 3 is one that a lost node has begun, and the cluster has skipped.
	history := wal.History{
		Timeline: 4, Ancestors: []wal.Ancestor{{Timeline: 1, End: 0x3000090}, {Timeline: 2, End: 0x6000000}},
	}
	for name, c := range map[string]struct {
		left             wal.Position
		segment          uint64
		shared, diverged []string
	}{
		"a fork within a segment": {
			wal.Position{Timeline: 1, LSN: 0x3000090}, segment,
			[]string{t1 + "01", t1 + "02", t1 + "02.00000028.backup"}, []string{t1 + "03", t1 + "04"},
		},
		"a fork between two segments": {
			wal.Position{Timeline: 2, LSN: 0x6000000}, segment,
			[]string{t1 + "02", t1 + "03.partial", "00000002.history", t2 + "03", t2 + "05"}, []string{
				t1 + "03", t2 + "06",
			},
		},
		"a timeline that was skipped": {
			wal.Position{Timeline: 2, LSN: 0x6000000}, segment,
			[]string{t2 + "05"}, []string{t2 + "06.partial", "00000003.history", t3 + "06", t3 + "07"},
		},
		"promoted by hand": {
			wal.Position{Timeline: 4, LSN: 0x8000100}, segment,
			[]string{"00000004.history", t4 + "07"}, []string{t4 + "08.partial", "00000005.history", t5 + "08"},
		},
		"another timeline of the same number": {
			wal.Position{Timeline: 1, LSN: 0x2000100}, segment,
			[]string{t1 + "01"}, []string{t1 + "02.partial", "00000002.history", t2 + "02", t2 + "03"},
		},
		"not compared": {wal.Position{}, segment, []string{t1 + "02", t2 + "05", t4 + "09"}, []string{
			t1 + "03", t2 + "06", t3 + "06",
		}},
		"small segments": {wal.Position{Timeline: 1, LSN: 0x3000090}, 1 << 20, []string{t1 + "03", t1 + "2F"},
			[]string{t1 + "30"}},
		"unknown size": {wal.Position{}, 0, nil, []string{t1 + "02"}},
	} {
		shared, diverged := ClusterWAL{History: history, Segment: c.segment, Left: c.left}.Split(
			append(c.shared, c.diverged...))
		assert.Equal(t, c.shared, shared, name)
		assert.Equal(t, c.diverged, diverged, name)
	}
}
