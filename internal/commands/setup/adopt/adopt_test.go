package adopt

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/store/recordfile"
)

func TestBarmansCommandForARecoveryIsRecognized(t *testing.T) {
	for line, want := range map[string]bool{
		"barman-wal-restore -P -U barman h main %f %p":            true,
		"/usr/bin/barman-wal-restore -U b --partial h main %f %p": true,
		"sudo -u barman barman get-wal -P main %f > %p":           true,
		"barman-wal-restore -U barman h main %f %p":               false,
		"cp -P /a/%f %p": false,
	} {
		assert.Equal(t, want, fetchesPartialWAL(line), line)
	}
}

func adopting(t *testing.T, constraints string) *planner {
	cib, err := crm.ParseCIB(setuptest.AdoptionCIB("Stopped", "old", constraints))
	require.NoError(t, err)
	p := &planner{CIB: cib, Primitive: cib.Resources[0]}
	p.Root, p.Node, p.Resource = t.TempDir(), "a", "pgsqld"
	p.Cluster = crm.New(p.Root, nil)
	return p
}

func TestAdoptChecksAgainBeforeItBans(t *testing.T) {
	p := adopting(t, "")
	require.NoError(t, p.handOver(t.Context()))
	setuptest.FakeTool(t, p.Root+"/crm_mon", "<pacemaker-result/>")
	firstStep := func(cib string) error {
		setuptest.FakeTool(t, p.Root+"/cibadmin", cib)
		return p.Steps[0].Do(t.Context(), nil)
	}
	require.NoError(t, firstStep(setuptest.AdoptionCIB("Stopped", "old", "")))
	require.ErrorContains(t, firstStep(setuptest.AdoptionCIB("Started", "old", "")), "was enabled")
	require.ErrorContains(t, firstStep(setuptest.AdoptionCIB("Stopped", "new", "")), "record has changed")
	require.ErrorContains(t, firstStep(setuptest.AdoptionCIB("Stopped", "old", setuptest.RebuildOfA)),
		"bans have changed")
}

func TestAdoptOnTheLastNodeSaysThatCommitsMayWait(t *testing.T) {
	p := adopting(t, "")
	p.Primitive.Params = map[string]string{"sync": "prefer"}
	p.State.Nodes = []crm.Node{{Name: "a", Online: true}}
	assert.Contains(t, p.downtime(), "Clients can write")
	p.CIB.NodeNames = append(p.CIB.NodeNames, "c")
	assert.Contains(t, p.downtime(), "commits may wait")
}

func TestAdoptNamesTheNodesThatHoldMoreWAL(t *testing.T) {
	at := func(lsn wal.LSN) wal.Position { return wal.Position{Timeline: 3, LSN: lsn} }
	record := election.Record{
		Node: "b", History: wal.History{Timeline: 3, Ancestors: []wal.Ancestor{{Timeline: 2, End: 40}}},
	}
	for want, ends := range map[string]map[string]wal.Position{
		"ok no other node holds":                           {"b": at(100), "c": {Timeline: 2, LSN: 40}},
		"warning b holds 28 B of WAL that this data lacks": {"b": at(128), "c": at(100)},
		"warning it is not known how much WAL is on c;":    {"b": at(100)},
		"warning c has diverged":                           {"b": at(100), "c": {Timeline: 2, LSN: 50}},
	} {
		p := adopting(t, "")
		p.CIB.NodeNames = append(p.CIB.NodeNames, "c")
		p.compareWAL(record, at(100), ends)
		assert.Contains(t, string(p.Checks[0].Level)+" "+p.Checks[0].Found, want)
	}
}

func TestAdoptWarnsOfAnotherDatabase(t *testing.T) {
	for system, warns := range map[string]bool{"7": false, "8": true} {
		p := adopting(t, "")
		p.Environ = []string{recordfile.DirVariable + "=" + p.Root, "HA_RSCTMP=" + p.Root}
		p.CIB.Properties[crm.PropertyName("pgsqld")],
			p.Data.Control.SystemIdentifier = "serial=1 timeline=1 node=b system=7", system
		require.NoError(t, p.warnOfOtherSystem(t.Context()))
		assert.Equal(t, warns, len(p.Checks) > 0)
	}
}

func TestAdoptWaitsForNoRebuildThatWillNotSucceed(t *testing.T) {
	p := adopting(t, "")
	report := func(code nodereport.Code, second int) {
		value := fmt.Sprintf("{'text':'not rebuilt: why','code':'%s','time':'2027-01-01T00:00:0%dZ'}", code, second)
		setuptest.FakeTool(t, p.Root+"/attrd_updater", `name="status-pgsqld" host="b" value="`+value+`"`)
	}
	report(nodereport.RebuildRefused, 1)
	watch := func() *rebuildWatch {
		return &rebuildWatch{planner: p, nodes: []string{"b"}, seen: p.failedRebuilds(t.Context()),
			failures: map[string]int{}}
	}
	w := watch()
	require.NoError(t, w.newFailure(t.Context()), "that is of an earlier run")
	report(nodereport.RebuildRefused, 2)
	require.ErrorContains(t, w.newFailure(t.Context()), "b is not rebuilt: why")

	w = watch()
	report(nodereport.RebuildFailed, 3)
	require.NoError(t, w.newFailure(t.Context()), "the agents try again")
	require.NoError(t, w.newFailure(t.Context()))
	report(nodereport.RebuildFailed, 4)
	require.Error(t, w.newFailure(t.Context()))
}

func TestAdoptKeepsTheLastCopyOfCommits(t *testing.T) {
	type ends = map[string]wal.Position
	at := func(lsn wal.LSN) wal.Position { return wal.Position{Timeline: 3, LSN: lsn} }
	record := election.Record{
		Node: "c", History: wal.History{Timeline: 3, Ancestors: []wal.Ancestor{{Timeline: 2, End: 40}}},
	}
	for name, c := range map[string]struct {
		ends ends
		o    Options
		kept string
	}{
		"none is ahead":       {ends{"b": at(100), "c": at(90)}, Options{}, ""},
		"the most WAL":        {ends{"b": at(130), "c": at(120)}, Options{}, "b"},
		"the last primary":    {ends{"b": at(120), "c": at(120)}, Options{}, "c"},
		"--keep is enough":    {ends{"b": at(120), "c": at(120)}, Options{Keep: []string{"b"}}, "b"},
		"--keep has too few":  {ends{"b": at(110), "c": at(120)}, Options{Keep: []string{"b"}}, "bc"},
		"one is unknown":      {ends{"c": at(120)}, Options{}, "bc"},
		"one has diverged":    {ends{"b": {Timeline: 2, LSN: 50}, "c": at(100)}, Options{}, "b"},
		"with --discard-data": {ends{"c": at(120)}, Options{DiscardData: true}, ""},
	} {
		p := adopting(t, "")
		p.o, p.CIB.NodeNames = c.o, []string{"a", "b", "c"}
		p.Primitive.Params = map[string]string{"repair": "rewind"}
		p.compareWAL(record, at(100), c.ends)
		require.NoError(t, p.handOver(t.Context()))
		for _, node := range []string{"b", "c"} {
			kept := strings.Contains(c.kept, node)
			assert.Equal(t, kept, strings.Contains(setuptest.CommandsIn(p.Plan), "kept-db-on-"+node), name)
			assert.Equal(t, !kept, strings.Contains(setuptest.CommandsIn(p.Plan), "rebuild-db-on-"+node), name)
		}
	}
}
