//go:build realpg

package pg

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/query"
)

func TestRealApplyDelayInEveryUnit(t *testing.T) {
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "n2").start()
	for _, want := range []time.Duration{
		7 * time.Millisecond, 90 * time.Second, 5 * time.Minute, time.Hour, 48 * time.Hour,
		(1<<31 - 1) * time.Millisecond, 0,
	} {
		standby.configure("recovery_min_apply_delay = " + strconv.FormatInt(want.Milliseconds(), 10))
		require.NoError(t, standby.Reload(t.Context()))
		standby.wait("the delay is "+want.String(), func() bool { return standby.status().ApplyDelay == want })
		require.Equal(t, want, must(standby.Report(t.Context())).ApplyDelay)
	}
}

func TestRealStandbyTellsThatItIsWithinItsDelay(t *testing.T) {
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "n2").start()
	primary.waitStreaming("n2")
	require.False(t, must(standby.Report(t.Context())).WithinDelay)
	standby.again(anHourLate)
	primary.waitStreaming("n2")
	primary.write()
	standby.wait("it waits for its delay", func() bool { return must(standby.Report(t.Context())).WithinDelay })
}

// A restarted standby streams only after its delay. The primary need not have the WAL at its replay position.
func TestRealDelayedStandbyIsNotRefused(t *testing.T) {
	primary := newPrimary(t).start()
	standby := newStandby(t, primary, "n2").start()
	primary.waitStreaming("n2")
	standby.again(anHourLate)
	primary.waitStreaming("n2")
	for range 3 {
		primary.write()
		primary.sql("SELECT pg_switch_wal()")
	}
	end := primary.position().LSN
	standby.wait("it has received all", func() bool { return standby.held().End.LSN >= end })
	standby.again(anHourLate)
	primary.sql("CHECKPOINT")

	report := must(standby.Report(t.Context()))
	require.True(t, report.AwaitsDelay())
	u := standby.askPrimary()
	require.True(t, u.Delayed)
	require.True(t, u.LetsStream(), u.Refusal)

	standby.configure("recovery_min_apply_delay = '1ms'", "primary_conninfo = ''")
	standby.again()
	standby.wait("it has run out of WAL", func() bool {
		return standby.sql("SELECT "+query.DelayedSQL) == "f"
	})
}
