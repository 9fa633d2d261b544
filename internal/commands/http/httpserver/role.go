package httpserver

import "time"

// How long the last answers of Pacemaker and PostgreSQL stay valid. Under load Pacemaker's tools take seconds, and
// clients must not lose a healthy primary for that. A node that was cut off meanwhile does no harm: no other is
// promoted before it is fenced.
const (
	clusterValidity  = 15 * time.Second
	databaseValidity = 5 * time.Second
)

// primaryLSNValidity is how long a standby that does not stream uses the primary's last known LSN, although a primary
// may be running. Pacemaker takes seconds to notice a lost primary, and the standby to find the next one; its readers
// must not be disconnected for that.
const primaryLSNValidity = 15 * time.Second

// maintenanceValidity is how long maintenance mode is trusted without Pacemaker and without the standbys: enough for
// one to reboot. The other nodes may have ended that mode and promoted one of them, and they do not fence a node that
// left cleanly.
const maintenanceValidity = 5 * time.Minute

func isRecent(now, asked time.Time, patience time.Duration) bool {
	age := now.Sub(asked)
	return age >= 0 && age < patience
}

// At returns the snapshot without the parts that have expired by now. In maintenance mode Pacemaker promotes no other
// node, so neither a quorum nor Pacemaker is needed, as long as the standbys show that none of them was promoted.
func (l Snapshot) At(now time.Time) Snapshot {
	if !isRecent(now, l.Database.Asked, databaseValidity) {
		l.Database = Database{}
	}
	c := l.Cluster
	clusterAnswered := isRecent(now, c.Asked, clusterValidity)
	l.pacemakerAlive = clusterAnswered || c.Maintenance
	l.clusterValid = clusterAnswered || c.Maintenance &&
		(isRecent(now, c.Asked, maintenanceValidity) || isRecent(now, l.Database.Followed, maintenanceValidity))
	return l
}

// IsPrimary reports whether clients may write here: the instance is the primary that the cluster's record names, it is
// not being demoted or stopped, and the cluster has a quorum.
func (l Snapshot) IsPrimary() bool {
	d, c := l.Database, l.Cluster
	return d.Running && d.RecordedPrimary && !c.Leaving && l.clusterValid && (c.Quorum || c.Maintenance)
}

// IsReplica reports whether clients may read here.
func (l Snapshot) IsReplica() bool { return l.Database.Running && l.Database.Standby }

// IsSync reports whether commits may wait for this standby, with any form of synchronous_standby_names.
func (l Snapshot) IsSync() bool {
	return l.IsReplica() && l.Database.Streams && !l.Database.Cascades && l.Cluster.Confirms
}

// lag returns how far this standby's received or replayed LSN is behind the primary. It is unknown without a valid LSN
// of the primary.
func (l Snapshot) lag(replayed bool) (bytes uint64, known bool) {
	d := l.Database
	at := d.Receive
	if replayed {
		at = d.Replay
	}
	switch {
	case d.PrimaryLSN == 0:
		return 0, false
	case at >= d.PrimaryLSN:
		return 0, true
	}
	return uint64(d.PrimaryLSN - at), true
}

// within reports whether the lag is at most a limit. nil means no limit.
func (l Snapshot) within(most *uint64, replayed bool) bool {
	if most == nil {
		return true
	}
	lag, known := l.lag(replayed)
	return known && lag <= *most
}

// readyLag is the maximum lag of a ready standby: Patroni's default of maximum_lag_on_failover.
const readyLag = 1 << 20
