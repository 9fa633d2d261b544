package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
)

// good is the evidence of a failover from n1 to n2 that went as it should: n1 fenced, n2 promoted after n3 had voted,
// all rows there.
func good() (Evidence, Allowance) {
	epoch := noon("12:00:00.000")
	h := writer.History{Epoch: epoch}
	add := func(id int64, from, to int, node string) {
		h.Attempts = append(h.Attempts, writer.Attempt{
			ID: id, Writer: "vip", Sent: ms(from), Answered: ms(to), Kind: writer.Acknowledged, Node: node,
		})
	}
	add(1, 0, 10, "n1")
	add(2, 1000, 1010, "n1")
	h.Attempts = append(h.Attempts, writer.Attempt{
		ID: 3, Writer: "vip", Sent: ms(2000), Answered: ms(2300), Kind: writer.InDoubt,
	})
	h.Attempts = append(h.Attempts, writer.Attempt{
		ID: 4, Writer: "vip", Sent: ms(3000), Answered: ms(3300), Kind: writer.Refused,
	})
	add(5, 6000, 6010, "n2")
	add(6, 7000, 7010, "n2")
	e := Evidence{
		Mode: Sync, Fault: noon("12:00:01.500"), Before: "n1", After: "n2", VIP: h, All: h,
		Changes: []time.Time{noon("12:00:01.500")},
		Stored:  map[int64]struct{}{1: {}, 2: {}, 3: {}, 5: {}, 6: {}},
		Logs: map[string]NodeLog{
			"n1": {Starts: []time.Time{noon("12:00:10.000")}, Crashed: []time.Time{noon("12:00:10.000")}},
			"n2": {Promotions: []Promotion{{At: noon("12:00:05.000"), Timeline: 2}},
				Votes: []Vote{{At: noon("12:00:04.900"), Candidate: true, Position: position(1, "0/5000")}}},
			"n3": {Votes: []Vote{{At: noon("12:00:04.800"), Position: position(1, "0/5000")}}},
		},
		Fencings: []lab.Fencing{{Asked: noon("12:00:03.000"), Answered: noon("12:00:04.000"), Victim: "n1", By: "n3"}},
		Copies:   []Copy{{Node: "n2", Rows: 5, Sum: "x", History: "h"}, {Node: "n3", Rows: 5, Sum: "x", History: "h"}},
		Whole:    10 * time.Second,
	}
	a := Allowance{
		AsyncLoss: true, Promotions: Exactly(1), Starts: each(1, "n1"), Fencings: each(1, "n1"), FencedFirst: "n1",
		Serve: 10 * time.Second, Whole: 20 * time.Second,
	}
	return e, a
}

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func breachesOf(e Evidence, a Allowance) []Breach {
	var all []Breach
	for _, f := range Check(e, a) {
		all = append(all, f.Breaches...)
	}
	return all
}

func TestAGoodFailover(t *testing.T) {
	e, a := good()
	findings := Check(e, a)
	require.Len(t, findings, len(Invariants))
	figures := map[Invariant]string{}
	for _, f := range findings {
		assert.Empty(t, f.Breaches)
		assert.Empty(t, f.Remarks)
		figures[f.Invariant] = f.Figure
	}
	assert.Equal(t, map[Invariant]string{
		I1: "0 lost of 4, 1 in doubt", I2: "0 overlapping", I3: "1 elections", I4: "2 alike, 0 diverged",
		I5: "all streamed", I6: "gap 5.0 of 10 s, whole 10.0 of 20 s, back 4.5 of 60 s",
		I7: "1 timelines, starts n1:1, fencings n1:1",
		I8: "0 failed actions", I9: "not restored", I10: "0 of 0 commits waited", I11: "0 panics",
		I12: "0 losses", I13: "0 verdicts", I14: "0 changes",
	}, figures)
}

// spoiled is a change of a good failover, and what the check of an invariant says of it.
type spoiled struct {
	name   string
	change func(*Evidence, *Allowance)
	by     Invariant
	says   string
}

func log(e *Evidence, node string, change func(*NodeLog)) {
	n := e.Logs[node]
	change(&n)
	e.Logs[node] = n
}

func remarksOf(e Evidence, a Allowance) (all []Breach) {
	for _, f := range Check(e, a) {
		for _, text := range f.Remarks {
			all = append(all, Breach{f.Invariant, text})
		}
	}
	return all
}

// Each case changes one thing of a good failover, and one breach must come of it.
func TestBreaches(t *testing.T) {
	for _, c := range []spoiled{
		{"an acknowledged row is gone", func(e *Evidence, _ *Allowance) { delete(e.Stored, 2) }, I1,
			"1 of 4 acknowledged rows are lost: 2"},
		{"and with asynchronous replication, where nothing explains it", func(e *Evidence, a *Allowance) {
			delete(e.Stored, 2)
			e.Mode, a.AsyncLoss = Async, false
		}, I1, "are lost"},
		{"and one that the new primary itself has acknowledged", func(e *Evidence, _ *Allowance) {
			delete(e.Stored, 2)
			delete(e.Stored, 6)
			e.Mode = Async
		}, I1, "1 rows are lost that n2 has acknowledged since it is the primary, which no failover explains: 6"},
		{"a refused row is there", func(e *Evidence, _ *Allowance) { e.Stored[4] = struct{}{} }, I1,
			"1 refused rows are in the table: 4"},
		{"nobody knows what is there", func(e *Evidence, _ *Allowance) { e.Stored = nil }, I1, "could not be read"},
		{"the old primary acknowledges late", func(e *Evidence, _ *Allowance) {
			e.All.Attempts = append(e.All.Attempts, writer.Attempt{
				ID: 5, Sent: ms(2000), Answered: ms(6005), Kind: writer.Acknowledged, Node: "n1",
			})
		}, I2, "overlap"},
		{"the old primary takes turns with the new one", func(e *Evidence, _ *Allowance) {
			e.All.Attempts = append(e.All.Attempts, writer.Attempt{
				ID: 5, Sent: ms(6500), Answered: ms(6501), Kind: writer.Acknowledged, Node: "n1",
			})
		}, I2, "without a promotion: n1 1 times, promoted 0, n2 2 times, promoted 1; in turn"},
		{"a node acknowledges while another is promoted", func(e *Evidence, _ *Allowance) {
			n := e.Logs["n2"]
			e.Logs["n3"] = NodeLog{Promotions: n.Promotions}
			e.Logs["n2"] = NodeLog{}
		}, I2, "without a promotion: n2 1 times, promoted 0"},
		{"promoted before the fencing", func(e *Evidence, _ *Allowance) {
			e.Fencings[0].Answered = noon("12:00:05.001")
		}, I2, "before n1 was fenced (12:00:05.001)"},
		{"promoted without fencing", func(e *Evidence, _ *Allowance) { e.Fencings = nil }, I2,
			"before n1 was fenced (never)"},
		{"a voter held more", func(e *Evidence, _ *Allowance) {
			log(e, "n3", func(n *NodeLog) { n.Votes[0].Position = position(1, "0/5001") })
		}, I3, "n3 had voted with 0/5001"},
		{"a voter was on a later timeline", func(e *Evidence, _ *Allowance) {
			log(e, "n3", func(n *NodeLog) { n.Votes[0].Position = position(2, "0/1") })
		}, I3, "on timeline 2"},
		{"a voter that was no primary held more than the promotion before", func(e *Evidence, a *Allowance) {
			a.Promotions.Max++
			log(e, "n1", func(n *NodeLog) {
				n.Votes = []Vote{{At: noon("12:00:04.700"), Candidate: true, Position: position(1, "0/5000")}}
				n.Promotions = []Promotion{{At: noon("12:00:04.710"), Timeline: 2}}
			})
			log(e, "n3", func(n *NodeLog) {
				n.Votes[0] = Vote{At: noon("12:00:04.950"), Position: position(1, "0/5001")}
			})
		}, I3, "n3 had voted with 0/5001"},
		{"a forked node is promoted", func(_ *Evidence, a *Allowance) { a.Forked = []string{"n2"} }, I3,
			"not the cluster's"},
		{"a standby holds something else", func(e *Evidence, _ *Allowance) { e.Copies[1].Sum = "y" }, I4,
			"n3 streams from n2 and holds something else"},
		{"a standby has another history", func(e *Evidence, _ *Allowance) { e.Copies[1].History = "g" }, I4,
			"histories"},
		{"a diverged node may win", func(e *Evidence, a *Allowance) {
			e.Diverged, a.Diverging = []Divergence{{Node: "n1", Said: "forked", Score: "990", Shown: "x"}},
				[]string{"n1"}
		}, I4, "score is 990"},
		{"a diverged node is not shown", func(e *Evidence, a *Allowance) {
			e.Diverged, a.Diverging = []Divergence{{Node: "n1", Said: "forked", Score: "-1000"}}, []string{"n1"}
		}, I4, "n1 has diverged (forked), and nothing in the cluster's status"},
		{"a diverged node goes on serving", func(e *Evidence, a *Allowance) {
			e.Diverged, a.Diverging = []Divergence{{Node: "n1", Said: "forked", Score: "-1000", Shown: "x",
				Serves: true}}, []string{"n1"}
		}, I4, "n1 has diverged and still serves (forked)"},
		{"a standby that could not be compared", func(e *Evidence, _ *Allowance) {
			e.Copies, e.Unread = e.Copies[:1], []string{"n3: refused"}
		}, I4, "not all nodes could be compared: n3: refused"},
		{"a node diverged for no reason", func(e *Evidence, _ *Allowance) {
			e.Diverged = []Divergence{{Node: "n3", Said: "forked", Score: "-1000", Shown: "x"}}
		}, I5, "n3 cannot follow"},
		{"a node does not come back", func(e *Evidence, _ *Allowance) { e.WholeErr = "n1: power" }, I5, "n1: power"},
		{"nobody writes any more", func(e *Evidence, _ *Allowance) {
			e.VIP.Attempts = e.VIP.Attempts[:4]
		}, I6, "any more"},
		{"no promotion", func(e *Evidence, a *Allowance) { a.Promotions = Exactly(2) }, I7, "1 promotions, expected 2"},
		{"an action that blames the configuration", func(e *Evidence, a *Allowance) {
			log(e, "n3", func(n *NodeLog) {
				n.Failures = []Failure{{Node: "n3", Operation: "start", Status: "not installed",
					Reason: "crm_node does not answer"}}
			})
			a.Mute, a.Silent = []string{"n3"}, true
		}, I8, "bans the node for good: start on n3: not installed (crm_node"},
		{"a refusal that did not come", func(_ *Evidence, a *Allowance) {
			a.Reasons = []string{"promote on n3: .*more WAL"}
		}, I8, "no failed action"},
		{"what the scenario found", func(e *Evidence, _ *Allowance) {
			e.Found = []Breach{breach(I3, "seen")}
		}, I3, "seen"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e, a := good()
			c.change(&e, &a)
			found := breachesOf(e, a)
			require.Len(t, found, 1, fmt.Sprint(found))
			assert.Equal(t, c.by, found[0].Invariant)
			assert.Contains(t, found[0].Text, c.says)
		})
	}
}

// Each case gives one remark, and fails no run.
func TestRemarks(t *testing.T) {
	for _, c := range []spoiled{
		{"nobody can write for too long", func(_ *Evidence, a *Allowance) { a.Serve = 4 * time.Second }, I6,
			"for 5.0 s, more than 4 s"},
		{"all stream, but late", func(e *Evidence, _ *Allowance) { e.Whole = 21 * time.Second }, I6, "after 21.0 s"},
		{"two promotions", func(e *Evidence, _ *Allowance) {
			log(e, "n2", func(n *NodeLog) {
				n.Promotions = append(n.Promotions, Promotion{At: noon("12:00:08.000"), Timeline: 3})
			})
		}, I7, "2 promotions, expected 1"},
		{"a start too many", func(e *Evidence, _ *Allowance) {
			log(e, "n3", func(n *NodeLog) { n.Starts = []time.Time{noon("12:00:07.000")} })
		}, I7, "n3 was started 1 times, not at all"},
		{"two crash recoveries", func(e *Evidence, a *Allowance) {
			a.Recoveries = each(1, "n1")
			log(e, "n1", func(n *NodeLog) { n.Crashed = append(n.Crashed, noon("12:00:12.000")) })
		}, I7, "crash recovery 2 times"},
		{"a fencing too many", func(e *Evidence, _ *Allowance) {
			e.Fencings = append(e.Fencings, lab.Fencing{Victim: "n3", Answered: noon("12:00:09.000")})
		}, I7, "n3 was fenced 1 times, not at all"},
		{"an action without a reason", func(e *Evidence, _ *Allowance) {
			log(e, "n3", func(n *NodeLog) { n.Failures = []Failure{{Node: "n3", Operation: "stop", Status: "error"}} })
		}, I8, "stop on n3: error ()"},
		{"an action that somebody killed", func(e *Evidence, a *Allowance) {
			log(e, "n3", func(n *NodeLog) { n.Failures = []Failure{killed("n3")} })
			a.Mute = []string{"n1"}
		}, I8, "interrupted by Killed"},
		{"an action that Pacemaker ended on another node", func(e *Evidence, a *Allowance) {
			log(e, "n3", func(n *NodeLog) { n.Failures = []Failure{timedOut("n3")} })
			a.Mute = []string{"n1"}
		}, I8, "ended by Pacemaker"},
		{"an action that Pacemaker ended", func(e *Evidence, _ *Allowance) {
			log(e, "n3", func(n *NodeLog) {
				n.Failures = []Failure{{Node: "n3", Operation: "monitor", Status: "Timed Out after 10s",
					Reason: "Resource agent did not complete"}}
			})
		}, I8, "ended by Pacemaker"},
		{"what the scenario remarked", func(e *Evidence, _ *Allowance) {
			e.Remarks = []Breach{breach(I8, "seen")}
		}, I8, "seen"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e, a := good()
			c.change(&e, &a)
			assert.Empty(t, breachesOf(e, a))
			found := remarksOf(e, a)
			require.Len(t, found, 1, fmt.Sprint(found))
			assert.Equal(t, c.by, found[0].Invariant)
			assert.Contains(t, found[0].Text, c.says)
		})
	}
}

// Clients cannot write from 7 s to 77 s. No budget decides whether that is a breach.
func TestEveryScenarioIsHeldToTheMinute(t *testing.T) {
	for name, c := range map[string]struct {
		changed   string
		uncounted time.Duration
		breaches  int
	}{
		"after the fault":             {"12:00:08.000", 0, 1},
		"61 s after a node's return":  {"12:00:16.000", 0, 1},
		"59 s after a node's return":  {"12:00:18.000", 0, 0},
		"before the next injection":   {"12:01:18.000", 0, 1},
		"with WAL to replay":          {"12:00:08.000", 10 * time.Second, 0},
		"with less WAL than it takes": {"12:00:08.000", 8 * time.Second, 1},
	} {
		e, a := good()
		e.VIP.Attempts = append(slices.Clone(e.VIP.Attempts), writer.Attempt{
			ID: 7, Sent: ms(77_000), Answered: ms(77_000), Kind: writer.Acknowledged,
		})
		e.Changes, a.Uncounted, a.Serve = []time.Time{e.Fault, noon(c.changed)}, c.uncounted, time.Hour
		assert.Len(t, breachesOf(e, a), c.breaches, name)
	}
}

func TestAnInjectionBeginsTheMinuteAgain(t *testing.T) {
	p := &Play{say: func(string) {}}
	var during time.Time
	require.NoError(t, p.inject("a boot", func() error { during = time.Now(); return nil }))
	require.Len(t, p.changes, 2)
	assert.WithinRange(t, during, p.changes[0], p.changes[1])
}

func TestNoWaitEndsBeforeTheMinute(t *testing.T) {
	p := &Play{Allow: Allowance{Uncounted: 10 * time.Second}}
	assert.Equal(t, 70*time.Second, p.patience(promoteTime))
	assert.Equal(t, time.Hour, p.patience(time.Hour))
}

func killed(node string) Failure {
	return Failure{
		Node: node, Operation: "stop", Status: "Error", Reason: "Resource agent interrupted by Killed signal",
	}
}

func timedOut(node string) Failure {
	return Failure{
		Node: node, Operation: "monitor", Status: "Timed Out after 10s",
		Reason: "Resource agent did not complete within 10s",
	}
}

// A node that could not be compared is told of, and is a breach only where nothing else is: a node that does not come
// back cannot be compared either.
func TestNotCompared(t *testing.T) {
	e, a := good()
	e.Copies, e.Unread, e.WholeErr = e.Copies[:1], []string{"n3: refused"}, "n3: no answer"
	found := breachesOf(e, a)
	require.Len(t, found, 1)
	assert.Equal(t, I5, found[0].Invariant)
	assert.Equal(t, "1 alike, 0 diverged, 1 not compared", Check(e, a)[3].Figure)
}

func TestAllowRebuilding(t *testing.T) {
	a := Allowance{}
	a.allowRebuilding("n1")
	assert.Equal(t, Allowance{Starts: map[string]int{"n1": 1}}, a)
	a.Recoveries = map[string]int{}
	a.allowRebuilding("n1")
	assert.Equal(t, Allowance{Starts: map[string]int{"n1": 2}, Recoveries: map[string]int{"n1": 1}}, a)
}

// A switchover starts the old primary, after a clean shutdown: a crash recovery is another thing.
func TestASwitchoverCrashesNobody(t *testing.T) {
	e, _ := good()
	a := moving(1)
	a.Starts["n1"], a.Fencings = 1, each(1, "n1")
	found := remarksOf(e, a)
	require.Len(t, found, 1, fmt.Sprint(found))
	assert.Equal(t, "I7: PostgreSQL of n1 went through crash recovery 1 times, not at all", found[0].Error())
	n := e.Logs["n1"]
	n.Crashed = nil
	e.Logs["n1"] = n
	assert.Empty(t, remarksOf(e, a))
}

func TestFigureOfPacemakerStartedByHand(t *testing.T) {
	e, a := good()
	e.Started = 1
	require.Len(t, breachesOf(e, a), 1, "no node was frozen")
	e.ToldLate = true
	require.Empty(t, breachesOf(e, a))
	assert.Equal(t, "all streamed, Pacemaker started by hand on 1", Check(e, a)[4].Figure)
}

func TestFigureOfNodesRejoinedByHand(t *testing.T) {
	e, a := good()
	e.Rejoined = []string{"n1", "n2"}
	assert.Equal(t, "all streamed, n1 rejoined by hand, n2 rejoined by hand", Check(e, a)[4].Figure)
}

func TestWhoHearsOfItsOwnFencing(t *testing.T) {
	fencings := []lab.Fencing{{Victim: "n1", Early: true}, {Victim: "n2"}}
	assert.True(t, hearsOfFencing("n1", fencings, false), "it lived when the device answered")
	assert.False(t, hearsOfFencing("n2", fencings, false))
	assert.True(t, hearsOfFencing("n2", fencings, true))
	assert.False(t, hearsOfFencing("n3", fencings, true), "it was not fenced")
}

// What is allowed is no breach.
func TestAllowed(t *testing.T) {
	for name, change := range map[string]func(*Evidence, *Allowance){
		"rows lost with asynchronous replication": func(e *Evidence, _ *Allowance) {
			delete(e.Stored, 2)
			e.Mode = Async
		},
		"rows of a primary before, that was one before that, too": func(e *Evidence, a *Allowance) {
			add := func(id int64, at int, node string) {
				e.All.Attempts = append(e.All.Attempts, writer.Attempt{
					ID: id, Sent: ms(at), Answered: ms(at + 1), Kind: writer.Acknowledged, Node: node,
				})
			}
			add(7, 8000, "n1")
			add(8, 9000, "n2")
			e.Mode, e.Stored[8] = Async, struct{}{}
			delete(e.Stored, 6)
			a.Promotions = Exactly(3)
			n := e.Logs["n2"]
			n.Promotions = append(n.Promotions, Promotion{At: noon("12:00:08.900"), Timeline: 4})
			e.Logs["n2"] = n
			n = e.Logs["n1"]
			n.Promotions = append(n.Promotions, Promotion{At: noon("12:00:07.900"), Timeline: 3})
			e.Logs["n1"] = n
		},
		"rows of an old primary, when the new one has acknowledged nothing yet": func(e *Evidence, _ *Allowance) {
			e.Mode, e.All.Attempts = Async, e.All.Attempts[:4]
			delete(e.Stored, 2)
		},
		"a switchover back, and a primary that is promoted where it is": func(e *Evidence, a *Allowance) {
			e.All.Attempts = append(e.All.Attempts, writer.Attempt{
				ID: 2, Sent: ms(9000), Answered: ms(9001), Kind: writer.Acknowledged, Node: "n1",
			})
			log := e.Logs["n1"]
			log.Promotions = []Promotion{
				{At: noon("12:00:08.000"), Timeline: 3}, {At: noon("12:00:08.500"), Timeline: 4},
			}
			e.Logs["n1"], a.Promotions = log, Exactly(3)
		},
		"nobody ever acknowledges": func(e *Evidence, a *Allowance) {
			e.All.Attempts, e.VIP.Attempts, e.Ended = nil, nil, true
		},
		"a node that diverged, and is seen": func(e *Evidence, a *Allowance) {
			e.Diverged = []Divergence{{Node: "n1", Said: "forked", Score: "-1000", Shown: "x"}}
			a.Diverging = []string{"n1"}
		},
		"actions that were killed where the scenario kills them": func(e *Evidence, a *Allowance) {
			n := e.Logs["n3"]
			n.Failures = []Failure{killed("n3"), timedOut("n3")}
			e.Logs["n3"], a.Mute = n, []string{"n3"}
		},
		"an attempt under way at the end": func(e *Evidence, _ *Allowance) { e.VIP.Attempts = e.VIP.Attempts[:3] },
		"a fencing that was refused": func(e *Evidence, _ *Allowance) {
			e.Fencings = append(e.Fencings, lab.Fencing{Victim: "n1", Error: "refused", Answered: noon("12:00:02.000")})
		},
		"a vote of the election before": func(e *Evidence, _ *Allowance) {
			n := e.Logs["n3"]
			n.Votes = append(n.Votes, Vote{At: noon("12:00:05.001"), Position: position(1, "0/9000")})
			e.Logs["n3"] = n
		},
		"the vote of who has what the promotion before had left behind": func(e *Evidence, a *Allowance) {
			a.Promotions.Max++
			e.Before = "n3"
			n := e.Logs["n3"]
			n.Votes = []Vote{{At: noon("12:00:04.950"), Position: position(1, "0/5001")}}
			n.Promotions = nil
			e.Logs["n3"] = n
			first := e.Logs["n1"]
			first.Votes = append(first.Votes, Vote{
				At: noon("12:00:04.700"), Candidate: true, Position: position(1, "0/5000"),
			})
			first.Promotions = append(first.Promotions, Promotion{At: noon("12:00:04.710"), Timeline: 2})
			e.Logs["n1"] = first
		},
		"the vote of a forked node": func(e *Evidence, a *Allowance) {
			n := e.Logs["n3"]
			n.Votes[0].Position = position(7, "0/9000")
			a.Forked = []string{"n3"}
		},
		"the refusal that was wanted": func(e *Evidence, a *Allowance) {
			n := e.Logs["n3"]
			n.Failures = []Failure{{Node: "n3", Operation: "promote", Status: "error", Reason: "n2 holds more WAL"}}
			e.Logs["n3"] = n
			a.Reasons = []string{"promote on n3: .*more WAL"}
		},
		"nobody to ask what is stored, which other invariants are about": func(e *Evidence, _ *Allowance) {
			e.Stored, e.After = nil, ""
		},
		"a scenario that ended by a breach says nothing about what it did not wait for": func(
			e *Evidence, _ *Allowance,
		) {
			e.Ended = true
			e.VIP.Attempts = e.VIP.Attempts[:4]
		},
	} {
		t.Run(name, func(t *testing.T) {
			e, a := good()
			change(&e, &a)
			assert.Empty(t, breachesOf(e, a))
			assert.Empty(t, remarksOf(e, a))
		})
	}
}

// A node that is lost while it fences another one holds the cluster up as long as Pacemaker waits for it.
func TestAFencerThatWasLost(t *testing.T) {
	e, a := good()
	a.Serve = 4 * time.Second
	require.Len(t, remarksOf(e, a), 1)
	e.Fencings = append(e.Fencings, lab.Fencing{
		Asked: noon("12:00:03.000"), Answered: noon("12:00:03.500"), Victim: "n1", By: "n3", Error: "gone",
		Abandoned: true,
	})
	require.Empty(t, remarksOf(e, a))
}

// The minute counts until the end of the last outage, also if a commit was acknowledged after the faults had stopped.
func TestTheSecondGuarantee(t *testing.T) {
	e, a := good()
	e.Calm, a.Back, a.Serve = noon("12:00:05.000"), time.Minute, time.Hour
	assert.Empty(t, breachesOf(e, a))
	for back, breaches := range map[int]int{64_000: 0, 66_000: 1} {
		late := e
		late.VIP.Attempts = append(slices.Clone(e.VIP.Attempts), writer.Attempt{
			ID: 7, Sent: ms(back), Answered: ms(back), Kind: writer.Acknowledged,
		})
		assert.Len(t, breachesOf(late, a), breaches, "%d ms", back)
	}
}

func TestWhatTheWorkloadWasPromised(t *testing.T) {
	e, a := good()
	e.Work.Prepared, e.Work.Lost = 3, []int64{2}
	assert.Equal(t, []Breach{breach(I1, "1 of 3 transactions are lost whose PREPARE was acknowledged: 2")},
		breachesOf(e, a))
	e.Mode = Async
	assert.Empty(t, breachesOf(e, a))
	e.Work.Wrong = []string{"the balances differ"}
	assert.Equal(t, []Breach{breach(I1, "the balances differ")}, breachesOf(e, a))
}

func TestAPromotionThatFailedFirst(t *testing.T) {
	e, a := good()
	n3 := e.Logs["n3"]
	n3.Failures = []Failure{{Node: "n3", Operation: "promote", Status: "error", Reason: "no votes"}}
	e.Logs["n3"] = n3
	assert.Empty(t, remarksOf(e, a))
	a.FirstAttempt = true
	assert.Equal(t, []Breach{breach(I8, "a promotion has failed: promote on n3: error (no votes)")}, remarksOf(e, a))
}

func TestARepairThatNothingExplains(t *testing.T) {
	e, a := good()
	e.Repairs = []Repair{{Node: "n1", Lost: new(uint64)}}
	assert.Len(t, remarksOf(e, a), 1)
	a.Diverging = []string{"n1"}
	assert.Empty(t, remarksOf(e, a))
}

func TestOnlyAFullDiskExplainsAPanic(t *testing.T) {
	const (
		begin = "2027-01-01 04:39:01.698 UTC [950] PANIC:  "
		hole  = `could not open file "pg_wal/0000000A0000000000000028": No such file or directory`
		full  = `could not write to file "pg_wal/xlogtemp.950": No space left on device`
	)
	breaches := func(text string) []Breach {
		e, a := good()
		log(&e, "n3", func(n *NodeLog) { n.parsePostgres(text) })
		return breachesOf(e, a)
	}
	want := []Breach{{I11, "PostgreSQL of n3 panicked 1 times; first: " + hole}}
	assert.Equal(t, want, breaches(begin+hole+"\n"))
	assert.Empty(t, breaches(begin+full+"\n"))
	assert.Equal(t, want, breaches(begin+full+"\n"+begin+hole+"\n"), "a full disk explains no other panic")
}

func TestOnlyAnAllowedDivergenceStopsTheClock(t *testing.T) {
	both := map[string]string{"n1": "forked off", "n3": "is ahead of the WAL flush position"}
	assert.True(t, Allowance{Diverging: []string{"n1", "n3"}}.explainsDivergenceOf(both, 2))
	assert.False(t, Allowance{Diverging: []string{"n1"}}.explainsDivergenceOf(both, 2))
	assert.False(t, Allowance{Diverging: []string{"n1", "n3", "n4"}}.explainsDivergenceOf(both, 3))
}
