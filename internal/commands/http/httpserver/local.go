package httpserver

import (
	"context"
	"encoding/json"
	"errors"
	"time"
)

// Source supplies the data from which a Handler answers.
type Source interface {
	Snapshot(ctx context.Context) (Snapshot, error)

	// Metrics returns the metrics in the text format of Prometheus.
	Metrics(ctx context.Context) (string, error)
}

// Local is the source that asks Pacemaker and PostgreSQL, with the rights of this process.
type Local struct {
	Prober  Prober
	Measure func(context.Context) []byte // returns the metrics; empty if there are none

	// The caches, which are refreshed on demand.
	Clusters, Databases, MetricsCache *Cache
}

// Snapshot returns the cached state of this node, refreshed if it is too old.
func (s *Local) Snapshot(ctx context.Context) (Snapshot, error) {
	ctx = context.WithoutCancel(ctx) // other requests share this probe
	var l Snapshot
	getCached(s.Clusters, &l.Cluster, func(last Cluster) Cluster { return s.Prober.Cluster(ctx, last) })
	if c := l.Cluster; c.Resource != "" {
		getCached(s.Databases, &l.Database, func(last Database) Database { return s.Prober.Database(ctx, c, last) })
	}
	return l, nil
}

// cachedMetrics are the metrics with the time at which they were made.
type cachedMetrics struct {
	Made time.Time `json:"made"`
	Text string    `json:"text"`
}

var errNoMetrics = errors.New("no figures: pgsqlms status says why")

// Metrics returns the cached metrics, or an error if they are so old that they would mislead Prometheus.
func (s *Local) Metrics(ctx context.Context) (string, error) {
	var f cachedMetrics
	getCached(s.MetricsCache, &f, func(cachedMetrics) cachedMetrics {
		text := s.Measure(context.WithoutCancel(ctx))
		return cachedMetrics{s.Prober.Now(), string(text)}
	})
	if f.Text == "" || !isRecent(s.Prober.Now(), f.Made, clusterValidity) {
		return "", errNoMetrics
	}
	return f.Text, nil
}

// Finish waits for running probes, so that the next process finds their results.
func (s *Local) Finish() {
	for _, shelf := range []*Cache{s.Clusters, s.Databases, s.MetricsCache} {
		shelf.Finish()
	}
}

// getCached decodes a cache's value into found, refreshing it with look if needed. A value that cannot be decoded is
// zero.
func getCached[T any](s *Cache, found *T, look func(last T) T) {
	text := s.Get(func(before []byte) []byte {
		text, err := json.Marshal(look(read[T](before)))
		if err != nil {
			return nil
		}
		return text
	})
	*found = read[T](text)
}

func read[T any](text []byte) (value T) {
	if json.Unmarshal(text, &value) != nil {
		var nothing T
		return nothing
	}
	return value
}
