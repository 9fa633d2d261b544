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
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// storeTimeout bounds a write of the record file. A separate process flushes the file, because a process that waits for
// a hung disk cannot be ended, and the action must be able to return.
const storeTimeout = 2 * time.Second

// Stored returns the contents of the record file. A file that cannot be read counts as empty.
//
// Actions read a copy below /run, so that a hung disk does not block them. If there was no space for the copy, they
// read the file itself, and a monitor can time out if the disk then hangs, too.
func (rc *Recorder) Stored() election.Stored {
	s, err := rc.Disk.Read()
	if err != nil {
		rc.Log.Debugf("this node's own copy of the promotion record cannot be read: %v", err)
	}
	return s
}

// StoredIfComplete is Stored, but empty if the last write has failed: the file may then lack a vote or a record.
//
// Example: n3 sees the record of n2's promotion, but its disk is full. Its file still names n1 as the primary.
func (rc *Recorder) StoredIfComplete() election.Stored {
	if st := rc.State.Get(); st.Unstored != "" || st.MayBeUnstored {
		return election.Stored{}
	}
	return rc.Stored()
}

// Store changes the record file, and returns when it is flushed. The first start after a boot also has the file copied,
// so that no monitor reads the disk. After an error, the result is what should have been stored.
func (rc *Recorder) Store(ctx context.Context, change func(election.Stored) election.Stored) (election.Stored, error) {
	return rc.store(runner.WithMaxTimeout(ctx, 0), change)
}

// store is Store with the longer timeout that ctx may allow, for a step that fails without the write.
func (rc *Recorder) store(
	ctx context.Context, change func(election.Stored) election.Stored,
) (after election.Stored, err error) {
	ctx, cancel := runner.WithTimeout(ctx, storeTimeout)
	defer cancel()
	var writeErr error

	// The file is replaced only if it is still as it was read; otherwise change is applied again. Example: one process
	// on n3 reads the file to store a record, while another stores a vote for n2. A plain write by the first process
	// would erase the vote.
	err = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		before := rc.Stored()
		after, writeErr = change(before), nil
		from, to := recordfile.Encode(before), recordfile.Encode(after)
		makesCopy := from == to && !rc.Disk.IsCopied() && rc.Req.Action == metadata.Start
		needed := from != to || makesCopy
		if needed && rc.Req.Node() != "" { // an action that is run by hand changes nothing
			if writeErr = rc.Disk.Replace(ctx, from, to); writeErr == nil {
				rc.State.Update(func(st *State) { st.Unstored, st.MayBeUnstored = "", false })
			}
		}
		return !errors.Is(writeErr, recordfile.ErrChanged), nil
	})
	if err = cmp.Or(writeErr, err); err != nil {
		err = fmt.Errorf("this node cannot store the record on its disk: %w", err)
		rc.State.Update(func(st *State) { st.Unstored = err.Error() })
		return after, err
	}
	return after, nil
}

// StoreOrLog is Store for callers that continue after a failure. Whatever relies on the file stores it again.
func (rc *Recorder) StoreOrLog(ctx context.Context, change func(election.Stored) election.Stored) {
	if _, err := rc.Store(ctx, change); err != nil {
		rc.Log.Infof("%v", err)
	}
}

// storeOrWarn is Store, but fails only with a managed list and sync_guard, which rely on the file. With the
// administrator's own list an election is safe without the file, as long as the CIB keeps the record. A full disk then
// need not prevent a failover.
func (rc *Recorder) storeOrWarn(
	ctx context.Context, change func(election.Stored) election.Stored,
) (election.Stored, error) {
	if rc.KeepsList() && rc.Conf.SyncGuard {
		return rc.store(ctx, change)
	}
	s, err := rc.Store(ctx, change)
	if err != nil {
		rc.Log.Warnf("only the CIB keeps the promotion record here: %v", err)
	}
	return s, nil
}

// VoteWarning returns the node's status while it gives no vote that counts: it cannot store the record, or its data was
// replaced. Otherwise the result is empty.
func (rc *Recorder) VoteWarning() string {
	switch st := rc.State.Get(); {
	case st.Unstored != "" && rc.KeepsList():
		return "gives no vote" + ocf.HelpMark + "repair this: " + st.Unstored
	case st.FlushedLSN == election.FlushedLSNUnknown && rc.Conf.SyncGuard && rc.Stored().Record.Synchronous():
		return "its data was replaced, and its vote does not count" + ocf.HelpMark +
			"let it stream from the primary; if it cannot, run pgsqlms rejoin --clone here"
	}
	return ""
}

// seeing returns the change that stores r.
func seeing(r election.Record) func(election.Stored) election.Stored {
	return func(s election.Stored) election.Stored { return s.AfterSeeing(r) }
}
