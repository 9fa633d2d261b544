package slots

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
)

func follows(name string) standby {
	return standby{name: name, slot: name, candidate: true, follows: true}
}
func runs(name string) standby   { return standby{name: name, slot: name, candidate: true} }
func isAway(name string) standby { return standby{name: name, slot: name, candidate: true, away: true} }

// other is a standby that follows and is never promoted, or an outsider.
func other(name string) standby { return standby{name: name, slot: name, follows: true} }

func TestAwaited(t *testing.T) {
	for name, c := range map[string]struct {
		commits  string
		standbys []standby
		want     string
	}{
		"all follow":                         {"ANY 1 (b, c)", []standby{follows("b"), follows("c")}, "b, c"},
		"one is lost":                        {"ANY 1 (b, c)", []standby{isAway("b"), follows("c")}, "c"},
		"one catches up":                     {"ANY 1 (b, c)", []standby{runs("b"), follows("c")}, "c"},
		"none has connected yet":             {"ANY 1 (b, c)", []standby{isAway("b"), runs("c")}, "c"},
		"all are lost":                       {"ANY 1 (b, c)", []standby{isAway("b"), isAway("c")}, "b"},
		"commits need the lost one":          {"ANY 2 (b, c)", []standby{isAway("b"), follows("c")}, "b, c"},
		"commits need only the lost one":     {"B", []standby{isAway("b"), follows("c")}, "b, c"},
		"never promoted":                     {"ANY 1 (b, c)", []standby{follows("b"), other("c")}, "b"},
		"never promoted, and confirms alone": {"ANY 1 (b, c)", []standby{isAway("b"), other("c")}, "c"},
		"an outsider confirms": {"FIRST 1 (b, barman)",
			[]standby{isAway("b"), other("barman")}, "barman"},
		"an outsider does not confirm": {"b", []standby{isAway("b"), other("barman")}, "b"},
		"the outsider does not stream": {"barman",
			[]standby{runs("b"), other("c"), {name: "x", slot: "x", outsider: true, follows: true}}, "b, c"},
		"asynchronous":                   {"", []standby{runs("b"), follows("c")}, "c"},
		"asynchronous, and none follows": {"", []standby{runs("b"), runs("c"), other("d")}, "b, c"},
		"alone":                          {"", []standby{isAway("b"), other("c")}, ""},
	} {
		rule, err := election.RuleFor(c.commits, "a", []string{"b", "c", "d"}, nil)
		require.NoError(t, err)
		slots, _ := awaited(rule, c.standbys)
		assert.Equal(t, c.want, settingOf(slots), name)
	}
}

// For all states of three standbys and all rules: consumers wait for as many of the rule's standbys as commits do, and
// for one that does not follow only while commits must wait, too.
func TestConsumersWaitLikeCommits(t *testing.T) {
	names := []string{"b", "c", "d"}
	for bits := range 1 << (4 * len(names)) {
		var all []standby
		rule := election.Rule{Primary: "a"}
		for n, name := range names {
			is := func(bit int) bool { return bits>>(4*n+bit)&1 == 1 }
			all = append(all, standby{name: name, slot: name, candidate: is(0), follows: is(1), away: is(2)})
			if is(3) {
				rule.Of = append(rule.Of, name)
			}
		}
		for rule.Need = 1; rule.Need <= len(rule.Of); rule.Need++ {
			slots, stuck := awaited(rule, all)
			listed := func(s standby) bool { return slices.Contains(slots, s.slot) }
			commitsWait := countStandbys(all, func(s standby) bool {
				return s.follows && rule.WaitsFor(s.name)
			}) < rule.Need
			if countStandbys(all, func(s standby) bool {
				return listed(s) && rule.WaitsFor(s.name)
			}) < rule.Need || stuck != commitsWait ||
				slices.ContainsFunc(all, func(s standby) bool { return listed(s) && !s.follows }) != commitsWait {
				t.Fatalf("%v with %+v: found %v, stuck: %t", rule, all, slots, stuck)
			}
		}
	}
}
