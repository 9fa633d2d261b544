package process

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTitles(t *testing.T) {
	for title, want := range map[string]Worker{
		"postgres: archiver archiving 000000010000000000000003": {Kind: Archiver,
			Doing: "archiving 000000010000000000000003"},
		"postgres: 15/main: archiver last was 000000010000000000000003\x00\x00": {Kind: Archiver,
			Doing: "last was 000000010000000000000003"},
		"postgres: archiver   \x00": {Kind: Archiver},
		"postgres: 15/main: startup recovering 000000010000000000000004 waiting": {Kind: Startup,
			Doing: "recovering 000000010000000000000004 waiting"},
		"postgres: 15/main: walsender repl 10.77.0.12(40000) streaming 0/3000148": {Kind: Walsender,
			Doing: "repl 10.77.0.12(40000) streaming 0/3000148"},
		"postgres: 15/main: walreceiver streaming 0/3000148": {Kind: walreceiver,
			Doing: "streaming 0/3000148"},
		"postgres: 17/main: slotsync worker \x00":                          {Kind: SlotSync, Doing: "worker"},
		"postgres: 17/main: slotsync worker [local] idle":                  {},
		"postgres: 15/main: startup postgres [local] idle":                 {},
		"postgres: startup postgres 10.77.0.12(40000) idle in transaction": {},
		"postgres: 15/main: startups postgres [local] idle":                {},
		"postgres: 15/main: postgres archiver [local] idle":                {},
		"sh -c postgres: archiver":                                         {},
		"":                                                                 {},
	} {
		kind, doing := parseTitle(title)
		assert.Equal(t, want, Worker{Kind: kind, Doing: doing}, "%q", title)
	}
}

func TestTheArchiversChildIsNoArchiver(t *testing.T) {
	f := newFakeProc(t)
	f.server(100, 1, masterTitle)
	f.server(110, 100, "postgres: archiver archiving 00000002.history")
	f.server(111, 110, "postgres: archiver archiving 00000002.history")
	workers, err := f.table.Workers()
	require.NoError(t, err)
	require.Len(t, workers, 1)
	assert.Equal(t, 110, workers[0].PID)
}

func TestASegmentIsReplayedWhileRestoreCommandFetchesIt(t *testing.T) {
	const segment = "00000001000000000000000E"
	f := newFakeProc(t)
	f.server(10, 1, masterTitle)
	f.server(11, 10, "postgres: 15/main: startup waiting for "+segment)
	file, err := f.table.Replaying()
	require.NoError(t, err)
	require.Empty(t, file)
	f.add(12, 11, "sh -c pgbackrest", "/", "/bin/sh", 0)
	file, err = f.table.Replaying()
	require.NoError(t, err)
	require.Equal(t, segment, file)
}
