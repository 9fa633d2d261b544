package httpserver

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/store/recordfile"
)

// clusterIn returns a node's Cluster for a CIB from the lab, after a change to its text.
func clusterIn(t *testing.T, node string, change func(string) string) Cluster {
	t.Helper()
	text, err := os.ReadFile("../../../crm/testdata/healthy.cib.xml")
	require.NoError(t, err)
	cib, err := crm.ParseCIB(change(string(text)))
	require.NoError(t, err)
	return clusterOf(survey.Survey{Taken: now, Node: node, CIB: cib, Resource: cib.Resources[0]}, now)
}

func TestCluster(t *testing.T) {
	as := func(text string) string { return text }
	c := clusterIn(t, "n1", as)
	require.Equal(t, "pgsqld", c.Resource)
	require.True(t, c.Quorum)
	require.False(t, c.Leaving || c.Maintenance || c.Confirms)
	require.True(t, clusterIn(t, "n2", as).Confirms, "the primary waits for it")

	without := func(text string) string { return strings.Replace(text, `have-quorum="1"`, `have-quorum="0"`, 1) }
	property := func(name, value string) func(string) string {
		return func(text string) string {
			return strings.Replace(without(text), `<cluster_property_set id="cib-bootstrap-options">`,
				`<cluster_property_set id="cib-bootstrap-options"><nvpair id="first" name="`+name+`" value="`+
					value+`"/>`, 1)
		}
	}
	require.False(t, clusterIn(t, "n1", without).Quorum)
	require.False(t, clusterIn(t, "n1", property("no-quorum-policy", "freeze")).Quorum)
	require.True(t, clusterIn(t, "n1", property("no-quorum-policy", "ignore")).Quorum, "the administrator needs none")
	require.True(t, clusterIn(t, "n1", property("maintenance-mode", "true")).Maintenance)

	// Pacemaker records an action in the CIB when it begins.
	promoted := regexp.MustCompile(`(<lrm_rsc_op id="pgsqld_last_0"[^>]* operation=")promote("[^>]* op-status=")0"`)
	for _, action := range []string{"demote", "stop"} {
		begun := func(text string) string {
			require.True(t, promoted.MatchString(text))
			return promoted.ReplaceAllString(text, "${1}"+action+"${2}-1\"")
		}
		require.True(t, clusterIn(t, "n1", begun).Leaving, action)
		require.False(t, clusterIn(t, "n2", begun).Leaving, action)
	}
}

// roundTrip returns d as the next process would read it from the cache.
func roundTrip(t *testing.T, d Database) Database {
	t.Helper()
	text, err := json.Marshal(d)
	require.NoError(t, err)
	return read[Database](text)
}

// A standby keeps its readers through a failover, and loses them if it is cut off from a primary that lives.
func TestLagWithoutStream(t *testing.T) {
	text, err := os.ReadFile("../../../crm/testdata/healthy.mon.xml")
	require.NoError(t, err)
	lives := string(text)
	gone := strings.NewReplacer(`role="Promoted"`, `role="Unpromoted"`, `role="Master"`, `role="Slave"`).Replace(lives)
	const same, next = "serial=1 timeline=3 node=n1", "serial=2 timeline=4 node=n3"
	type phase struct {
		mon, record string
		seconds     int
		want        bool // at its end
	}
	for name, phases := range map[string][]phase{
		"failover": {{lives, same, 8, true}, {gone, same, 40, true}, {lives, next, 8, true},
			{lives, next, 8, false}},
		"cut off": {{lives, same, 15, false}, {gone, same, 5, false}},
		"cut off from the cluster": {{strings.Replace(gone, `with_quorum="true"`, `with_quorum="false"`, 1), same,
			15, false}},
		"a later timeline":    {{gone, next, 15, false}},
		"Pacemaker is silent": {{"", same, 15, false}},
	} {
		dir := t.TempDir()
		mon := filepath.Join(dir, "mon")
		require.NoError(t,
			os.WriteFile(filepath.Join(dir, "crm_mon"), []byte("#!/bin/sh\nexec /bin/cat '"+mon+"'\n"), 0o755))
		looker, l := Prober{Surveyor: survey.NewSurveyor([]string{"HA_SBIN_DIR=" + dir}, "")}, standbyNode()
		d := l.Database
		l.Database = looker.carryOver(t.Context(), l.Cluster, Database{}, d)
		d.Streams, d.PrimaryLSN, d.End.Timeline = false, 0, 0
		for n, p := range phases {
			require.NoError(t, os.WriteFile(mon, []byte(p.mon), 0o600))
			for range p.seconds {
				d.Asked = d.Asked.Add(time.Second)
				l.Cluster.Asked, l.Cluster.Record = d.Asked, p.record
				l.Database = roundTrip(t, looker.carryOver(t.Context(), l.Cluster, l.Database, d))
			}
			enough, little := uint64(1<<20), uint64(1)
			require.Equal(t, p.want, replica(l.At(d.Asked), conditions{lag: &enough}), "%s, phase %d", name, n)
			require.False(t, replica(l.At(d.Asked), conditions{lag: &little}), "%s: it has not replayed all", name)
			require.False(t, ready(l.At(d.Asked), conditions{}), "%s: it does not stream", name)
		}
	}
}

// Pacemaker is stopped here under maintenance mode, which the other nodes may end.
func TestPrimaryWithoutPacemaker(t *testing.T) {
	for name, c := range map[string]struct {
		before, since []string // who streams
		want          bool
	}{
		"its standbys stream":        {[]string{"n2", "n3"}, []string{"n2", "n3"}, true},
		"one was down before":        {[]string{"n3"}, []string{"n3"}, true},
		"a backup has ended":         {[]string{"n2", "barman"}, []string{"n2"}, true},
		"one may have been promoted": {[]string{"n2", "n3"}, []string{"n3"}, false},
		"none streams":               {[]string{"n2", "n3"}, nil, false},
		"a backup alone":             {[]string{"barman"}, []string{"barman"}, false},
	} {
		l := primaryNode()
		l.Cluster.Nodes, l.Cluster.Maintenance = clusterIn(t, "n1", func(text string) string { return text }).Nodes,
			true
		look := func(after time.Duration, names []string) bool {
			d := primaryNode().Database
			d.Asked = now.Add(after)
			for _, one := range names {
				d.Standbys = append(d.Standbys, Standby{Name: one, State: "streaming"})
			}
			l.Database = roundTrip(t, Prober{}.carryOver(t.Context(), l.Cluster, l.Database, d))
			return l.At(d.Asked).IsPrimary()
		}
		require.True(t, look(0, c.before), name)
		require.True(t, look(maintenanceValidity-time.Second, c.since), name)
		require.Equal(t, c.want, look(maintenanceValidity, c.since), name)
		require.Equal(t, c.want, look(time.Hour, c.since), name)
		require.Equal(t, c.want, look(time.Hour+time.Minute, nil), "%s: a standby may be restarted", name)
	}
}

// After a switchover the CIB learns of the promotion only from the first monitor.
func TestOwnPromotionCountsBeforeTheCIBHasIt(t *testing.T) {
	const before = "serial=3 timeline=2 node=a from=1@0/100 sync=a:1:b,c"
	const begun = "serial=4 timeline=2 node=a from=1@0/100 sync=a:1:b,c next=b:1:a,c:2@0/1F4,1@0/100"
	const later = "serial=5 timeline=3 node=c from=2@0/1F4,1@0/100 sync=c:1:a,b"
	l := Prober{Environ: []string{"HA_RSCTMP=" + t.TempDir()}}
	c := Cluster{Resource: "pgsqld", Node: "b", Record: before}
	require.Equal(t, before, l.withOwnPromotion(c), "nothing is stored")

	record, err := election.ParseRecord(begun)
	require.NoError(t, err)
	text := recordfile.Encode(election.Stored{Record: &record})
	require.NoError(t, os.WriteFile(recordfile.Of(l.Environ, c.Resource).Copy, []byte(text), 0o600))
	require.Equal(t, begun, l.withOwnPromotion(c))
	c.Record = later
	require.Equal(t, later, l.withOwnPromotion(c))
	c.Node, c.Record = "c", before
	require.Equal(t, before, l.withOwnPromotion(c), "another node's")
}
