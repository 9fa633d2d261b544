package query

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

// answer makes a row of words; - stands for NULL.
func answer(words string) Row {
	var r Row
	for word := range strings.FieldsSeq(words) {
		if word == "-" {
			r = append(r, nil)
		} else {
			r = append(r, []byte(word))
		}
	}
	return r
}

func TestReadStatus(t *testing.T) {
	s, err := readStatusTables(
		[]Row{answer("f 0/5000060 000000030000000000000005 n1,n2 - - - - - - - - f")},
		[]Row{answer("n2 - - - - - -"), answer("n1 streaming sync 0/5000060 0/5000060 0/5000000 0/4000000")},
	)
	require.NoError(t, err)
	require.Equal(t, Status{
		Current: wal.Position{Timeline: 3, LSN: 0x5000060}, SynchronousStandbyNames: "n1,n2",
		Standbys: []Standby{
			{ApplicationName: "n1", State: "streaming", SyncState: "sync", Sent: new(wal.LSN(0x5000060)), Write: new(wal.LSN(0x5000060)),
				Flush: new(wal.LSN(0x5000000)), Replay: new(wal.LSN(0x4000000))},
			{ApplicationName: "n2"},
		},
	}, s)
	s, err = readStatusTables([]Row{answer("t - - x - 0/46351A8 t 4711 streaming 2 0/46351A0 - f")}, nil)
	require.NoError(t, err)
	require.Equal(t, Status{
		InRecovery: true, SynchronousStandbyNames: "x", Replay: new(wal.LSN(0x46351A8)), ReplayPaused: true,
		Receiver: &Receiver{Status: "streaming", Timeline: 2, End: new(wal.LSN(0x46351A0))},
	}, s)
	s, err = readStatusTables([]Row{answer("t - - x - - f - - - - - f")}, nil)
	require.NoError(t, err)
	require.Nil(t, s.Receiver)
	s, err = readStatusTables([]Row{answer("t - - x - - f 4711 - - - - f")}, nil)
	require.NoError(t, err)
	require.Equal(t, &Receiver{}, s.Receiver, "the role may not see more")
}

func TestReadStatusRefuses(t *testing.T) {
	good := answer("f 0/5000060 000000030000000000000005 x - - - - - - - - f")
	for what, self := range map[string][]Row{
		"no row": nil, "two rows": {good, good}, "too few columns": {good[:10]},
		"no LSN":          {answer("f - 000000030000000000000005 x - - - - - - - - f")},
		"no file":         {answer("f 0/5000060 - x - - - - - - - - f")},
		"a broken LSN":    {answer("t - - x 0/ - f - - - - - f")},
		"another one":     {answer("t - - x - 0/ f - - - - - f")},
		"a broken number": {answer("t - - x - - f 1 streaming x - - f")},
	} {
		_, err := readStatusTables(self, nil)
		require.Error(t, err, what)
	}
	_, err := readStatusTables([]Row{good}, []Row{answer("n1 streaming sync 0/x - - -")})
	require.ErrorContains(t, err, "pg_stat_replication")
}

func TestReadWALEnds(t *testing.T) {
	var w WALEnds
	require.NoError(t, w.readStandby(answer("t - - 0/4000000 t 0/46351A8 0/5000000 2 1 16777216 0/4000028")))
	require.Equal(t, WALEnds{
		Receive: 0x4000000, Complete: true, Replay: 0x46351A8, Known: 0x5000000, Receiver: 2,
		Control: wal.Position{Timeline: 1, LSN: 0x4000028}, SegmentBytes: 16 << 20,
	}, w)
	w = WALEnds{}
	require.NoError(t, w.readStandby(answer("t - - - f - - - 1 16777216 -")))
	require.Equal(t, WALEnds{Control: wal.Position{Timeline: 1}, SegmentBytes: 16 << 20}, w)
	require.Error(t, w.readStandby(answer("t - - - f - - - 1 - -")))
	require.Error(t, w.readStandby(answer("t - - x f - - - 1 1 -")))
	require.Error(t, w.readStandby(answer("t - - - f x - - 1 1 -")))
	require.Error(t, w.readStandby(answer("t - - - f - x - 1 1 -")))
	require.Error(t, w.readStandby(answer("t - - - f - - x 1 1 -")))
	require.Error(t, w.readStandby(answer("t - - - f - - 1 x 1 -")))
}

// After a restart the receive position is a segment boundary behind the replay position.
func TestStatusStreams(t *testing.T) {
	streaming := func(end *wal.LSN) *Receiver { return &Receiver{Status: "streaming", Timeline: 1, End: end} }
	for name, c := range map[string]struct {
		status Status
		want   bool
	}{
		"no receiver": {Status{Receive: new(wal.LSN(2)), Replay: new(wal.LSN(2))}, false},
		"waiting": {
			Status{Receive: new(wal.LSN(2)), Replay: new(wal.LSN(2)), Receiver: &Receiver{Status: "waiting", End: new(wal.LSN(2))}}, false,
		},
		"nothing received yet":  {Status{Replay: new(wal.LSN(2)), Receiver: streaming(nil)}, true},
		"at the replay":         {Status{Receive: new(wal.LSN(2)), Replay: new(wal.LSN(2)), Receiver: streaming(nil)}, true},
		"the same, again":       {Status{Receive: new(wal.LSN(1)), Replay: new(wal.LSN(3)), Receiver: streaming(new(wal.LSN(2)))}, false},
		"nothing was said":      {Status{Receive: new(wal.LSN(1)), Replay: new(wal.LSN(3)), Receiver: streaming(nil)}, false},
		"nothing is written":    {Status{Receive: new(wal.LSN(1)), Replay: new(wal.LSN(3)), Receiver: streaming(new(wal.LSN(3)))}, true},
		"more is to be written": {Status{Receive: new(wal.LSN(1)), Replay: new(wal.LSN(3)), Receiver: streaming(new(wal.LSN(4)))}, true},
	} {
		require.Equal(t, c.want, c.status.Streams(), name)
		if c.status.Receive != nil {
			r := Report{Receive: *c.status.Receive, Replay: *c.status.Replay}
			if of := c.status.Receiver; of != nil {
				r.Receiver = &ReceiverReport{Status: of.Status}
				if of.End != nil {
					r.Receiver.End = *of.End
				}
			}
			yes, again := r.Streams()
			require.Equal(t, c.want, yes, name)
			require.Equal(t, !c.want && r.Receiver != nil && r.Receiver.Status == "streaming", again, name)
		}
	}
}
