package election

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

// TestScenarios plays the files in testdata/scenarios; their README says how to read
// and write one.
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/scenarios/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			s := newScenario(t)
			for n, line := range strings.Split(string(text), "\n") {
				s.where = fmt.Sprintf("%s:%d: %s", filepath.Base(file), n+1, line)
				line, _, _ = strings.Cut(line, "#")
				if line = strings.TrimSpace(line); line != "" {
					s.play(line)
				}
			}
			require.NotZero(t, s.asked, "%s decides nothing", file)
		})
	}
}

type scenario struct {
	t        *testing.T
	where    string
	record   *Record
	votes    map[string]Vote
	order    []string
	vacancy  Vacancy
	end      wal.Position
	asked    int
	outcome  Outcome
	reason   string
	question Question
	fetch    CatchUp
}

func newScenario(t *testing.T) *scenario {
	return &scenario{
		t: t, votes: map[string]Vote{},
		vacancy: Vacancy{Guard: true, Setup: Setup{SyncMode: SyncModeOf("auto"), Nodes: names("n1", "n2", "n3")}},
	}
}

func (s *scenario) play(line string) {
	head, rest, found := strings.Cut(line, ":")
	require.True(s.t, found, "%s: expected what: value", s.where)
	rest = strings.TrimSpace(rest)
	words := strings.Fields(head)
	if words[0] == "vote" {
		require.Len(s.t, words, 2, s.where)
		s.vote(words[1], strings.Fields(rest))
		return
	}
	do, known := map[string]func(string){
		"nodes":         func(v string) { s.vacancy.Setup.Nodes = strings.Fields(v) },
		"mode":          func(v string) { s.vacancy.Setup.SyncMode = SyncModeOf(v) },
		"record":        s.setRecord,
		"sync":          func(v string) { s.record.Sync = append(s.record.Sync, s.rule(v)) },
		"promoting":     s.promoting,
		"promoted":      s.promoted,
		"setting":       s.setting,
		"confirmed":     s.confirmed,
		"silent":        func(v string) { s.silent(strings.Fields(v)) },
		"guard":         func(v string) { s.vacancy.Guard = v == "on" },
		"patient":       func(v string) { s.vacancy.WaitForLastPrimary = v == "yes" },
		"waiting for":   s.waitingFor,
		"members":       func(v string) { s.vacancy.Members = strings.Fields(v) },
		"was primary":   func(v string) { s.vacancy.WerePrimary = strings.Fields(v) },
		"end":           func(v string) { s.end = s.position(strings.Fields(v)) },
		"decision":      s.decision,
		"never primary": func(v string) { s.vacancy.Setup.NeverPrimary = strings.Fields(v) },
		"priority":      s.priority,
		"after a failed catch-up": func(v string) {
			assert.Equal(s.t, v, cmp.Or(Decide(s.question.WithoutSources()).Winner, "nobody"), s.where)
		},
		"catch-up":    s.catchUp,
		"nomination":  s.nomination,
		"forked":      s.forked,
		"may be lost": func(v string) { assert.Equal(s.t, v, strconv.FormatUint(s.outcome.MayBeLost, 10), s.where) },
		"settled":     func(v string) { assert.Equal(s.t, v == "yes", s.outcome.Settled, s.where) },
		"ahead":       func(v string) { assert.Equal(s.t, strings.Fields(v), s.outcome.Ahead, s.where) },
		"stale":       func(v string) { assert.Equal(s.t, strings.Fields(v), s.outcome.Stale, s.where) },
		"conflict":    func(v string) { assert.Equal(s.t, v == "yes", s.outcome.Conflict != "", s.where) },
		"end unknown": func(v string) { assert.Equal(s.t, v, cmp.Or(s.outcome.EndUnknownOf, "nobody"), s.where) },
		"says":        func(v string) { assert.Contains(s.t, s.reason, v, s.where) },
		"keeps":       func(v string) { assert.Equal(s.t, v, rulesText(s.record.Sync), s.where) },
	}[head]
	require.True(s.t, known, "%s: not known", s.where)
	do(rest)
}

// priority reads "n2 n3": the nodes that have one, the highest first.
func (s *scenario) priority(v string) {
	s.vacancy.Setup.Priority = map[string]int{}
	for i, node := range strings.Fields(v) {
		s.vacancy.Setup.Priority[node] = 100 - i
	}
}

// catchUp reads "n2 from n3", perhaps followed by "optional", or "none".
func (s *scenario) catchUp(want string) {
	got := "none"
	if c := s.fetch; c.Node != "" {
		got = c.Node + " from " + c.From.Node + map[bool]string{true: " optional"}[c.Optional]
	}
	assert.Equal(s.t, want, got, s.where)
}

// waitingFor reads when a replaying node is waited for.
func (s *scenario) waitingFor(v string) {
	waiting, known := map[string]ReplayWait{"who is needed": WaitIfNeeded, "the primary": WaitForPrimary,
		"nobody": WaitForNone}[v]
	require.True(s.t, known, s.where)
	s.vacancy.Waiting = waiting
}

// history reads "5 from 4@0/5000060,3@0/4000028", as the labels of a record have it.
func (s *scenario) history(words []string) wal.History {
	text := "timeline=" + words[0]
	if len(words) > 2 && words[1] == "from" {
		text += " from=" + words[2]
	}
	l := readLabels(text)
	h := l.history()
	require.NoError(s.t, l.err, s.where)
	return h
}

func (s *scenario) position(words []string) wal.Position {
	require.GreaterOrEqual(s.t, len(words), 2, s.where)
	timeline, err := wal.ParseTimeline(words[0])
	require.NoError(s.t, err, s.where)
	lsn, err := wal.ParseLSN(words[1])
	require.NoError(s.t, err, s.where)
	return wal.Position{Timeline: timeline, LSN: lsn}
}

// setRecord reads "n1 on timeline 5 from 4@0/5000060".
func (s *scenario) setRecord(v string) {
	if v == "none" {
		s.record = nil
		return
	}
	words := strings.Fields(v)
	require.GreaterOrEqual(s.t, len(words), 4, s.where)
	s.record = &Record{Serial: 1, Node: words[0], History: s.history(words[3:])}
	if nodes := len(s.vacancy.Setup.Nodes); nodes >= 3 && s.vacancy.Setup.SyncMode == Prefer {
		s.record.Majority = uint64(nodes)
	}
}

// rule reads "n1 ANY 1 (n1, n2, n3)": the primary and its synchronous_standby_names.
func (s *scenario) rule(v string) Rule {
	primary, setting, _ := strings.Cut(v, " ")
	setting, connected, _ := strings.Cut(setting, " connected ")
	if setting == "off" {
		setting = ""
	}
	r, err := RuleFor(setting, primary, s.vacancy.Setup.Nodes, strings.Fields(connected))
	require.NoError(s.t, err, s.where)
	return r
}

// promoting reads "n2 ANY 1 (n1, n2, n3)", and takes the place from n2's vote.
func (s *scenario) promoting(v string) {
	rule := s.rule(v)
	winner, votes := s.votes[rule.Primary]
	require.True(s.t, votes, "%s: it has no vote", s.where)
	r := s.record.Promoting(winner, rule)
	require.NotZero(s.t, r, s.where)
	s.record = &r
}

// promoted reads "n2 on timeline 6 from 5@0/7000000 sync ANY 1 (n1, n2, n3)".
func (s *scenario) promoted(v string) {
	v, setting, _ := strings.Cut(v, " sync ")
	words := strings.Fields(v)
	rule := s.rule(words[0] + " " + setting)
	r := s.record.Promoted(words[0], s.history(words[3:]), rule)
	s.record = &r
}

func (s *scenario) setting(v string) {
	r, changed := s.record.Update(s.rule(v), 0, nil)
	assert.True(s.t, changed, s.where)
	s.record = &r
}

// confirmed reads "n3 n4": whose flushed positions are past the change of the rule.
func (s *scenario) confirmed(v string) {
	flushed := map[string]wal.LSN{}
	for node := range strings.FieldsSeq(v) {
		flushed[node] = 2
	}
	r, _ := s.record.Update(s.record.Sync[0], 1, flushed)
	s.record = &r
}

// vote reads "5 0/7000000 from 4@0/5000060 known 0/7000F00 paf restarted witness replays inconsistent closed".
func (s *scenario) vote(node string, words []string) {
	v := Vote{Node: node, Position: s.position(words)}
	if s.record != nil {
		v.Serial = s.record.Serial
		v.History, _ = s.record.History.Until(v.Position.Timeline)
	}
	if v.History.Timeline == 0 {
		v.History = history(v.Position.Timeline)
	}
	if s.record.Synchronous() && !slices.Contains(words, "paf") {
		summary := Stored{Record: s.record}.Vouched().StoredSummary(!slices.Contains(words, "restarted"))
		v.StoredSummary = &summary
	}
	for i := 2; i < len(words); i++ {
		switch words[i] {
		case "restarted":
		case "paf":
			v.History, v.Serial = wal.History{}, 0
		case "witness":
			v.Offline = true
		case "replays":
			v.Replays = true
		case "inconsistent":
			v.Replays, v.Inconsistent = true, true
		case "closed":
			v.Closed = true
		case "primary":
			v.IsPrimary = true
		case "from":
			v.History = s.history([]string{words[0], "from", words[i+1]})
			i++
		case "known":
			v.Known = s.position([]string{words[0], words[i+1]}).LSN
			i++
		default:
			require.Fail(s.t, "not known", "%s: %s", s.where, words[i])
		}
	}
	s.silent([]string{node})
	s.votes[node] = v
	s.order = append(s.order, node)
}

func (s *scenario) silent(nodes []string) {
	for _, node := range nodes {
		delete(s.votes, node)
		var rest []string
		for _, n := range s.order {
			if n != node {
				rest = append(rest, n)
			}
		}
		s.order = rest
	}
}

// decision reads "n3", "nobody" or "awaits n1, or n2", after "of n2" if the candidate is
// not the node that voted first.
func (s *scenario) decision(want string) {
	s.asked++
	order := s.order
	if rest, found := strings.CutPrefix(want, "candidate "); found {
		candidate, result, _ := strings.Cut(rest, " -> ")
		want = result
		order = append([]string{candidate}, order...)
	}
	require.NotEmpty(s.t, order, s.where)
	q := Question{
		Candidate: s.votes[order[0]], Record: s.record, Guard: s.vacancy.Guard, End: s.end, Waiting: s.vacancy.Waiting,
	}
	for _, node := range order[1:] {
		q.Others = append(q.Others, s.votes[node])
	}
	q.Setup = s.vacancy.Setup
	s.question, s.outcome, s.fetch = q, Decide(q), q.CatchUp()
	s.reason = s.outcome.String()
	s.check(want, s.outcome.Winner, s.outcome.Awaits)
}

func (s *scenario) nomination(want string) {
	s.asked++
	v := s.vacancy
	v.Record = s.record
	for _, node := range s.order {
		v.Votes = append(v.Votes, s.votes[node])
	}
	n := Nominate(v)
	s.outcome, s.reason, s.fetch = n.Outcome, n.Reason, n.CatchUp
	s.check(want, n.Node, n.Awaits)
}

func (s *scenario) check(want, winner string, awaits []Wait) {
	got := winner
	if winner == "" {
		got = "nobody"
		if len(awaits) > 0 {
			got = "awaits " + waits(awaits)
		}
	}
	assert.Equal(s.t, want, got, "%s\n%s", s.where, s.reason)
	assert.NotContains(s.t, s.reason, "\n")
	if testing.Verbose() {
		s.t.Logf("%s\n    %s", s.where, s.reason)
	}
}

// forked reads "n2 at 0/5000060 on timeline 4", or "nobody".
func (s *scenario) forked(want string) {
	got := []string{}
	for _, f := range s.outcome.Diverged {
		if f.Left.Timeline == 0 {
			got = append(got, f.Node+" somewhere")
		} else {
			got = append(got, f.Node+" at "+positionText(f.Left))
		}
	}
	if len(got) == 0 {
		got = append(got, "nobody")
	}
	assert.Equal(s.t, want, strings.Join(got, ", "), s.where)
}
