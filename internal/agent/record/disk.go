package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/recordfile"
	"pgsqlms/metadata"
)

// storeWait bounds the wait for the disk.
const storeWait = 2 * time.Second

// Stored is what this node has on its disk. A file that cannot be read counts as none.
func (rec *Keeper) Stored() election.Stored {
	s, err := rec.disk.Read()
	if err != nil {
		rec.log.Debugf("this node's own copy of the record cannot be read: %v", err)
	}
	return s
}

// Store changes it, and returns when that is flushed. The first start after a boot also has it copied, so that no monitor reads the disk.
// After an error the result is what should have been stored.
func (rec *Keeper) Store(ctx context.Context, change func(election.Stored) election.Stored) (after election.Stored, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeWait)
	defer cancel()
	var last error
	err = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		before := rec.Stored()
		after, last = change(before), nil
		if from, to := recordfile.Encode(before), recordfile.Encode(after); (from != to || !rec.disk.IsCopied() && rec.req.Action == metadata.Start) && rec.req.Node() != "" { // a person's call changes nothing
			if last = rec.disk.Replace(ctx, from, to); last == nil {
				rec.state.Update(func(m *State) { m.Unstored = "" })
			}
		}
		return !errors.Is(last, recordfile.ErrChanged), nil
	})
	if err = cmp.Or(last, err); err != nil {
		err = fmt.Errorf("this node cannot store the record on its disk: %w", err)
		rec.state.Update(func(m *State) { m.Unstored = err.Error() })
		return after, err
	}
	return after, nil
}

// StoreOrLog does not fail the reading of the record: whatever relies on the disk stores again.
func (rec *Keeper) StoreOrLog(ctx context.Context, change func(election.Stored) election.Stored) {
	if _, err := rec.Store(ctx, change); err != nil {
		rec.log.Infof("%v", err)
	}
}

// storeOrWarn is store for what a list that the agent keeps relies on. With the administrator's own list an election loses
// nothing for want of it, as long as the CIB keeps the record.
func (rec *Keeper) storeOrWarn(ctx context.Context, change func(election.Stored) election.Stored) (election.Stored, error) {
	s, err := rec.Store(ctx, change)
	if err != nil && (!rec.KeepsList() || !rec.conf.SyncGuard) {
		rec.log.Warnf("only the CIB keeps the cluster's record here: %v", err)
		return s, nil
	}
	return s, err
}

// StoreWarning is the node's status while it cannot store the record, and gives no vote for that reason; otherwise it is empty.
func (rec *Keeper) StoreWarning() string {
	if why := rec.state.Get().Unstored; why != "" && rec.KeepsList() {
		return "gives no vote" + ocf.HelpMark + "repair this: " + why
	}
	return ""
}

func seeing(r election.Record) func(election.Stored) election.Stored {
	return func(s election.Stored) election.Stored { return s.AfterSeeing(r) }
}
