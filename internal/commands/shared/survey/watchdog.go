package survey

import (
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/maybe"
)

// NeedsQdevice reports whether fencing by watchdog is configured for two nodes, where it works only with a third vote.
func (s *Survey) NeedsQdevice() bool { return s.CIB.WatchdogFencing() && s.HasTwoNodes() }

// WatchdogFences reports whether a node is known to be fenced by its watchdog, while the other nodes continue.
func (s *Survey) WatchdogFences(node string) bool {
	qdevice, err := s.Qdevice.Get()
	return s.CIB.WatchdogCovers(node) && (!s.NeedsQdevice() || err == nil && qdevice)
}

// askWatchdog reads the files of Corosync and sbd, because Corosync itself answers only root, and sbd nobody.
func (s Surveyor) askWatchdog(f *Survey) {
	if f.CIB.HasWatchdog() {
		f.WatchdogWait, f.SBD = crm.AdvisedWatchdogWait(""), maybe.Of(crm.ReadSBD(""))
	}
	if f.NeedsQdevice() {
		f.Qdevice = maybe.Of(crm.HasQdevice(s.CorosyncFile))
	}
}
