package remote

import "pgsqlms/internal/pg/wal"

// LocalWAL is the WAL of a standby, or of an instance that would be started as one. Compare calls its functions only if
// it must.
type LocalWAL struct {
	Replayed, End wal.Position
	// End is where the files were read or replayed to; more may follow after damage, or for lack of time
	FromFiles   bool
	MayHaveMore bool // End is from the files of a version after NewestMajor

	// History returns the history of a timeline; it has no ancestors if its file is missing.
	History func(wal.Timeline) (wal.History, error)

	// EndAfter returns how far the whole records go on from a fork in another way than theirs, and whether that is
	// known.
	EndAfter func(fork wal.Position, theirs wal.History) (end wal.Position, known bool)
}

// ServerWAL is the WAL of the server that a standby would stream from.
type ServerWAL struct {
	History   wal.History
	End       wal.LSN
	IsStandby func() (bool, error)
}

// Compare compares the replay position with a server's history, then the receive position, and last the amount of WAL.
// compared reports whether that was possible. It goes by timelines and LSNs alone.
func (l LocalWAL) Compare(theirs ServerWAL) (d *Divergence, compared bool, err error) {
	for _, held := range []wal.Position{l.Replayed, l.End} {
		ours, err := l.History(held.Timeline)
		if err != nil {
			return nil, false, err
		}
		switch left := theirs.History.Shared(ours, held); left {
		case held:
		case wal.Position{}:
			return nil, false, nil // it cannot be determined
		default:
			d := &Divergence{Left: left, Bytes: uint64(held.LSN - left.LSN), Pending: held != l.Replayed}
			if !d.Pending {
				return d, true, nil
			}
			// A primary sends WAL up to a page boundary, even in the middle of a record, and a promoted standby starts
			// its timeline where that record began. Such a partial record was never replayed anywhere and is harmless.
			if whole, known := l.EndAfter(left, theirs.History); whole != left || !known {
				d.Unread = !known
				return d, true, nil
			}
		}
	}
	if l.FromFiles {
		if d := l.divergenceAtFork(theirs.History); d != nil {
			return d, true, nil
		}
	}
	if l.Replayed.LSN > theirs.End {
		d, err = l.lostBy(theirs)
	}
	return d, err == nil && (d != nil || !l.MayHaveMore), err
}

// divergenceAtFork checks whether the local WAL continues past the point where the primary's next timeline starts.
func (l LocalWAL) divergenceAtFork(theirs wal.History) *Divergence {
	ours, err := l.History(l.End.Timeline)
	if err != nil {
		return nil
	}
	left, found := wal.Fork(theirs, ours)
	if !found || left.Timeline == theirs.Timeline || left.LSN < l.End.LSN {
		return nil
	}
	end, _ := l.EndAfter(left, theirs)
	if end == left {
		return nil
	}
	return &Divergence{Left: left, Bytes: uint64(end.LSN - left.LSN)}
}

// lostBy handles a server whose WAL ends before the local replay position. A primary has lost WAL that it had sent,
// which is a divergence; a standby is only lagging.
func (l LocalWAL) lostBy(theirs ServerWAL) (*Divergence, error) {
	standby, err := theirs.IsStandby()
	if err != nil || standby {
		return nil, err
	}
	return &Divergence{Left: wal.Position{Timeline: l.Replayed.Timeline, LSN: theirs.End},
		Bytes: uint64(l.Replayed.LSN - theirs.End)}, nil
}
