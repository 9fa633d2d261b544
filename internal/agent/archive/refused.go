package archive

import (
	"context"
	"errors"
	"slices"
	"sort"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

var (
	errArchiveFails        = errors.New("the archive takes nothing")
	errArchiveInconsistent = errors.New("the archive took a file that it had refused")
)

// refused returns the files that the archive refuses because it has them. With an error, it returns those found so far.
//
// A file counts as archived only if the archive refuses it, takes another file, and then refuses it again.
func (bf *backfill) refused(ctx context.Context, h wal.History, names []string) ([]string, error) {
	if err := bf.holdBack(names); err != nil {
		return nil, err
	}
	var histories, others []string
	for _, name := range names {
		if (datadir.WALFile{Name: name}).IsHistory() {
			histories = append(histories, name)
		} else {
			others = append(others, name)
		}
	}
	has, err := bf.refusedHistories(ctx, h, histories)
	if err != nil || len(others) == 0 {
		return has, err
	}
	first, err := bf.refusedSegments(ctx, h, others, len(has) > 0)
	return slices.Sorted(slices.Values(append(has, others[:first]...))), err
}

// refusedHistories returns the history files that the archive refuses. Each is offered separately: PostgreSQL archives
// a history file before any waiting segment, so its position among the names means nothing. Each is offered twice,
// because the archive may have been unavailable the first time.
func (bf *backfill) refusedHistories(ctx context.Context, h wal.History, names []string) ([]string, error) {
	for range 2 {
		var refused []string
		for _, name := range names {
			taken, err := bf.offer(ctx, name)
			if err != nil {
				return nil, err
			}
			if !taken {
				refused = append(refused, name)
			}
		}
		if names = refused; len(names) == 0 {
			break
		}
		if err := bf.checkAccepts(ctx, h); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// refusedSegments returns how many of the segments the archive has. The old primary archived them in order, so the
// archive has all before some segment and none from there on. If it has refused nothing so far and accepts the first,
// it gets all of them in order.
func (bf *backfill) refusedSegments(
	ctx context.Context, h wal.History, names []string, refuses bool,
) (has int, err error) {
	taken := false
	if !refuses {
		if taken, err = bf.offer(ctx, names[0]); taken || err != nil {
			return 0, err
		}
		if err := bf.checkAccepts(ctx, h); err != nil {
			return 0, err
		}
		has = 1
	}
	untried := names[has:]
	has += sort.Search(len(untried), func(n int) bool {
		if err == nil {
			taken, err = bf.offer(ctx, untried[n])
		}
		return taken
	})
	if err != nil || has == 0 {
		return 0, err
	}
	if taken, err = bf.offer(ctx, names[has-1]); taken { // the earlier failure had another cause
		return 0, errArchiveInconsistent
	}
	if err == nil {
		err = bf.offerEach(ctx, h, names[:has])
	}
	if err != nil {
		return 0, err
	}
	return has, nil
}

// offerEach offers every file that the archive seems to have. The binary search has tried only some, and a backfill on
// a node that was lost may have left gaps. An archive that has become unavailable refuses them, too; that is an error.
func (bf *backfill) offerEach(ctx context.Context, h wal.History, names []string) error {
	if _, err := bf.ar.DB.Archive(ctx, names); err != nil && !errors.Is(err, datadir.ErrNoArchiveCommand) {
		return err
	}
	return bf.checkAccepts(ctx, h)
}

// offer has the archiver try a file, and removes its mark again if the archive refuses it.
func (bf *backfill) offer(ctx context.Context, name string) (taken bool, err error) {
	// A checkpoint may have handed it over already. A refusal now would suggest that the old primary had archived it,
	// and with it all earlier segments.
	if taken, err = bf.ar.DB.HasMark(name, datadir.ArchiveDone); taken || err != nil {
		return taken, err
	}
	before, err := bf.conn.Archived(ctx)
	if err == nil {
		err = bf.ar.DB.MarkWALFile(name, datadir.ArchiveReady)
	}
	if err != nil {
		return false, err
	}
	tries := failures{matches: func(failed string) bool { return failed == name }, last: before}
	err = bf.await(ctx, name, func(now query.Archived) (bool, error) {
		// A checkpoint may remove the file, and its mark as done, before the next poll.
		ready, err := bf.ar.DB.HasMark(name, datadir.ArchiveReady)
		if taken = !ready && err == nil; taken || err != nil {
			return taken, err
		}
		if !tries.enough(now) {
			return false, nil
		}
		return true, bf.ar.DB.MarkWALFile(name, datadir.Unmarked)
	})
	return taken, err
}

// checkAccepts returns an error if the archive accepts no file at all, not even one of this primary's own, which it
// cannot have yet. If no such file is waiting, it switches to a new segment.
func (bf *backfill) checkAccepts(ctx context.Context, h wal.History) error {
	isOwn := func(f datadir.WALFile) bool { return f.Timeline() == h.Timeline }
	before, err := bf.conn.Archived(ctx)
	if err != nil {
		return err
	}
	tries := failures{matches: func(failed string) bool { return isOwn(datadir.WALFile{Name: failed}) }, last: before}
	return bf.await(ctx, "", func(now query.Archived) (bool, error) {
		switch {
		case now.Files > before.Files:
			return true, nil
		case tries.enough(now):
			return false, errArchiveFails
		}
		files, err := bf.ar.DB.WALFiles(h)
		if err == nil && !slices.ContainsFunc(files, func(f datadir.WALFile) bool {
			return isOwn(f) && f.Mark == datadir.ArchiveReady
		}) {
			err = bf.conn.SwitchSegment(ctx)
		}
		return false, err
	})
}

// failsAtOneOf waits until the archiver has archived all of these files, or keeps failing at one of them. Each file
// has its own timeout, and its own count of failures.
func (bf *backfill) failsAtOneOf(ctx context.Context, names []string) (fails bool, err error) {
	for _, name := range names {
		if done, _ := bf.ar.DB.HasMark(name, datadir.ArchiveDone); done { // in doubt, the wait looks again
			continue
		}
		before, err := bf.conn.Archived(ctx)
		if err != nil {
			return false, err
		}
		tries := failures{matches: func(failed string) bool { return slices.Contains(names, failed) }, last: before}
		err = bf.await(ctx, "", func(now query.Archived) (bool, error) {
			ready, err := bf.ar.DB.HasMark(name, datadir.ArchiveReady)
			fails = ready && tries.enough(now)
			return fails || !ready, err
		})
		if fails || err != nil {
			return fails, err
		}
	}
	return false, nil
}

// failures counts the archiver's failures for the files that match. PostgreSQL keeps trying the previous file for a
// while.
type failures struct {
	matches func(name string) bool
	last    query.Archived
	count   int
}

// enough adds the latest failures, and reports whether PostgreSQL has tried as often as it does before it pauses.
func (f *failures) enough(now query.Archived) bool {
	if f.matches(now.LastFailed) {
		f.count += now.Failures - f.last.Failures
	}
	f.last = now
	return f.count >= archiverRetries
}

// await wakes and polls the archiver until done returns true. offered is the file that the archiver is to try, if any.
func (bf *backfill) await(ctx context.Context, offered string, done func(query.Archived) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, fileTimeout)
	defer cancel()
	woken := time.Time{}
	return timing.Poll(ctx, pollInterval, func() (bool, error) {
		if time.Since(woken) >= archiverRetries*time.Second { // the archiver pauses for a second between attempts
			woken = time.Now()
			if err := bf.ar.DB.WakeArchiver(); err != nil {
				return false, err
			}
		}
		now, err := bf.conn.Archived(ctx)
		if err == nil {
			err = bf.holdBackAgain(now.LastFailed, offered)
		}
		if err != nil {
			return false, err
		}
		return done(now)
	})
}

// holdBack keeps the archiver from trying these files until they are offered.
func (bf *backfill) holdBack(names []string) error {
	bf.heldBack = slices.Clone(names)
	return bf.ar.DB.MarkWALFiles(names, datadir.Unmarked)
}

// holdBackAgain frees an archiver that fails at a file which was not offered. A checkpoint marks the old files as ready
// that it would like to remove (XLogArchiveCheckDone), and the archiver gets to no file behind a refused one.
func (bf *backfill) holdBackAgain(failed, offered string) error {
	isStray := func(name string) bool {
		ready, _ := bf.ar.DB.HasMark(name, datadir.ArchiveReady) // in doubt, the next poll looks again
		return ready && name != offered
	}
	if !slices.Contains(bf.heldBack, failed) || !isStray(failed) {
		return nil
	}
	stray := slices.DeleteFunc(slices.Clone(bf.heldBack), func(name string) bool { return !isStray(name) })
	return bf.ar.DB.MarkWALFiles(stray, datadir.Unmarked)
}
