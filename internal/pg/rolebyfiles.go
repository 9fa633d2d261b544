package pg

import (
	"context"
	"fmt"
)

// IsStandbyByFiles reports, without a connection, whether the running instance is a standby. It goes by pg_control, which a
// promotion updates last, before writes are accepted. A crashed primary started as a standby first runs crash recovery;
// standby.signal then shows what follows.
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

// PromotingByFiles is Promoting without a connection: the promote file exists, or standby.signal is already gone. Between those
// two stages it cannot detect the promotion.
func (d *Dir) PromotingByFiles() (bool, error) {
	ordered, err := d.fileExists(promoteFile)
	if err != nil || ordered {
		return ordered, err
	}
	standby, err := d.StandbySignal()
	return err == nil && !standby, err
}
