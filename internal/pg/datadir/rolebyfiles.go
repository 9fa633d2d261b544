package datadir

import (
	"context"
	"fmt"
)

// IsStandbyByFiles reports, without a connection, whether the running instance is a standby. It goes by pg_control,
// which a promotion updates last, before writes are accepted. A crashed primary started as a standby first runs crash
// recovery; standby.signal then shows what follows.
func (d *Dir) IsStandbyByFiles(ctx context.Context) (bool, error) {
	control, err := d.Control(ctx)
	if err != nil {
		return false, err
	}
	switch control.State {
	case StateInProduction:
		return false, nil
	case StateArchiveRecovery:
		return true, nil
	case StateCrashRecovery, StateStartingUp:
		return d.StandbySignal()
	}
	return false, fmt.Errorf("pg_control says %q of the instance that runs", control.State)
}

// PromotingByFiles is Promoting without a connection: the promote file exists, or standby.signal is already gone.
// Between those two stages it cannot detect the promotion.
func (d *Dir) PromotingByFiles() (bool, error) {
	ordered, err := d.FileExists(PromoteFile)
	if err != nil || ordered {
		return ordered, err
	}
	standby, err := d.StandbySignal()
	return err == nil && !standby, err
}

// PromoteFile is the file in the data directory that requests a promotion (PROMOTE_SIGNAL_FILE in xlog.h).
const PromoteFile = "promote"

// PromotionSignalled reports whether an instance that was told to promote will start no further WAL receiver: its
// startup process has consumed the request, or is stopped with the signal pending.
func (d *Dir) PromotionSignalled() (bool, error) {
	if stopped, pending, err := d.processes.PromoteSignal(); stopped || err != nil {
		return pending, err
	}
	waits, err := d.FileExists(PromoteFile)
	return !waits, err
}
