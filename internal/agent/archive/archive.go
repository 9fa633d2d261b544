package archive

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/background"
	"pgsqlms/internal/wal"
)

const (
	// checkInterval is the time between two checks of the archive by the primary's monitor.
	checkInterval = time.Minute

	// failurePause is how long an archive that accepts nothing is left to PostgreSQL before the backfill tries again.
	failurePause = 10 * time.Minute

	// promotionTimeout is how long the backfill waits for the end of the promotion. After that, a monitor starts
	// another one.
	promotionTimeout = 5 * time.Minute

	// BackfillTimeout bounds the backfill. For that long after a promotion, monitors make sure that it has run.
	BackfillTimeout = time.Hour

	// archiverRetries is how often PostgreSQL tries one file before it pauses (NUM_ARCHIVE_RETRIES in pgarch.c).
	archiverRetries = 3

	// fileTimeout is how long the archiver gets for one file. It is polled every pollInterval.
	fileTimeout  = 5 * time.Minute
	pollInterval = 200 * time.Millisecond

	// restoreTimeout is how long restore_command gets to tell whether the archive has a history file.
	restoreTimeout = time.Minute
)

// Keeper publishes the archive's progress, and makes a new primary archive what the previous one had not.
type Keeper struct {
	action.Env
	State      state.Section[State]
	Attributes *attribute.Publisher
	Launcher   *background.Launcher
	Dir        *state.Dir
	Server     *server.View
	Scores     *score.Keeper
}

// State is what this node knows about the archive.
type State struct {
	ArchiveCheckedAt time.Time `json:"archiveSeen,omitzero"` // by a primary's monitor
	// the timeline for which the backfill has reviewed the marks
	ArchiveReviewedFor wal.Timeline `json:"archiveOf,omitempty"`
	// the first file after a gap, whichever node has found it
	ArchiveGapEnd string `json:"archiveGap,omitempty"`
	// when the archive last accepted no file, of any timeline
	ArchiveFailedAt time.Time `json:"archiveFailed,omitzero"`

	// PlaceholdersFor is the timeline whose skipped numbers all have their history files, also in the archive if there
	// is one.
	PlaceholdersFor wal.Timeline `json:"placeholdersOf,omitempty"`
}

// KeptByStart returns the part of the state that is still valid after a start, a stop or a promotion.
func (s State) KeptByStart() State {
	return State{ArchiveReviewedFor: s.ArchiveReviewedFor, ArchiveGapEnd: s.ArchiveGapEnd}
}

// Monitor publishes the last archived file of a primary on timeline t, or starts the backfill if earlier files may be
// missing.
func (ar *Keeper) Monitor(ctx context.Context, t wal.Timeline) {
	checked := func(st *State) *time.Time { return &st.ArchiveCheckedAt }
	if !ar.Req.Recurring() || !ar.State.Due(ar.Host, checkInterval, checked) {
		return
	}
	st := ar.State.Get()
	h, err := ar.Server.History(t)
	if err != nil {
		return
	}
	files, err := ar.DB.WALFiles(h)
	if err != nil {
		ar.Log.Debugf("it is not known what the archive has: %v", err)
		return
	}
	ar.closeGap(ctx, files)
	last, pending := progress(files, t)
	archives := isArchiving(files, t)
	mayLackWAL := archives && st.needsBackfill(ar.Host, ar.Server.PromotedAt(), t, pending)
	mayLackPlaceholders := st.PlaceholdersFor != t && len(h.Skipped()) > 0
	if mayLackWAL || mayLackPlaceholders {
		ar.StartBackfill(ctx)
	}
	if archives && !mayLackWAL && len(pending) == 0 && last != "" {
		ar.publishArchived(ctx, last)
	}
}

// needsBackfill reports whether a primary on timeline t has to check the WAL of earlier timelines. pending are their
// unarchived files.
func (s State) needsBackfill(clock system.Clock, promoted time.Time, t wal.Timeline, pending []string) bool {
	return system.Within(clock, promoted, BackfillTimeout) && s.ArchiveReviewedFor != t ||
		len(pending) > 0 && !system.Within(clock, s.ArchiveFailedAt, failurePause)
}
