package standby

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/nodereport"
)

var (
	noAnswer = diverge.Answer{Err: syscall.ECONNREFUSED}
	refusal  = diverge.Answer{Upstream: remote.Upstream{Timeline: 3, Refusal: "the WAL is gone"}}
	accepted = diverge.Answer{Upstream: remote.Upstream{Timeline: 3}}

	// examples has a state for each Health, in the order of the constants.
	examples = []State{
		{},
		{NotStreaming: true},
		{NotStreaming: true, NoPrimaryCount: 1},
		{NotStreaming: true, NotStreamingCount: 1, PrimaryUnreachableCount: 1},
		{NotStreaming: true, NotStreamingCount: 1},
		{NotStreaming: true, NotStreamingCount: 1, PrimaryAcceptsCount: 1},
	}
)

// play applies observations of a recurring monitor, and returns the last decision.
func play(s *State, interval time.Duration, all ...Observation) (d Decision) {
	for _, o := range all {
		o.Interval, o.Recurring = interval, true
		*s, d = Step(*s, o)
	}
	return d
}

// asked plays a monitor that expects a primary, and gets an answer.
func asked(s *State, interval time.Duration, a diverge.Answer, replay wal.LSN) Remedies {
	return play(s, interval, Observation{Event: PrimaryExpected, Replay: &replay},
		Observation{Event: PrimaryAsked, Answer: a}).Remedies
}

// Each row is a sequence of observations. Its columns are the states in examples.
func TestStep(t *testing.T) {
	const s, d, n, u, r, a = Streaming, Disconnected, NoPrimary, PrimaryUnreachable, PrimaryRefuses, PrimaryAccepts
	type healths = [6]Health
	type actions = [6]Action
	all := func(x Action) actions { return actions{x, x, x, x, x, x} }
	one := func(e Event) []Observation { return []Observation{{Event: e}} }
	refused := func(e Event) []Observation { return []Observation{{Event: e, AgentRefused: true}} }
	answer := func(a diverge.Answer) []Observation {
		return []Observation{{Event: PrimaryExpected}, {Event: PrimaryAsked, Answer: a}}
	}
	same, shownSecondTime := healths{s, d, n, u, r, a}, actions{2: ShowAwaited}
	for name, c := range map[string]struct {
		observed []Observation
		health   healths
		action   actions
	}{
		"streams": {one(Streams), healths{s, s, s, s, s, s}, actions{
			Nothing, Clear, Clear, Clear, Clear, Clear,
		}},
		"streams, with leftovers": {[]Observation{{Event: Streams, Leftovers: true}}, healths{s, s, s, s, s, s},
			all(Clear)},
		"does not stream": {one(DoesNotStream), healths{d, d, n, u, r, a}, actions{
			Nothing, Elect, Elect, Elect, Elect, Elect,
		}},
		"started":                   {one(Started), healths{d, d, n, u, r, a}, all(Nothing)},
		"election failed":           {one(ElectionFailed), same, all(Nothing)},
		"election waits":            {one(ElectionWaits), healths{s, n, n, n, n, n}, shownSecondTime},
		"just voted":                {one(JustVoted), same, all(Nothing)},
		"primary expected":          {one(PrimaryExpected), healths{s, r, r, u, r, a}, all(AskPrimary)},
		"no answer":                 {answer(noAnswer), healths{s, u, u, u, u, u}, all(Remedy)},
		"refusal":                   {answer(refusal), healths{s, r, r, r, r, r}, all(Remedy)},
		"accepted":                  {answer(accepted), healths{s, a, a, a, a, a}, all(Remedy)},
		"restart requested":         {one(RestartRequested), same, all(Nothing)},
		"refused":                   {refused(DoesNotStream), same, all(Elect)},
		"refused, election failed":  {refused(ElectionFailed), same, all(Nothing)},
		"refused, election waits":   {refused(ElectionWaits), healths{s, n, n, n, n, n}, shownSecondTime},
		"refused, primary expected": {refused(PrimaryExpected), healths{s, d, d, u, r, a}, all(Nothing)},
	} {
		for from, state := range examples {
			require.Equal(t, Health(from), state.Health())
			decision := play(&state, time.Minute, c.observed...)
			assert.Equal(t, c.health[from], state.Health(), "%s, from state %d", name, from)
			assert.Equal(t, c.action[from], decision.Action, "%s, from state %d", name, from)
		}
	}
}

// A standby that has kept the virtual IP is refused by its own pg_hba.conf.
func TestARefusedConnectionIsNoSignOfAPrimary(t *testing.T) {
	for want, a := range map[bool]diverge.Answer{
		true: {Upstream: remote.Upstream{Refusal: "pg_hba.conf rejects"}}, false: refusal,
	} {
		s := State{NotStreaming: true}
		for range 5 {
			asked(&s, time.Minute, a, 0)
		}
		d := play(&s, time.Minute, Observation{Event: DoesNotStream})
		assert.Equal(t, want, d.Election.DoubtStopped && d.Election.DoubtScores)
	}
}

func TestAProbeChangesNothing(t *testing.T) {
	for _, before := range examples {
		after, d := Step(before, Observation{Event: DoesNotStream})
		assert.Equal(t, before, after)
		assert.Equal(t, Nothing, d.Action)
	}
}

func TestARefusedAgentCountsOnlyMonitorsWithoutAPrimary(t *testing.T) {
	s := State{Undecided: 2, PrimaryUnreachableCount: 9}
	d := play(&s, time.Minute, Observation{Event: DoesNotStream, AgentRefused: true})
	assert.Equal(t, Decision{Action: Elect, Election: Election{WaitForLastPrimary: true}}, d)
	for _, e := range []Event{ElectionFailed, ElectionWaits} {
		play(&s, time.Minute, Observation{Event: e, AgentRefused: true, ScoreRenewed: true})
	}
	assert.Equal(t, State{Undecided: 2, PrimaryUnreachableCount: 9, NoPrimaryCount: 1}, s)
}

func TestAnElectionLosesPatience(t *testing.T) {
	s := State{NotStreaming: true}
	for _, patient := range []bool{true, true, false, false} {
		assert.Equal(t, patient, play(&s, time.Minute, Observation{Event: DoesNotStream}).Election.WaitForLastPrimary)
		play(&s, time.Minute, Observation{Event: ElectionWaits})
	}
}

func TestScoresAreDoubtedOnceThePrimaryHasLongBeenUnreachable(t *testing.T) {
	s := State{NotStreaming: true}
	doubts := func() bool { return play(&s, time.Minute, Observation{Event: DoesNotStream}).Election.DoubtScores }
	for range doubted.Monitors {
		assert.False(t, doubts())
		asked(&s, time.Minute, noAnswer, 0)
	}
	assert.True(t, doubts())
	play(&s, time.Minute, Observation{Event: JustVoted, ScoreRenewed: true})
	assert.False(t, doubts())
}

// If the cluster's tools are slow, each monitor allows more time, up to a share of its own.
func TestAnElectionIsNotGivenUpForASlowCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		s := State{NotStreaming: true}
		allowed := func() time.Duration {
			ctx, cancel := electionContext(ctx, play(&s, time.Second, Observation{Event: DoesNotStream}).Timeout)
			defer cancel()
			end, _ := ctx.Deadline()
			return time.Until(end).Round(time.Millisecond)
		}
		const first = timing.StandbyQueryTimeout
		for _, want := range []time.Duration{
			first, 2 * first, 4 * first, 8 * first, 14 * time.Second, 14 * time.Second,
		} {
			assert.Equal(t, want, allowed())
			play(&s, time.Second, Observation{Event: ElectionFailed})
		}
		play(&s, time.Second, Observation{Event: ElectionWaits})
		assert.Equal(t, first, allowed())
	})
}

func TestAnUnreachablePrimaryGetsTheFullTimeoutPeriodically(t *testing.T) {
	s := State{NotStreaming: true}
	var full []int
	for n := 1; n <= 40; n++ {
		d := play(&s, time.Second, Observation{Event: PrimaryExpected})
		if d.Timeout == timing.StandbyQueryTimeout && d.DialTimeout == 0 {
			full = append(full, n)
		}
		play(&s, time.Second, Observation{Event: PrimaryAsked, Answer: noAnswer})
	}
	assert.Equal(t, []int{4, 19, 34}, full)
}

func TestAPrimaryThatAcceptsTheFirstConnectionGetsTheFullTimeout(t *testing.T) {
	first := func(interval time.Duration) Decision {
		return play(&State{NotStreaming: true}, interval, Observation{Event: PrimaryExpected})
	}
	full := Decision{Action: AskPrimary, Timeout: timing.StandbyQueryTimeout}
	assert.Equal(t, full, first(16*time.Second), "the next question is far away")
	full.DialTimeout = timing.SilentPrimaryTimeout
	assert.Equal(t, full, first(2*time.Second))
}

// A connection that takes longer than a monitor interval gets the time to be established.
func TestHowOftenAReceiverIsEnded(t *testing.T) {
	ended := func(interval time.Duration) (at []int) {
		s := State{NotStreaming: true}
		for n := 1; n <= 40; n++ {
			if asked(&s, interval, accepted, 0).Reconnect {
				at = append(at, n)
			}
		}
		return at
	}
	assert.Equal(t, []int{2, 17, 32}, ended(time.Second))
	assert.Len(t, ended(0), 40)
}

func TestReplayThatStands(t *testing.T) {
	var s State
	at := func(l wal.LSN) int { s = s.withReplay(&l); return s.SameReplayCount }
	assert.Equal(t, []int{1, 2, 1, 1, 2, 3}, []int{at(7), at(7), at(8), at(9), at(9), at(9)})
	s = s.withReplay(nil)
	assert.Zero(t, s.SameReplayCount)
	assert.Equal(t, 1, at(0))
}

func TestAStuckReplayIsRestartedOncePerTimeline(t *testing.T) {
	stale := diverge.Answer{Upstream: remote.Upstream{Timeline: 3, StaleTargetTimeline: 2}}
	s := State{NotStreaming: true}
	assert.False(t, asked(&s, time.Minute, stale, 1).Restart)
	assert.False(t, asked(&s, time.Minute, stale, 2).Restart, "it still replays")
	assert.False(t, asked(&s, time.Minute, accepted, 2).Restart, "it waits for the right timeline")
	assert.True(t, asked(&s, time.Minute, stale, 2).Restart)
	play(&s, time.Minute, Observation{Event: RestartRequested, Answer: stale})
	assert.True(t, asked(&s, time.Minute, stale, 2).Restart, "Pacemaker has not restarted it yet")
	s = s.KeptByStart()
	s.NotStreaming = true
	for range 3 {
		assert.False(t, asked(&s, time.Minute, stale, 2).Restart)
	}
	stale.Upstream.Timeline++
	assert.True(t, asked(&s, time.Minute, stale, 2).Restart)
}

// removedFor plays the monitors of a minute that find the standby's WAL removed, and returns the last remedies.
func removedFor(s *State, monitor func(n int) (replay wal.LSN, archive ArchiveUse)) (r Remedies) {
	removed := diverge.Answer{Upstream: remote.Upstream{Refusal: "removed", Cause: query.CauseRemoved}}
	for n := range 30 {
		replay, archive := monitor(n)
		r = play(s, 2*time.Second, Observation{Event: PrimaryExpected, Replay: &replay},
			Observation{Event: PrimaryAsked, Answer: removed, Archive: archive}).Remedies
	}
	return r
}

func TestAStandbyIsBeyondHelpOnlyIfTheArchiveHadItsChance(t *testing.T) {
	age := func(monitors int) ArchiveUse {
		return ArchiveUse{AttemptAge: time.Duration(monitors) * 2 * time.Second}
	}
	for name, c := range map[string]struct {
		monitor func(n int) (wal.LSN, ArchiveUse)
		want    bool
	}{
		"stands":           {func(int) (wal.LSN, ArchiveUse) { return 1, ArchiveUse{} }, true},
		"slow calls fail":  {func(n int) (wal.LSN, ArchiveUse) { return 1, age(n % 10) }, true},
		"reaches a gap":    {func(n int) (wal.LSN, ArchiveUse) { return wal.LSN(min(n, 20)), ArchiveUse{} }, true},
		"advances":         {func(n int) (wal.LSN, ArchiveUse) { return wal.LSN(n / 5), ArchiveUse{} }, false},
		"advances again":   {func(n int) (wal.LSN, ArchiveUse) { return wal.LSN(n / 29), ArchiveUse{} }, false},
		"reads ahead":      {func(n int) (wal.LSN, ArchiveUse) { return 1, ArchiveUse{Segments: n / 5} }, false},
		"first call":       {func(n int) (wal.LSN, ArchiveUse) { return 1, age(n) }, false},
		"prevented":        {func(int) (wal.LSN, ArchiveUse) { return 1, ArchiveUse{Prevented: true} }, false},
		"lately prevented": {func(n int) (wal.LSN, ArchiveUse) { return 1, ArchiveUse{Prevented: n < 25} }, false},
	} {
		r := removedFor(&State{NotStreaming: true}, c.monitor)
		assert.Equal(t, c.want, r.Repair, name)
		assert.Equal(t, c.want, r.Notice.Code == nodereport.WALRemoved, name)
		assert.True(t, election.ShowsNoStreaming(r.Notice.Text), name)
		assert.True(t, r.UseArchive && r.CannotStream, name)
	}
}

// PostgreSQL prefers the archive, even for the WAL that the primary still has. Without a remedy of the agent's, status
// would suggest a rejoin.
func TestTheEndOfACatchUpHasItsOwnRemedy(t *testing.T) {
	s := State{NotStreaming: true}
	removedFor(&s, func(n int) (wal.LSN, ArchiveUse) { return wal.LSN(n), ArchiveUse{} })
	asked(&s, 2*time.Second, accepted, 100)
	assert.Contains(t, asked(&s, 2*time.Second, accepted, 101).Notice.Text, ocf.HelpMark+"wait")
}

func TestRemovedWALIsRepairedOnlyAfterAWhile(t *testing.T) {
	removed := diverge.Answer{Upstream: remote.Upstream{Refusal: "removed", Cause: query.CauseRemoved}}
	s := State{NotStreaming: true}
	for range 3 {
		asked(&s, time.Minute, noAnswer, 0)
	}
	assert.False(t, asked(&s, time.Minute, removed, 0).Repair)
	assert.True(t, asked(&s, time.Minute, removed, 0).Repair)
}

func TestWithoutAnArchiveTheSecondMonitorRepairs(t *testing.T) {
	removed := diverge.Answer{Upstream: remote.Upstream{Refusal: "removed", Cause: query.CauseRemoved}}
	s, replay := State{NotStreaming: true}, wal.LSN(1)
	for _, want := range []bool{false, true} {
		d := play(&s, 2*time.Second, Observation{Event: PrimaryExpected, Replay: &replay},
			Observation{Event: PrimaryAsked, Answer: removed, Archive: ArchiveUse{Absent: true}})
		assert.Equal(t, want, d.Remedies.Repair)
	}
}

// A reason is shown when it has lasted for some time, whatever the interval.
func TestWhyItDoesNotStreamIsShownAfterAWhile(t *testing.T) {
	s := State{NotStreaming: true}
	for n := 1; n <= 16; n++ {
		assert.Equal(t, n == 16, asked(&s, time.Second, refusal, 0).Notice.Text != "", n)
	}
}

// During a failover no primary can be reached for a while. A mistake in primary_conninfo does not pass by itself.
// The delay may end between a monitor's look at the WAL receiver and its question to the primary.
func TestTheEndOfADelayIsNoFault(t *testing.T) {
	var s State
	for range 10 {
		assert.Empty(t, asked(&s, time.Minute, diverge.Answer{Upstream: remote.Upstream{Delayed: true}}, 1).Notice.Text)
	}
	assert.Empty(t, asked(&s, time.Minute, accepted, 2).Notice.Text)
	assert.NotEmpty(t, asked(&s, time.Minute, accepted, 2).Notice.Text)
}

func TestAnInvalidConninfoIsShownAtOnce(t *testing.T) {
	assert.Empty(t, asked(&State{NotStreaming: true}, 0, noAnswer, 0).Notice.Text)
	invalid := diverge.Answer{Err: libpq.ErrRefused}
	assert.Equal(t, "does not stream: "+libpq.ErrRefused.Error(),
		asked(&State{NotStreaming: true}, 0, invalid, 0).Notice.Text)
}

// The primary goes by these texts when it decides for which standbys the consumers of logical slots wait.
func TestThePrimaryCanReadWhyAStandbyDoesNotStream(t *testing.T) {
	for name, c := range map[string]struct {
		answer diverge.Answer
		lasts  bool
	}{
		"no answer":    {noAnswer, true},
		"refused":      {diverge.Answer{Upstream: remote.Upstream{Refusal: "no entry"}}, true},
		"unread WAL":   {diverge.Answer{Upstream: remote.Upstream{Divergence: &remote.Divergence{Unread: true}}}, true},
		"no obstacle":  {accepted, true},
		"replays only": {diverge.Answer{Upstream: remote.Upstream{Replaying: true}}, false},
	} {
		text := State{NotStreamingCount: 100}.notice(Observation{Answer: c.answer, Interval: time.Minute}).Text
		require.NotEmpty(t, text, name)
		assert.Equal(t, c.lasts, election.ShowsNoStreaming(text), name)
	}
}
