package faults

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/writer"
)

func TestACommitWithoutAStandbyIsABreach(t *testing.T) {
	gone := errors.New("n2 has no power")
	for name, c := range map[string]struct {
		probe Probe
		want  []Breach
	}{
		"it waits":              {Probe{Result: CommitWaited, Last: true}, nil},
		"the primary is alone":  {Probe{Result: CommitAlone}, nil},
		"a fault comes between": {Probe{Result: CommitUnknown, Err: gone}, nil},
		"it is acknowledged": {
			Probe{Result: CommitAcknowledged, From: noon("12:00:06.100")},
			[]Breach{{I10, "n2 acknowledged a commit at 12:00:06.100, while its WAL reached no standby"}},
		},
		"the last one has no result": {
			Probe{Result: CommitUnknown, Err: gone, Last: true},
			[]Breach{{I10, "it is not known whether commits wait on n2: n2 has no power"}},
		},
	} {
		e, a := good()
		c.probe.Node = "n2"
		e.Probes = []Probe{c.probe}
		assert.Equal(t, c.want, breachesOf(e, a), name)
	}
}

func TestAProbeMakesNoWriteGap(t *testing.T) {
	gap := func(resumed int, until string) int {
		e := Evidence{VIP: writer.History{Epoch: noon("12:00:00.000")}, Fault: noon("12:00:00.100")}
		for _, at := range []int{0, 500, resumed} {
			e.VIP.Attempts = append(e.VIP.Attempts,
				writer.Attempt{Sent: ms(at), Answered: ms(at), Kind: writer.Acknowledged})
		}
		e.Probes = []Probe{{From: noon("12:00:00.600"), Until: noon(until)}}
		_, g := e.writeGap()
		return int(g.Length().Milliseconds())
	}
	assert.Equal(t, 500, gap(1700, "12:00:01.600"), "the gap of the fault")
	assert.Equal(t, 6500, gap(8000, "12:00:01.600"), "an outage that outlasts the probe")
	assert.Equal(t, 4500, gap(8000, "12:00:07.900"), "a probe that hangs")
}
