package archive

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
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

// Keeper publishes how far the archive reaches, and has a new primary archive what the last one had not.
type Keeper struct {
	req      *action.Request
	log      *ocf.Logger
	crm      Cluster
	db       Postgres
	host     Host
	state    state.Section[State]
	launcher *background.Launcher
	dir      *state.Dir
	server   *server.Server
	scores   *score.Keeper
}

// New returns the Keeper of one action.
func New(
	req *action.Request, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], launcher *background.Launcher, dir *state.Dir, server *server.Server, scores *score.Keeper,
) *Keeper {
	return &Keeper{
		req: req, log: log, crm: crm, db: db, host: host, state: state, launcher: launcher, dir: dir, server: server,
		scores: scores,
	}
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
