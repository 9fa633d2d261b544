package rolechanges

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
)

var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

func entry(action string, after time.Duration) journal.Entry {
	return journal.Entry{Time: noon.Add(after), Took: 300 * time.Millisecond, Node: "n1", Action: action}
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

// call returns the notification before a node's demotion.
func call(node string, after int, planned bool) journal.Entry {
	e := entry("notify", seconds(after))
	e.Phase, e.Demotes, e.Planned = "pre-demote", []string{node}, planned
	return e
}

func promotion(from, to string, after int, cause election.Cause) Promotion {
	return Promotion{
		Timeline: wal.Timeline(after), Time: noon.Add(seconds(after)), From: from, To: to, Cause: cause,
		Belongs: InHistory,
	}
}

func onN1(entries ...journal.Entry) Sources {
	return Sources{Node: "n1", Resource: crm.Resource{Name: "pgsqld"}, Journal: entries, Taken: noon.Add(time.Hour)}
}

// A change begins when the primary stopped serving, and not with an earlier attempt that left it its role.
func TestWhenAChangeBegan(t *testing.T) {
	degraded := entry("monitor", 0)
	degraded.Code, degraded.Text = journal.CodeDegraded, "it cannot be asked"
	voted := entry("notify", seconds(19))
	voted.Phase = "pre-promote"
	elsewhere := call("n2", 0, true)
	elsewhere.Promotes = []string{"n3"}
	fenced := []crm.Fencing{{Action: "reboot", Target: "n2", Status: "success", Completed: noon.Add(seconds(19))}}
	for name, c := range map[string]struct {
		before   []journal.Entry
		cause    election.Cause
		fencings []crm.Fencing
		want     int
	}{
		"an aborted switchover": {[]journal.Entry{call("n2", 0, true), call("n2", 18, true)},
			election.CauseMoved, nil, 18},
		"in a journal without the cause": {[]journal.Entry{call("n2", 0, false), call("n2", 18, false)},
			election.CauseMoved, nil, 18},
		"before the cause is noted": {[]journal.Entry{call("n2", 0, false), call("n2", 18, true)}, "", nil, 18},
		"standby mode, twice": {[]journal.Entry{call("n2", 0, false), call("n2", 18, false)},
			election.CauseStandby, nil, 18},
		"aborted, then the node's loss": {[]journal.Entry{call("n2", 0, true), call("n2", 18, false)},
			election.CauseFenced, fenced, 18},
		"a fencing that takes long": {[]journal.Entry{call("n2", 0, false), call("n2", 18, false)},
			election.CauseFenced, fenced, 0},
		"no demotion, only votes":  {[]journal.Entry{voted}, election.CauseNoPrimary, nil, 19},
		"the last call is missing": {[]journal.Entry{elsewhere}, election.CauseMoved, nil, 20},
		"a degraded monitor":       {[]journal.Entry{degraded}, election.CauseNoPrimary, nil, 20},
	} {
		s := onN1(append(c.before, entry("promote", seconds(20)))...)
		s.State.Fencings = c.fencings
		changes := s.Changes([]Promotion{promotion("n2", "n1", 20, c.cause)}, false)
		require.Len(t, changes, 1, name)
		assert.Equal(t, noon.Add(seconds(c.want)), changes[0].From, name)
	}
}

// A promotion that only the record tells of is not taken for a later one of the same node.
func TestChangesInQuickSuccession(t *testing.T) {
	s := onN1(call("n2", 19, true), entry("promote", seconds(20)))
	changes := s.Changes([]Promotion{
		promotion("n2", "n1", 2, election.CauseMoved), promotion("n1", "n2", 10, election.CauseMoved),
		promotion("n2", "n1", 20, election.CauseMoved),
	}, false)
	var timelines []wal.Timeline
	for _, c := range changes {
		timelines = append(timelines, c.Promotion.Timeline)
	}
	require.Equal(t, []wal.Timeline{20, 10, 2}, timelines)
}

func TestScoresBeforeAChange(t *testing.T) {
	read := func(after int, scores map[string]int) journal.Entry {
		e := entry(journal.CauseAction, seconds(after))
		e.Scores = scores
		return e
	}
	earlier, late := read(5, map[string]int{"n4": 1}), read(21, map[string]int{"n1": 1001})
	for name, c := range map[string]struct {
		journal []journal.Entry
		want    map[string]int
	}{
		"the primary is lost": {[]journal.Entry{
			earlier, call("n2", 10, false), read(11, map[string]int{"n1": 1000, "n3": 990}),
		},
			map[string]int{"n1": 1000, "n2": 1001, "n3": 990}},
		"a candidate has stepped aside": {
			[]journal.Entry{
				call("n2", 10, false), read(11, map[string]int{"n1": 990, "n2": -1000, "n3": 1000}),
				read(15, map[string]int{"n1": 1000, "n3": 1}),
			},
			map[string]int{"n1": 1000, "n2": -1000, "n3": 1}},
		"none of this change": {[]journal.Entry{earlier, call("n2", 10, false)}, nil},
	} {
		s := onN1(append(c.journal, entry("promote", seconds(20)), late)...)
		assert.Equal(t, c.want,
			s.Changes([]Promotion{promotion("n2", "n1", 20, election.CauseFenced)}, false)[0].Scores, name)
	}
}

func TestAVacancyDoesNotBeginWithTheTroubleOfAStandby(t *testing.T) {
	failed := entry("monitor", seconds(30))
	failed.Code, failed.Text = codeNotRunning, "it is stopped"
	s := onN1(failed)
	s.State.Fencings = []crm.Fencing{{Action: "reboot", Target: "n2", Status: "success",
		Completed: noon.Add(seconds(60))}}
	changes := s.Changes([]Promotion{promotion("n1", "n2", 2, election.CauseMoved)}, true)
	assert.Equal(t, noon.Add(seconds(60)), changes[0].From)

	voted := entry("notify", seconds(1))
	voted.Phase = "pre-promote"
	s.Journal = []journal.Entry{voted, failed}
	s.CIB.Properties = map[string]string{
		crm.PropertyName("pgsqld"): "serial=1 timeline=2 node=n2 from=1@0/10 sync=n2:0",
	}
	assert.Equal(t, noon.Add(seconds(60)), s.Changes(nil, true)[0].From, "the promotion of n2 is not known")
}
