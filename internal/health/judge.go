package health

import "time"

// On a machine under load Pacemaker's tools take seconds, and clients must not lose a healthy primary for that. So what was
// last said counts for a while. Nobody is harmed by a node that was cut off meanwhile: no other one is promoted before it is
// fenced.
const (
	clusterPatience  = 15 * time.Second
	databasePatience = 5 * time.Second
)

// headPatience is how long a standby that does not stream goes by the primary's last known position although a primary may run.
// Pacemaker takes seconds to miss a primary, and the standby to find the next one: its readers must not be thrown out for that.
const headPatience = 15 * time.Second

// maintenancePatience is how long maintenance mode is believed without Pacemaker and without the standbys, enough for a reboot of
// one. The other nodes may have ended that mode and promoted one of them, and they do not fence a node that has left in order.
const maintenancePatience = 5 * time.Minute

func lately(now, asked time.Time, patience time.Duration) bool {
	age := now.Sub(asked)
	return age >= 0 && age < patience
}

// At is what of a look still counts at a moment. Under maintenance mode Pacemaker promotes no other node, so neither a
// quorum nor Pacemaker is needed, as long as the standbys show that none of them was promoted.
func (l Look) At(now time.Time) Look {
	if !lately(now, l.Database.Asked, databasePatience) {
		l.Database = Database{}
	}
	c := l.Cluster
	heard := lately(now, c.Asked, clusterPatience)
	l.answers = heard || c.Maintenance
	l.counts = heard || c.Maintenance && (lately(now, c.Asked, maintenancePatience) || lately(now, l.Database.Followed, maintenancePatience))
	return l
}

// IsPrimary says whether clients may write here: the instance is the primary that the cluster's record names, nobody is
// taking the role from it, and the cluster has a quorum.
func (l Look) IsPrimary() bool {
	d, c := l.Database, l.Cluster
	return d.Running && d.Ours && !c.Leaving && l.counts && (c.Quorum || c.Maintenance)
}

// IsReplica says whether clients may read here.
func (l Look) IsReplica() bool { return l.Database.Running && l.Database.Standby }

// IsSync says whether commits may wait for this standby, by whichever kind of synchronous_standby_names.
func (l Look) IsSync() bool { return l.IsReplica() && l.Database.Streams && l.Cluster.Confirms }

// lag is how much of the primary's WAL is not at a place of this standby's. Without a head that counts it is not known.
func (l Look) lag(replayed bool) (bytes uint64, known bool) {
	d := l.Database
	at := d.Receive
	if replayed {
		at = d.Replay
	}
	switch {
	case d.Head == 0:
		return 0, false
	case at >= d.Head:
		return 0, true
	}
	return uint64(d.Head - at), true
}

// within says whether the standby lacks no more than a limit, which may be none.
func (l Look) within(most *uint64, replayed bool) bool {
	if most == nil {
		return true
	}
	lag, known := l.lag(replayed)
	return known && lag <= *most
}

// readyLag is what a standby may lack that is ready: Patroni's default of maximum_lag_on_failover.
const readyLag = 1 << 20
