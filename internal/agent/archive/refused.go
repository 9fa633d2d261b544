package archive

import (
	"context"
	"errors"
	"slices"
	"sort"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

var (
	errArchiveFails        = errors.New("the archive takes nothing")
	errArchiveInconsistent = errors.New("the archive took a file that it had refused")
)

// refused are the files that the archive refuses because it has them. With an error, they are those found until then.
func (l *archiveBackfill) refused(ctx context.Context, h wal.History, names []string) ([]string, error) {
	if err := l.ar.db.MarkWALFiles(names, pg.Unmarked); err != nil {
		return nil, err
	}
	var histories, others []string
	for _, name := range names {
		if (pg.WALFile{Name: name}).IsHistory() {
			histories = append(histories, name)
		} else {
			others = append(others, name)
		}
	}
	has, err := l.refusedHistories(ctx, h, histories)
	if err != nil || len(others) == 0 {
		return has, err
	}
	first, err := l.refusedFirst(ctx, h, others, len(has) > 0)
	return slices.Sorted(slices.Values(append(has, others[:first]...))), err
}

// refusedHistories offers each by itself: PostgreSQL archives a history before any segment that waits, so its place among the
// names says nothing. It does so twice, because the archive may have been away the first time.
func (l *archiveBackfill) refusedHistories(ctx context.Context, h wal.History, names []string) ([]string, error) {
	for range 2 {
		var refused []string
		for _, name := range names {
			taken, err := l.offer(ctx, name)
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
		if err := l.takesOthers(ctx, h); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// refusedFirst is how many of the segments the archive has. The old primary archived one after the other: so the archive has
// all before a certain one, and nothing from there on. An archive that has refused nothing so far, and takes the first, takes
// all and gets them in their order.
func (l *archiveBackfill) refusedFirst(ctx context.Context, h wal.History, names []string, refuses bool) (has int, err error) {
	taken := false
	if !refuses {
		if taken, err = l.offer(ctx, names[0]); taken || err != nil {
			return 0, err
		}
		if err := l.takesOthers(ctx, h); err != nil {
			return 0, err
		}
		has = 1
	}
	untried := names[has:]
	has += sort.Search(len(untried), func(n int) bool {
		if err == nil {
			taken, err = l.offer(ctx, untried[n])
		}
		return taken
	})
	if err != nil || has == 0 {
		return 0, err
	}
	if taken, err = l.offer(ctx, names[has-1]); taken { // it failed for another reason before
		return 0, errArchiveInconsistent
	}
	if err == nil {
		err = l.offerEach(ctx, h, names[:has])
	}
	if err != nil {
		return 0, err
	}
	return has, nil
}

// offerEach is for files that the archive seems to have. The search has tried some of them only, and one that a lost node had
// begun leaves gaps. An archive that has gone away meanwhile refuses them, too: that is an error.
func (l *archiveBackfill) offerEach(ctx context.Context, h wal.History, names []string) error {
	if _, err := l.ar.db.Archive(ctx, names); err != nil && !errors.Is(err, pg.ErrNoArchiveCommand) {
		return err
	}
	return l.takesOthers(ctx, h)
}

// offer has the archiver try a file, and takes it back when the archive has refused it.
func (l *archiveBackfill) offer(ctx context.Context, name string) (taken bool, err error) {
	before, err := l.conn.Archived(ctx)
	if err == nil {
		err = l.ar.db.MarkWALFile(name, pg.ArchiveReady)
	}
	if err != nil {
		return false, err
	}
	tries := failures{of: func(failed string) bool { return failed == name }, last: before}
	err = l.await(ctx, func(now pg.Archived) (bool, error) {
		if taken, err = l.ar.db.IsArchived(name); taken || err != nil {
			return taken, err
		}
		if !tries.enough(now) {
			return false, nil
		}
		return true, l.ar.db.MarkWALFile(name, pg.Unmarked)
	})
	return taken, err
}

// takesOthers says with an error that the archive takes no file at all, also none that it cannot have: one of this primary's
// own. If none waits, the segment is ended that it writes.
func (l *archiveBackfill) takesOthers(ctx context.Context, h wal.History) error {
	isOwn := func(f pg.WALFile) bool { return f.Timeline() == h.Timeline }
	before, err := l.conn.Archived(ctx)
	if err != nil {
		return err
	}
	tries := failures{of: func(failed string) bool { return isOwn(pg.WALFile{Name: failed}) }, last: before}
	return l.await(ctx, func(now pg.Archived) (bool, error) {
		switch {
		case now.Files > before.Files:
			return true, nil
		case tries.enough(now):
			return false, errArchiveFails
		}
		files, err := l.ar.db.WALFiles(h)
		if err == nil && !slices.ContainsFunc(files, func(f pg.WALFile) bool { return isOwn(f) && f.Mark == pg.ArchiveReady }) {
			err = l.conn.SwitchSegment(ctx)
		}
		return false, err
	})
}

// failures counts those of some files. PostgreSQL still tries the file before for a while.
type failures struct {
	of    func(name string) bool
	last  pg.Archived
	count int
}

// enough says whether PostgreSQL has tried in vain as often as it does before it pauses.
func (f *failures) enough(now pg.Archived) bool {
	if f.of(now.LastFailed) {
		f.count += now.Failures - f.last.Failures
	}
	f.last = now
	return f.count >= archiveTries
}

// await looks at the archiver until it is done with what it was given.
func (l *archiveBackfill) await(ctx context.Context, done func(pg.Archived) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, archiveAnswer)
	defer cancel()
	woken := time.Time{}
	return timing.Poll(ctx, archiveLook, func() (bool, error) {
		if time.Since(woken) >= archiveTries*time.Second { // between its tries it pauses for a second
			woken = time.Now()
			if err := l.ar.db.WakeArchiver(); err != nil {
				return false, err
			}
		}
		now, err := l.conn.Archived(ctx)
		if err != nil {
			return false, err
		}
		return done(now)
	})
}
