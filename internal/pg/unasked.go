package pg

import (
	"context"
	"fmt"
)

// StandbyUnasked reports whether the instance, which runs, is a standby, for who cannot ask it: by pg_control, which a
// promotion changes as its last step, before writes are accepted. A primary that crashed and was started as a standby replays
// its own WAL before it becomes one, and standby.signal says what is to come.
func (i *Instance) StandbyUnasked(ctx context.Context) (bool, error) {
	control, err := i.Control(ctx)
	if err != nil {
		return false, err
	}
	switch control.State {
	case StateInProduction:
		return false, nil
	case StateArchiveRecovery:
		return true, nil
	case StateCrashRecovery, StateStartingUp:
		return i.StandbySignal()
	}
	return false, fmt.Errorf("pg_control says %q of the instance that runs", control.State)
}

// PromotingUnasked is Promoting for who cannot ask: the order is there, or has been carried out so
// far that the next start would be one as a primary. In between nothing tells.
func (i *Instance) PromotingUnasked() (bool, error) {
	ordered, err := i.fileExists(promoteFile)
	if err != nil || ordered {
		return ordered, err
	}
	standby, err := i.StandbySignal()
	return err == nil && !standby, err
}
