package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"strings"
	"time"

	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// With archive_mode=on nobody archives what a lost primary had not archived yet: its standbys have marked all that as
// archived. So the primary's monitors tell every node how far the archive reaches, and a promotion leaves a process that
// has the rest archived. An archive that has a file may refuse it, and PostgreSQL then archives nothing after it: such
// files are found, and taken for archived.

const (
	// archiveEvery is the pause between two looks of the primary's monitors at the archive.
	archiveEvery = time.Minute

	// archivePause is how long an archive that takes nothing is left to PostgreSQL alone, before it is tried with other files.
	archivePause = 10 * time.Minute

	// promotionWatched is how long the process waits for the end of the promotion. After that the monitors start another.
	promotionWatched = 5 * time.Minute

	// BackfillTimeout is how long after a promotion the monitors see to it that the process has done its work.
	BackfillTimeout = time.Hour

	// archiveTries is how often PostgreSQL tries one file before it pauses (NUM_ARCHIVE_RETRIES in pgarch.c).
	archiveTries = 3

	// archiveAnswer is what the archive gets for one file, and archiveLook the pause between two looks at it.
	archiveAnswer = 5 * time.Minute
	archiveLook   = 200 * time.Millisecond
)

// StartBackfill starts the process, unless there is one.
func (ar *Keeper) StartBackfill(ctx context.Context) {
	if err := ar.launcher.Start(ctx, background.BackfillArchive); err != nil {
		ar.log.Infof("whether the archive has all WAL is looked at by a later monitor: %v", err)
	}
}

// Monitor is for a primary's monitors. They tell how far the archive reaches, or see to it that it gets there.
func (ar *Keeper) Monitor(ctx context.Context, t wal.Timeline) {
	m := ar.state.Get()
	if !ar.req.Recurring() || system.Within(ar.host, m.ArchiveCheckedAt, archiveEvery) {
		return
	}
	ar.state.Update(func(m *State) { m.ArchiveCheckedAt = ar.host.Now() })
	h, err := ar.server.History(t)
	if err != nil {
		return
	}
	files, err := ar.db.WALFiles(h)
	if err != nil {
		ar.log.Debugf("it is not known what the archive has: %v", err)
		return
	}
	ar.closeGap(ctx, files)
	last, left := reach(files, t)
	switch {
	case !archives(files, t):
	case m.mayMissInArchive(ar.host, ar.server.PromotedAt(), t, left):
		ar.StartBackfill(ctx)
	case len(left) == 0 && last != "":
		ar.publishArchived(ctx, last)
	}
}

// mayMissInArchive says whether a primary on timeline t has to look after what was written before it.
func (s State) mayMissInArchive(clock system.Clock, promoted time.Time, t wal.Timeline, left []string) bool {
	return system.Within(clock, promoted, BackfillTimeout) && s.ArchiveReviewedFor != t || len(left) > 0 && !system.Within(clock, s.ArchiveFailedAt, archivePause)
}

// gap says what lies between the last file that the archive has and the first later one that is here.
func gap(last string, files []pg.WALFile, segmentBytes uint64) (from, to string) {
	from = wal.NextSegment(last, segmentBytes)
	for _, f := range files {
		if _, err := wal.TimelineOfSegment(f.Name); err == nil && from != "" && f.Name[8:] >= last[8:] {
			if f.Name[8:] <= from[8:] {
				return "", ""
			}
			return from, f.Name
		}
	}
	return "", ""
}

// publishGap lets `pgsqlms check` know of what no node has any more.
func (ar *Keeper) publishGap(ctx context.Context, from, to string) {
	ar.log.Warnf("the archive lacks WAL from %s to before %s: the last primary had not archived it, and it is not here any more", from, to)
	if err := ar.crm.SetPrivate(ctx, ar.req.Node(), crm.ArchiveGapAttribute(ar.req.Instance), from+" "+to); err != nil {
		ar.log.Infof("pgsqlms check does not know what the archive lacks: %v", err)
	}
	ar.state.Save(func(m *State) { m.ArchiveGapEnd = to })
}

// inheritGaps has a new primary look after the gaps that earlier ones have told, because only a primary sees a backup. Asked
// here, it costs the monitors nothing.
func (ar *Keeper) inheritGaps(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, promotionWatched)
	defer cancel()
	told, err := ar.crm.PrivateOfAll(ctx, crm.ArchiveGapAttribute(ar.req.Instance))
	if err != nil {
		ar.log.Debugf("it is not known whether an earlier primary has found a gap in the archive: %v", err)
		return
	}
	last := ""
	for _, gap := range told {
		_, to, _ := strings.Cut(gap, " ")
		if _, err := wal.TimelineOfSegment(to); err == nil {
			last = max(last, to)
		}
	}
	ar.state.Save(func(m *State) { m.ArchiveGapEnd = last })
}

// closeGap is for a monitor: after a backup that began later nobody needs what is missing. A backup from a primary leaves a file.
func (ar *Keeper) closeGap(ctx context.Context, files []pg.WALFile) {
	after := ar.state.Get().ArchiveGapEnd
	if after == "" || !slices.ContainsFunc(files, func(f pg.WALFile) bool { return strings.HasSuffix(f.Name, ".backup") && f.Name[8:] >= after[8:] }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	name := crm.ArchiveGapAttribute(ar.req.Instance)
	told, err := ar.crm.PrivateOfAll(ctx, name)
	if err == nil {
		err = parallel.Each(slices.Collect(maps.Keys(told)), func(node string) error { return ar.crm.DeletePrivate(ctx, node, name) })
	}
	if err == nil {
		ar.state.Update(func(m *State) { m.ArchiveGapEnd = "" })
	}
}

// publishArchived lets every node know the last file up to which the archive has all.
func (ar *Keeper) publishArchived(ctx context.Context, last string) {
	m, scores := ar.state.Get(), ar.scores.Last()
	told := strings.Join(slices.Concat([]string{last}, scores.Nodes, scores.Ready), " ") // who was away has forgotten it
	if m.ArchivePublished == told && system.Within(ar.host, m.ArchivePublishedAt, timing.RepublishInterval) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	err := parallel.Each(scores.Nodes, func(node string) error { return ar.crm.SetPrivate(ctx, node, ar.req.Attribute(attrArchived), last) })
	if err != nil {
		ar.log.Debugf("the other nodes do not know how far the archive reaches: %v", err)
		return
	}
	ar.state.Update(func(m *State) { m.ArchivePublished, m.ArchivePublishedAt = told, ar.host.Now() })
}

// archives says whether a primary on timeline t archives: then its own files have marks.
func archives(files []pg.WALFile, t wal.Timeline) bool {
	return slices.ContainsFunc(files, func(f pg.WALFile) bool { return f.Timeline() == t })
}

// PublishAtShutdown is for a primary that was shut down: by then its archiver has come further than its monitors have told.
func (ar *Keeper) PublishAtShutdown(ctx context.Context, self string, t wal.Timeline) {
	h, err := ar.server.History(t)
	if err != nil {
		return
	}
	files, err := ar.db.WALFiles(h)
	if last, _ := reach(files, t); err == nil && last != "" && archives(files, t) {
		err = ar.crm.SetPrivate(ctx, self, ar.req.Attribute(attrArchived), last)
	}
	if err != nil {
		ar.log.Debugf("the other nodes do not know how far the archive reaches: %v", err)
	}
}

// furthest is the last of what was told that is on a history.
func furthest(told map[string]string, h wal.History) (last string) {
	for _, name := range told {
		if h.IsAncestor(pg.WALFile{Name: name}.Timeline()) {
			last = max(last, name)
		}
	}
	return last
}

// reach is the last file up to which the archive has all that a primary on timeline t has, empty if it is not known, and what
// it may lack of the timelines before.
func reach(files []pg.WALFile, t wal.Timeline) (last string, left []string) {
	complete := true
	for _, f := range files {
		complete = complete && f.Mark == pg.ArchiveDone
		switch {
		case complete && f.IsSegmentOrHistory():
			last = f.Name
		case f.Mark != pg.ArchiveDone && f.Timeline() < t:
			left = append(left, f.Name)
		}
	}
	return last, left
}

// Backfill is the action of the process.
func (ar *Keeper) Backfill(ctx context.Context) (ocf.ExitCode, error) {
	lock, err := ar.host.TryLock(ar.dir.Path(LockSuffix))
	if err != nil {
		return ocf.Success, nil //nolint:nilerr // there is another one
	}
	defer lock.Close()
	conn, err := ar.db.Connect(ctx)
	if err != nil {
		return reason.Refuse(err)
	}
	defer conn.Close()
	l := archiveBackfill{ar: ar, conn: conn}
	archives, err := conn.Archives(ctx)
	if err == nil && archives {
		err = l.bringIn(ctx)
	}
	if err != nil {
		ar.log.Infof("a later monitor sees to it that the archive has all WAL: %v", err)
	}
	return ocf.Success, nil
}

// archiveBackfill is what was written on timelines that have been left.
type archiveBackfill struct {
	ar   *Keeper
	conn system.Conn

	seen []string // files that the standby had marked as archived
}

func (l *archiveBackfill) bringIn(ctx context.Context) error {
	t, err := l.promoted(ctx)
	if err != nil {
		return err
	}
	return l.settle(ctx, t)
}

// promoted waits for the end of the promotion, and returns the new timeline. By then the archive may lack only what has no mark.
func (l *archiveBackfill) promoted(ctx context.Context) (wal.Timeline, error) {
	status, err := l.conn.Status(ctx)
	if err != nil {
		return 0, err
	}
	if !status.InRecovery && l.ar.state.Get().ArchiveReviewedFor == status.Current.Timeline {
		return status.Current.Timeline, nil
	}
	wait, cancel := context.WithTimeout(ctx, promotionWatched)
	defer cancel()
	told, err := l.ar.crm.PrivateOfAll(wait, l.ar.req.Attribute(attrArchived))
	if err == nil && status.InRecovery {
		status, err = l.awaitPromotion(wait, told)
	}
	if err != nil {
		return 0, err
	}
	return status.Current.Timeline, l.review(ctx, status.Current.Timeline, told)
}

// awaitPromotion takes the marks away before the promotion ends, because the first checkpoint after it removes files.
func (l *archiveBackfill) awaitPromotion(ctx context.Context, told map[string]string) (status pg.Status, err error) {
	t, err := l.ar.db.NewestTimeline()
	if err != nil {
		return status, err
	}
	h, err := l.ar.server.History(t)
	if err != nil {
		return status, err
	}
	h.Ancestors = append(slices.Clone(h.Ancestors), wal.Ancestor{Timeline: t, End: math.MaxUint64})
	h.Timeline = t + 1
	if err := l.doubt(h, furthest(told, h)); err != nil {
		return status, err
	}
	err = timing.Poll(ctx, archiveLook, func() (bool, error) {
		status, err = l.conn.Status(ctx)
		return !status.InRecovery, err
	})
	return status, err
}

// review is for a new primary: it takes the marks from what the archive may lack, and tells what is missing here.
func (l *archiveBackfill) review(ctx context.Context, t wal.Timeline, told map[string]string) error {
	h, err := l.ar.server.History(t)
	if err != nil {
		return err
	}
	last := furthest(told, h)
	if err := l.doubt(h, last); err != nil {
		return err
	}
	l.ar.inheritGaps(ctx)
	if last == "" {
		l.ar.log.Infof("it is not known what the last primary had archived: all WAL of its timeline that is here is archived again")
	} else if files, err := l.ar.db.WALFiles(h); err == nil {
		control, _ := l.ar.db.Control(ctx) // without it there is none to be seen
		if from, to := gap(last, files, control.Segment); from != "" {
			l.ar.publishGap(ctx, from, to)
		}
	}
	l.archiveFork(ctx, h)
	l.ar.state.Save(func(m *State) { m.ArchiveReviewedFor = t })
	return nil
}

// archiveFork has the archive get the first segment of the new timeline soon. An old primary that was cut off may archive its own
// segment of that place, and a restore follows that one past the fork while there is no other, see pg.ClusterWAL.
func (l *archiveBackfill) archiveFork(ctx context.Context, h wal.History) {
	if len(h.Ancestors) == 0 {
		return
	}
	if err := l.conn.EndFirstSegment(ctx, h.Parent().End); err != nil {
		l.ar.log.Infof("the archive gets the first WAL file of timeline %d only when that is full: %v", h.Timeline, err)
	}
}

// doubt takes the marks from complete files after the last one that is known to be in the archive.
func (l *archiveBackfill) doubt(h wal.History, last string) error {
	files, err := l.ar.db.WALFiles(h)
	if err != nil {
		return err
	}
	var doubtful []string
	for _, f := range files {
		if f.Mark != pg.ArchiveDone || f.Name <= last || f.Timeline() == h.Timeline || !f.IsSegmentOrHistory() || slices.Contains(l.seen, f.Name) {
			continue
		}
		doubtful = append(doubtful, f.Name)
	}
	l.seen = append(l.seen, doubtful...)
	return l.ar.db.MarkWALFiles(doubtful, pg.Unmarked)
}

// settle has the archiver take what the archive lacks.
func (l *archiveBackfill) settle(ctx context.Context, t wal.Timeline) error {
	h, err := l.ar.server.History(t)
	if err != nil {
		return err
	}
	files, err := l.ar.db.WALFiles(h)
	if err != nil {
		return err
	}
	_, names := reach(files, t)
	if len(names) == 0 {
		return nil
	}
	has, err := l.refused(ctx, h, names)
	if err != nil {
		l.ar.log.Debugf("%s of the last timeline are left to the archiver: %v", filesText(names), err)
		l.ar.state.Save(func(m *State) { m.ArchiveFailedAt = l.ar.host.Now() })
	}
	rest := slices.DeleteFunc(names, func(name string) bool { return slices.Contains(has, name) })
	if len(has) > 0 {
		l.ar.log.Warnf("the archive refuses %s of the last timeline, and takes others: they are taken for archived", filesText(has))
	}
	if len(rest) > 0 && err == nil {
		l.ar.log.Infof("%s of the last timeline, which the last primary may not have archived, are archived here", filesText(rest))
	}
	if err := l.ar.db.MarkWALFiles(has, pg.ArchiveDone); err != nil {
		return err
	}
	if err := l.ar.db.MarkUnarchivedReady(rest); err != nil {
		return err
	}
	return l.ar.db.WakeArchiver()
}

func filesText(names []string) string {
	if len(names) == 1 {
		return "the WAL file " + names[0]
	}
	return fmt.Sprintf("%d WAL files (%s to %s)", len(names), names[0], names[len(names)-1])
}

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

// State is what is remembered of the archive, see monitor.
type State struct {
	ArchiveCheckedAt   time.Time    `json:"archiveSeen,omitzero"` // by a primary's monitor
	ArchivePublished   string       `json:"archiveTold,omitempty"`
	ArchivePublishedAt time.Time    `json:"archiveToldAt,omitzero"`
	ArchiveReviewedFor wal.Timeline `json:"archiveOf,omitempty"`    // begun here, and what the archive may lack from before is marked
	ArchiveGapEnd      string       `json:"archiveGap,omitempty"`   // the first file after what it lacks, whichever node has told that
	ArchiveFailedAt    time.Time    `json:"archiveFailed,omitzero"` // when it last took nothing, also of another timeline
}

func (s State) KeptByStart() State {
	return State{ArchiveReviewedFor: s.ArchiveReviewedFor, ArchiveGapEnd: s.ArchiveGapEnd}
}

// LockSuffix ends the name of the file that the process holds.
const LockSuffix = ".archive"

// attrArchived is a private node attribute: the last file of the log up to which the archive has all, told to every node by the primary.
const attrArchived = "archived"
