package survey

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/probe"
)

// NeedsQdevice reports whether fencing by watchdog is configured for two nodes, where it works only with a third vote.
func (s *Survey) NeedsQdevice() bool { return s.CIB.WatchdogFencing() && s.HasTwoNodes() }

// WatchdogFences reports whether a node is known to be fenced by its watchdog, while the other nodes continue.
func (s *Survey) WatchdogFences(node string) bool {
	qdevice, err := s.Qdevice.Get()
	return s.CIB.WatchdogCovers(node) && (!s.NeedsQdevice() || err == nil && qdevice)
}

// askQdevice reads Corosync's file, because Corosync itself answers only root.
func (s Surveyor) askQdevice(f *Survey) {
	if f.NeedsQdevice() {
		f.Qdevice = probe.Of(crm.HasQdevice(s.CorosyncFile))
	}
}

// Watchdog is what decides when this node's watchdog resets it.
type Watchdog struct {
	SBD         probe.Result[crm.SBD]
	QdeviceSync probe.Result[time.Duration] // 0 without a qdevice
}

// askWatchdog queries nothing in a cluster without sbd, or on a node that is left out of the fencing by watchdog.
func (s *Survey) askWatchdog(ctx context.Context, cluster *crm.Cluster) Watchdog {
	if !s.CIB.HasWatchdog() || s.CIB.WatchdogFencing() && !s.CIB.WatchdogCovers(s.Node) {
		return Watchdog{}
	}
	return Watchdog{SBD: probe.Of(crm.ReadSBD("")), QdeviceSync: probe.Of(cluster.QdeviceSync(ctx))}
}
