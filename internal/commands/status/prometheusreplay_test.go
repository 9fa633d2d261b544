package status

import (
	"fmt"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/wal"
)

// replaying describes the standby n3 of a cluster that is healthy otherwise.
type replaying struct {
	unreceived, unreplayed wal.LSN
	lag                    time.Duration // as the primary measures it; zero for none
	delay                  time.Duration
	withinDelay            bool
}

func (r replaying) survey(t *testing.T) survey.Survey {
	const end = 0x5F000000
	f := commandtest.FullSurvey(t)
	row, standby := commandtest.StreamingAt("n3", end-r.unreceived), commandtest.StandbyAt(
		commandtest.At(2, end-r.unreceived))
	row.Replay = new(end - r.unreceived - r.unreplayed)
	if r.lag > 0 {
		row.ReplayLag = &r.lag
	}
	standby.Report.Replay, standby.Report.ApplyDelay, standby.Report.WithinDelay = *row.Replay, r.delay, r.withinDelay
	f.Local = commandtest.StandbyAt(commandtest.At(2, end))
	f.Others["n1"] = commandtest.PrimaryAt(commandtest.At(2, end), commandtest.StreamingAt("n2", end), row)
	f.Others["n3"] = standby
	return f
}

// metricOfN3 returns the value of a metric, or "" if it is absent.
func metricOfN3(d *diagnosis.Diagnosis, name string) string {
	found := regexp.MustCompile(name + `\{.*"n3"\} (.*)`).FindStringSubmatch(PrometheusText(d, ViewOf(d), "1"))
	if found == nil {
		return ""
	}
	return found[1]
}

func TestReplayLag(t *testing.T) {
	const hour = time.Hour
	for name, c := range map[string]struct {
		standby        replaying
		bytes, seconds string
		warning        string
	}{
		"idle":                   {replaying{}, "0", "0", ""},
		"idle after a long wait": {replaying{lag: hour}, "0", "0", ""},
		"a little":               {replaying{unreplayed: 46 << 20, lag: 9 * time.Second}, "48234496", "9", ""},
		"long": {replaying{unreplayed: 46 << 20, lag: 90 * time.Second}, "48234496", "90",
			"n3: its replay is 46 MB, 1 m 30 s behind"},
		"much": {replaying{unreceived: 1 << 20, unreplayed: 256 << 20, lag: time.Second}, "269484032", "1",
			"n3: its replay is 257"},
		"receives nothing": {replaying{unreceived: 100}, "100", "", ""},
		"delayed":          {replaying{unreplayed: 1 << 30, lag: hour, delay: hour}, "1073741824", "3600", ""},
		"delayed, first commit after a pause": {
			replaying{unreplayed: 100, lag: 9 * hour, delay: hour, withinDelay: true}, "100", "3600", "",
		},
		"delayed, and stuck": {replaying{unreplayed: 100, lag: 2 * hour, delay: hour}, "100", "7200",
			"n3: its replay is 100 B, 2 h"},
	} {
		d := diagnosis.Of(c.standby.survey(t))
		assert.Equal(t, c.bytes, metricOfN3(d, "pgsqlms_replay_lag_bytes"), name)
		assert.Equal(t, c.seconds, metricOfN3(d, "pgsqlms_replay_lag_seconds"), name)
		assert.Equal(t, fmt.Sprint(c.standby.delay.Seconds()), metricOfN3(d, "pgsqlms_replay_delay_seconds"), name)
		assert.Contains(t, nagiosPerfData(d, ViewOf(d)), "'replay n3'="+c.bytes+"B;", name)
		code, said := NagiosVerdict(d, ViewOf(d))
		if c.warning == "" {
			assert.Equal(t, cli.NagiosOK, code, "%s: %s", name, said)
		} else {
			assert.Equal(t, cli.NagiosWarning, code, name)
			assert.Contains(t, said, c.warning, name)
		}
	}
}

func TestAnUnknownReplayLagIsAbsent(t *testing.T) {
	for name, change := range map[string]func(*survey.Survey){
		"the standby is gone": withoutN3,
		"the primary is gone": func(f *survey.Survey) { f.Others["n1"] = commandtest.NoAnswer(commandtest.ErrSlow) },
	} {
		f := commandtest.Situation(t, "healthy")
		change(&f)
		d := diagnosis.Of(f)
		require.Empty(t, metricOfN3(d, "pgsqlms_replay_lag_bytes"), name)
		require.Empty(t, metricOfN3(d, "pgsqlms_replay_lag_seconds"), name)
		require.NotRegexp(t, "'replay[a-z ]* n3'", nagiosPerfData(d, ViewOf(d)), name)
	}
}

func TestTheRulesHaveTheLimitsOfNagios(t *testing.T) {
	page, err := os.ReadFile(commandtest.FromCommands("../../docs/monitoring.md"))
	require.NoError(t, err)
	require.Contains(t, string(page), fmt.Sprintf("pgsqlms_replay_delay_seconds) > %v\n", maxReplayLag.Seconds()))
	require.Contains(t, string(page), fmt.Sprintf("pgsqlms_replay_lag_bytes > %d * 2^20 ", maxReplayLagBytes>>20))
}
