package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/recordfile"
	"pgsqlms/metadata"
)

// storeTimeout bounds a write of the record file.
const storeTimeout = 2 * time.Second

// Stored returns the contents of the record file. A file that cannot be read counts as empty.
func (rk *Keeper) Stored() election.Stored {
	s, err := rk.Disk.Read()
	if err != nil {
		rk.Log.Debugf("this node's own copy of the promotion record cannot be read: %v", err)
	}
	return s
}

// StoredIfComplete is Stored, but empty if the last write has failed: the file may then lack a vote or a record.
func (rk *Keeper) StoredIfComplete() election.Stored {
	if st := rk.State.Get(); st.Unstored != "" || st.MayBeUnstored {
		return election.Stored{}
	}
	return rk.Stored()
}

// Store changes the record file, and returns when it is flushed. The first start after a boot also has the file copied, so that
// no monitor reads the disk. After an error, the result is what should have been stored.
func (rk *Keeper) Store(ctx context.Context, change func(election.Stored) election.Stored) (election.Stored, error) {
	return rk.store(command.WithMaxTimeout(ctx, 0), change)
}

// store is Store within the patience of ctx, for a step that fails without it.
func (rk *Keeper) store(ctx context.Context, change func(election.Stored) election.Stored) (after election.Stored, err error) {
	ctx, cancel := command.WithTimeout(ctx, storeTimeout)
	defer cancel()
	var last error
	err = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		before := rk.Stored()
		after, last = change(before), nil
		from, to := recordfile.Encode(before), recordfile.Encode(after)
		needed := from != to || !rk.Disk.IsCopied() && rk.Req.Action == metadata.Start
		if needed && rk.Req.Node() != "" { // an action that is run by hand changes nothing
			if last = rk.Disk.Replace(ctx, from, to); last == nil {
				rk.State.Update(func(st *State) { st.Unstored, st.MayBeUnstored = "", false })
			}
		}
		return !errors.Is(last, recordfile.ErrChanged), nil
	})
	if err = cmp.Or(last, err); err != nil {
		err = fmt.Errorf("this node cannot store the record on its disk: %w", err)
		rk.State.Update(func(st *State) { st.Unstored = err.Error() })
		return after, err
	}
	return after, nil
}

// StoreOrLog is Store for callers that continue after a failure. Whatever relies on the file stores it again.
func (rk *Keeper) StoreOrLog(ctx context.Context, change func(election.Stored) election.Stored) {
	if _, err := rk.Store(ctx, change); err != nil {
		rk.Log.Infof("%v", err)
	}
}

// storeOrWarn is Store, but fails only with a managed list and sync_guard, which rely on the file. With the administrator's own
// list an election is safe without it, as long as the CIB keeps the record.
func (rk *Keeper) storeOrWarn(ctx context.Context, change func(election.Stored) election.Stored) (election.Stored, error) {
	if rk.KeepsList() && rk.Conf.SyncGuard {
		return rk.store(ctx, change)
	}
	s, err := rk.Store(ctx, change)
	if err != nil {
		rk.Log.Warnf("only the CIB keeps the promotion record here: %v", err)
	}
	return s, nil
}

// VoteWarning returns the node's status while it gives no vote that counts: it cannot store the record, or its data was replaced.
// Otherwise it is empty.
func (rk *Keeper) VoteWarning() string {
	switch st := rk.State.Get(); {
	case st.Unstored != "" && rk.KeepsList():
		return "gives no vote" + ocf.HelpMark + "repair this: " + st.Unstored
	case st.FlushedLSN == election.FlushedLSNUnknown && rk.Conf.SyncGuard && rk.Stored().Record.Synchronous():
		return "its data was replaced, and its vote does not count" + ocf.HelpMark + "let it stream from the primary; if it cannot, run pgsqlms rejoin --clone here"
	}
	return ""
}

// seeing returns the change that stores r.
func seeing(r election.Record) func(election.Stored) election.Stored {
	return func(s election.Stored) election.Stored { return s.AfterSeeing(r) }
}
