package httpserver

import (
	"maps"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

var now = time.Date(2026, 11, 21, 14, 0, 0, 0, time.UTC)

// cluster returns the state of a healthy cluster.
func cluster() Cluster {
	return Cluster{Asked: now, Node: "n1", Resource: "pgsqld", Quorum: true, Confirms: true}
}

func primaryNode() Snapshot {
	return Snapshot{
		Cluster: cluster(), Database: Database{
			Asked: now, Running: true, RecordedPrimary: true, End: wal.Position{Timeline: 3, LSN: 0x5000000},
		},
	}
}

func standbyNode() Snapshot {
	return Snapshot{Cluster: cluster(), Database: Database{
		Asked: now, Running: true, Standby: true, Streams: true, PrimaryLSN: 0x5000000, Receive: 0x5000000,
		Replay: 0x4FF0000, End: wal.Position{Timeline: 3},
	}}
}

func changed(l Snapshot, change func(*Snapshot)) Snapshot {
	change(&l)
	return l
}

// passingPaths returns the paths that answer with 200.
func passingPaths(t *testing.T, l Snapshot, ask string) (paths []string) {
	t.Helper()
	values, err := url.ParseQuery(ask)
	require.NoError(t, err)
	l = l.At(now)
	for _, path := range slices.Sorted(maps.Keys(checks)) {
		q, err := parseConditions(path, values)
		require.NoError(t, err)
		if checks[path](l, q) {
			paths = append(paths, path)
		}
	}
	return paths
}

func TestPaths(t *testing.T) {
	writes := []string{"/", "/leader", "/master", "/primary", "/read-write"}
	reads := []string{"/read-only", "/read-only-quorum", "/read-only-sync", "/read-only-synchronous"}
	sync := []string{"/quorum", "/sync", "/synchronous"}
	async := []string{"/async", "/asynchronous"}
	for name, c := range map[string]struct {
		look Snapshot
		ask  string
		want [][]string
	}{
		"nothing is known": {Snapshot{}, "", nil},
		"primary": {primaryNode(), "", [][]string{
			writes, reads, {"/health", "/liveness", "/readiness"},
		}},
		"primary, lag": {primaryNode(), "lag=0", [][]string{
			writes, reads, {"/health", "/liveness", "/readiness"},
		}},
		"synchronous": {standbyNode(), "", [][]string{
			reads, sync, {"/replica", "/health", "/liveness", "/readiness"},
		}},
		"asynchronous": {changed(standbyNode(), func(l *Snapshot) { l.Cluster.Confirms = false }), "",
			[][]string{async, {"/read-only", "/replica", "/health", "/liveness", "/readiness"}}},
		"noloadbalance": {changed(standbyNode(), func(l *Snapshot) {
			l.Cluster.NoLoadBalance = true
		}), "lag=1TB", [][]string{{"/health", "/liveness", "/readiness"}}},
		"noloadbalance, primary": {changed(primaryNode(), func(l *Snapshot) {
			l.Cluster.NoLoadBalance = true
		}), "", [][]string{writes, reads, {"/health", "/liveness", "/readiness"}}},
		"delayed": {changed(standbyNode(), func(l *Snapshot) { l.Cluster.Delayed = true }), "",
			[][]string{{"/health", "/liveness", "/readiness"}}},
		"delayed, lag allowed": {changed(standbyNode(), func(l *Snapshot) { l.Cluster.Delayed = true }), "lag=1TB",
			[][]string{reads, sync, {"/replica", "/health", "/liveness", "/readiness"}}},
		"lag allowed": {standbyNode(), "lag=64kB", [][]string{
			reads, sync, {"/replica", "/health", "/liveness", "/readiness"},
		}},
		"lag too much":           {standbyNode(), "lag=65535", nil},
		"received, not replayed": {standbyNode(), "lag=0&mode=write", [][]string{{"/readiness"}}},
		"does not stream": {changed(standbyNode(), func(l *Snapshot) {
			l.Database.Streams, l.Database.PrimaryLSN = false, 0
		}), "", [][]string{async, {"/read-only", "/replica", "/health", "/liveness"}}},
		"does not stream, lag": {changed(standbyNode(), func(l *Snapshot) {
			l.Database.Streams, l.Database.PrimaryLSN = false, 0
		}), "lag=1TB", nil},
		"two limits": {standbyNode(), "lag=1GB&lag=1&lag=1TB", nil},
		"two modes":  {standbyNode(), "lag=0&mode=write&mode=apply", nil},
		"has to stream": {standbyNode(), "replication_state=streaming", [][]string{
			reads, sync, {"/replica", "/health", "/liveness", "/readiness"},
		}},
		"has to stream, does not": {changed(standbyNode(), func(l *Snapshot) { l.Database.Streams = false }),
			"replication_state=streaming", nil},
		"has to stream, primary": {primaryNode(), "replication_state=streaming", [][]string{reads, {"/readiness"}}},
		"no quorum": {changed(primaryNode(), func(l *Snapshot) { l.Cluster.Quorum = false }), "",
			[][]string{{"/health", "/liveness"}}},
		"not the record's": {changed(primaryNode(), func(l *Snapshot) {
			l.Database.RecordedPrimary = false
		}), "", [][]string{{"/health", "/liveness"}}},
		"is being demoted": {changed(primaryNode(), func(l *Snapshot) { l.Cluster.Leaving = true }), "",
			[][]string{{"/health", "/liveness"}}},
		"PostgreSQL is down": {changed(primaryNode(), func(l *Snapshot) { l.Database = Database{} }), "",
			[][]string{{"/liveness"}}},
		"Pacemaker is slow": {changed(primaryNode(), func(l *Snapshot) {
			l.Cluster.Asked = now.Add(-clusterValidity + 1)
		}), "",
			[][]string{writes, reads, {"/health", "/liveness", "/readiness"}}},
		"Pacemaker is gone": {changed(primaryNode(), func(l *Snapshot) {
			l.Cluster.Asked = now.Add(-clusterValidity)
		}), "", [][]string{{"/health"}}},
		"the clock was set": {changed(primaryNode(), func(l *Snapshot) {
			l.Cluster.Asked = now.Add(time.Hour)
		}), "", [][]string{{"/health"}}},
		"PostgreSQL is slow": {changed(primaryNode(), func(l *Snapshot) {
			l.Database.Asked = now.Add(-databaseValidity + 1)
		}), "", [][]string{writes, reads, {"/health", "/liveness", "/readiness"}}},
		"PostgreSQL hangs": {changed(primaryNode(), func(l *Snapshot) {
			l.Database.Asked = now.Add(-databaseValidity)
		}), "", [][]string{{"/liveness"}}},
		"maintenance mode without Pacemaker": {changed(primaryNode(), func(l *Snapshot) {
			l.Cluster.Asked, l.Cluster.Quorum, l.Cluster.Maintenance = now.Add(-maintenanceValidity+1), false, true
		}), "", [][]string{writes, reads, {"/health", "/liveness", "/readiness"}}},
		"maintenance mode may have ended": {changed(primaryNode(), func(l *Snapshot) {
			l.Cluster.Asked, l.Cluster.Maintenance = now.Add(-maintenanceValidity), true
		}), "", [][]string{{"/health", "/liveness"}}},
	} {
		want := slices.Concat(c.want...)
		slices.Sort(want)
		require.Equal(t, want, passingPaths(t, c.look, c.ask), name)
	}
}

func TestSizes(t *testing.T) {
	for text, want := range map[string]uint64{
		"0": 0, "1048576": 1 << 20, "1024kB": 1 << 20, "10MB": 10 << 20, "1GB": 1 << 30, "2 TB": 2 << 40, "1.5kB": 1536,
		"7B": 7, "1mb": 1 << 20, "1Mb": 1 << 20, "16KB": 16 << 10, "1gb": 1 << 30, "2 tb": 2 << 40, "7b": 7,
	} {
		got, err := parseSize(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for _, text := range []string{"", "-1", "MB", "10 apples", "NaN", "Inf", "1e300", "10MB10"} {
		_, err := parseSize(text)
		require.Error(t, err, text)
	}
}
