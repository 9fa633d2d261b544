package judge

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/wal"
)

func TestStall(t *testing.T) {
	sampleOf := func(written, pid int, wait pg.Wait, switches int) sample {
		return sample{
			Written: wal.LSN(written), Waiters: []pg.Waiter{{PID: pid, Wait: wait, Switches: uint64(switches)}},
		}
	}
	noAnswer := func(walWriter int) sample {
		l := sampleOf(0, 7, "", 5)
		l.WALWriter = uint64(walWriter)
		return l
	}
	const never = -1
	for name, c := range map[string]struct {
		at            func(second int) sample
		shown, failed int
	}{
		"idle, or commits wait for a standby": {func(int) sample { return sample{Written: 1} }, never, never},
		"hangs in fsync, and is woken":        {func(s int) sample { return sampleOf(1, 7, "io/walsync", s+1) }, 8, 30},
		"hangs in a new segment": {func(int) sample {
			return sampleOf(1, 7, "io/walinitwrite", 5)
		}, 8, 30},
		"waits for the lock": {func(int) sample {
			return sampleOf(1, 7, "lwlock/walwritelock", 0)
		}, 8, 30},
		"hangs in a data file": {func(int) sample {
			return sampleOf(1, 7, "io/datafileextend", 5)
		}, 8, 30},
		"slow WAL": {func(s int) sample {
			return sampleOf(1+s/5, 7, "io/walsync", 5)
		}, never, never},
		"slow new segment": {func(s int) sample {
			return sampleOf(1, 7, "io/walinitwrite", 1+s)
		}, never, never},
		"slow unlogged table": {func(s int) sample {
			return sampleOf(1, 7, "io/datafileextend", 1+s)
		}, never, never},
		"nothing known of the process": {func(int) sample {
			return sampleOf(1, 7, "io/datafileextend", 0)
		}, never, never},
		"one process after the other": {func(s int) sample {
			return sampleOf(1, 7+s/5, "io/walsync", 5)
		}, never, never},
		"frozen for 10 s again and again": {func(s int) sample {
			return sampleOf(1+s/11, 7, "io/walwrite", 0)
		}, 8, never},
		"no answer":                       {func(int) sample { return noAnswer(3) }, 8, 30},
		"no answer, the WAL writer works": {func(s int) sample { return noAnswer(1 + s/5) }, never, never},
		"answers now and then": {func(s int) sample {
			return []sample{sampleOf(1, 7, "io/walwrite", 5), noAnswer(3)}[s%2]
		}, 8, 30},
		"answers now and then, the WAL grows": {func(s int) sample {
			return []sample{sampleOf(1+s, 7, "io/datafilewrite", 5), noAnswer(0)}[s%2]
		}, never, never},
	} {
		first := map[stallVerdict]int{stallShow: never, stallFail: never}
		var s stall
		for second := range 100 {
			s = s.after(c.at(second), time.Second)
			if v := judgeStall(s, true); first[v] == never {
				first[v] = second
			}
			assert.NotEqual(t, stallFail, judgeStall(s, false), name)
		}
		assert.Equal(t, []int{c.shown, c.failed}, []int{first[stallShow], first[stallFail]}, name)
	}
}

func TestTwoSamplesAreNoHang(t *testing.T) {
	assert.Equal(t, stallShow, judgeStall(stall{Samples: 2, For: time.Minute}, true))
}
