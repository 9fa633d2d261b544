package score

import (
	"context"
	"maps"
	"slices"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/sys/failpoint"
)

// apply writes the score that an event gives one node, if any, and reports whether there was one.
func (sc *Scorer) apply(ctx context.Context, node string, e Event, current Current) (written bool, err error) {
	score, write := For(e, current)
	if !write {
		return false, nil
	}
	sc.Log.Debugf("promotion score of %s: %d", node, score)
	return true, sc.CRM.SetScore(ctx, node, sc.Req.Instance, score)
}

// applyAll writes the scores that events give several nodes. current is nil if the scores have not been read.
func (sc *Scorer) applyAll(ctx context.Context, events map[string]Event, current map[string]int) error {
	want := map[string]int{}
	for node, e := range events {
		if score, write := For(e, currentOf(current, node)); write {
			want[node] = score
		}
	}
	return sc.write(ctx, current, want)
}

// write logs and writes the scores that differ. It writes them concurrently, so that Pacemaker computes fewer
// transitions.
func (sc *Scorer) write(ctx context.Context, have, want map[string]int) error {
	var differ []string
	for _, node := range slices.Sorted(maps.Keys(want)) {
		if !currentOf(have, node).is(want[node]) {
			sc.Log.Infof("promotion score of %s: %d", node, want[node])
			differ = append(differ, node)
		}
	}
	return parallel.Each(differ, func(node string) error {
		err := sc.CRM.SetScore(ctx, node, sc.Req.Instance, want[node])
		failpoint.Hit("monitor-score")
		if have == nil {
			failpoint.Hit("notify-score") // between two scores that are written together
		}
		return err
	})
}

// await waits until the CIB has the score that an event gives a node. By then the DC knows of it, or is about to. If it
// starts the old transition's promotion all the same, that promotion is refused.
func (sc *Scorer) await(ctx context.Context, node string, e Event) error {
	score, _ := For(e, unread)
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	return timing.Poll(ctx, timing.AttrdPollInterval, func() (bool, error) {
		stored, ok, err := sc.CRM.StoredScore(ctx, node, sc.Req.Instance)
		return ok && stored == score, err
	})
}
