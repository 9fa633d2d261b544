package faults

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/internal/pg/wal"
)

const (
	titleWell    = "pgsqld-clone in cluster lab, 12:00:20 UTC: all is well"
	titleWarning = "pgsqld-clone in cluster lab, 12:00:20 UTC: 1 warning"
	titleProblem = "pgsqld-clone in cluster lab, 12:00:20 UTC: 1 problem"
)

func TestStatusWhileNobodyWrites(t *testing.T) {
	h := writer.History{Epoch: noon("12:00:00.000"), Attempts: []writer.Attempt{
		{Answered: time.Second, Kind: writer.Acknowledged},
		{Answered: 20 * time.Second, Kind: writer.InDoubt},
		{Answered: 40 * time.Second, Kind: writer.Acknowledged},
	}}
	for name, c := range map[string]struct {
		at                time.Duration
		title             string
		code              int
		breaches, remarks int
	}{
		"all is well":             {20 * time.Second, titleWell, 0, 1, 0},
		"only a warning":          {20 * time.Second, titleWarning, 0, 0, 1},
		"a problem":               {20 * time.Second, titleProblem, 1, 0, 0},
		"too early to know":       {10 * time.Second, titleWell, 0, 0, 0},
		"just before writes come": {38 * time.Second, titleWell, 0, 0, 0},
	} {
		from := h.Epoch.Add(c.at)
		v := Verdict{Node: "n1", From: from, Until: from.Add(time.Second), Title: c.title, Code: c.code}
		var f Finding
		statusTells(Evidence{VIP: h, Verdicts: []Verdict{v, v}}, Allowance{}, &f)
		assert.Len(t, f.Breaches, c.breaches, name)
		assert.Len(t, f.Remarks, c.remarks, name)
	}
}

func TestLosses(t *testing.T) {
	well, problem := Verdict{Title: titleWell}, Verdict{Title: titleProblem, Code: 1}
	invariants := func(all []Breach) (found []Invariant) {
		for _, b := range all {
			found = append(found, b.Invariant)
		}
		return found
	}
	for name, c := range map[string]struct {
		loss              *Loss
		verdict           Verdict
		breaches, remarks []Invariant
	}{
		"a lost slot, and all is well":    {slotLoss("n1", "lost", false), well, []Invariant{I12, I13}, nil},
		"a lost slot that status shows":   {slotLoss("n1", "lost", true), problem, []Invariant{I12}, nil},
		"a slot that was dropped":         {slotLoss("n1", "", false), well, []Invariant{I12, I13}, nil},
		"a slot that a failover has lost": {slotLoss("n2", "", true), Verdict{}, nil, []Invariant{I12}},
		"a limit that status shows":       {&Loss{Documented: true}, problem, nil, []Invariant{I12}},
		"a limit, and all is well":        {&Loss{Documented: true}, well, []Invariant{I13}, []Invariant{I12}},
	} {
		e, a := good()
		c.loss.Verdict = c.verdict
		e.Losses = []Loss{*c.loss}
		assert.Equal(t, c.breaches, invariants(breachesOf(e, a)), name)
		assert.Equal(t, c.remarks, invariants(remarksOf(e, a)), name)
	}
	e, a := good()
	loss := Loss{What: "a slot", Verdict: problem}
	e.Losses = []Loss{loss, loss}
	e.Losses[1].Verdict = well
	assert.Equal(t, []Invariant{I12, I13}, invariants(breachesOf(e, a)), "a loss counts once, and each verdict on it")
	for _, status := range []string{"reserved", "extended", "unreserved"} {
		assert.Nil(t, slotLoss("n1", status, false), status)
	}
}

func TestASoundStandbyIsPassedOver(t *testing.T) {
	ranked := time.Now()
	at := func(seconds time.Duration) time.Time { return ranked.Add(seconds * time.Second) }
	for name, c := range map[string]struct {
		sound NodeLog
		want  string
	}{
		"the same WAL":   {NodeLog{Votes: []Vote{{At: at(5), Position: wal.Position{LSN: 100}}}}, "n3"},
		"less WAL":       {NodeLog{Votes: []Vote{{At: at(5), Position: wal.Position{LSN: 99}}}}, ""},
		"it has no vote": {NodeLog{}, ""},
		"it has restarted": {
			NodeLog{Starts: []time.Time{at(4)}, Votes: []Vote{{At: at(5), Position: wal.Position{LSN: 100}}}}, "",
		},
	} {
		logs := map[string]NodeLog{"n3": c.sound, "n2": {
			Votes:      []Vote{{At: at(5), Candidate: true, Position: wal.Position{LSN: 100}}},
			Promotions: []Promotion{{At: at(6)}},
		}}
		assert.Equal(t, c.want, lack{node: "n2", ranked: ranked}.passedOver(logs, []string{"n2", "n3"}), name)
	}
}
