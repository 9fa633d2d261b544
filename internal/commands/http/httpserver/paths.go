package httpserver

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// check reports whether a node matches a path. The answer is 200 if it does, and 503 if not.
type check func(Snapshot, conditions) bool

func primary(l Snapshot, q conditions) bool { return l.IsPrimary() && q.metBy(l) }

// replica leaves out a delayed standby, whose data are old on purpose, unless the request says how far it may lag.
func replica(l Snapshot, q conditions) bool {
	return l.IsReplica() && !l.Cluster.NoLoadBalance && (!l.Cluster.Delayed || q.lag != nil) && q.metBy(l)
}

func syncReplica(l Snapshot, q conditions) bool { return replica(l, q) && l.IsSync() }

func asyncReplica(l Snapshot, q conditions) bool { return replica(l, q) && !l.IsSync() }

func ready(l Snapshot, q conditions) bool {
	most := uint64(readyLag)
	if q.lag != nil {
		most = *q.lag
	}
	return l.IsPrimary() || l.IsReplica() && l.Database.Streams && l.within(&most, !q.written)
}

// orPrimary extends a check for standbys so that the primary passes, too.
func orPrimary(c check) check {
	return func(l Snapshot, q conditions) bool { return l.IsPrimary() || c(l, q) }
}

// checks maps Patroni's paths to their checks. Patroni distinguishes quorum standbys from synchronous ones; the
// cluster's record does not.
var checks = map[string]check{
	"/": primary, "/primary": primary, "/master": primary, "/leader": primary, "/read-write": primary,
	"/replica":   replica,
	"/read-only": orPrimary(replica),
	"/sync":      syncReplica, "/synchronous": syncReplica, "/quorum": syncReplica,
	"/read-only-sync": orPrimary(syncReplica), "/read-only-synchronous": orPrimary(syncReplica),
	"/read-only-quorum": orPrimary(syncReplica),
	"/async":            asyncReplica, "/asynchronous": asyncReplica,

	"/standby-leader": followsSite, "/standby_leader": followsSite,

	"/health":    func(l Snapshot, q conditions) bool { return l.Database.Running && q.metBy(l) },
	"/liveness":  func(l Snapshot, q conditions) bool { return l.pacemakerAlive && q.metBy(l) },
	"/readiness": ready,
}

// followsSite passes each node of a standby site that streams: Patroni has one leader there, and here all nodes are
// alike.
func followsSite(l Snapshot, q conditions) bool {
	return l.Cluster.StandbySite && l.Database.Streams && replica(l, q)
}

// units are the memory units of PostgreSQL's settings.
var units = []struct {
	name  string
	bytes float64
}{{"kB", 1 << 10}, {"MB", 1 << 20}, {"GB", 1 << 30}, {"TB", 1 << 40}, {"B", 1}, {"", 1}}

// parseSize parses a number of bytes, as in 1048576, 16kB or 1.5GB. The unit may be in any letter case. Unlike a size
// in the resource's parameters, it is rounded down, and may be any floating-point number, with or without a unit.
func parseSize(text string) (uint64, error) {
	for _, unit := range units {
		number, found := strings.CutSuffix(strings.ToLower(strings.TrimSpace(text)), strings.ToLower(unit.name))
		if !found {
			continue
		}
		value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if err == nil && value >= 0 && value*unit.bytes < math.MaxInt64 {
			return uint64(value * unit.bytes), nil
		}
		break
	}
	return 0, fmt.Errorf("lag: found %q, expected a number of bytes, such as 1048576, 16kB or 10MB", text)
}
