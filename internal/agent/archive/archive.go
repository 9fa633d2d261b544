package archive

import (
	"context"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/slots"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/background"
)

const (
	// checkInterval is the time between two checks of the archive by a monitor, and retryInterval is the same while
	// State.ArchiveCheckSoon is set.
	checkInterval = time.Minute
	retryInterval = 10 * time.Second

	// narrowTime is how long a node works on a gap before it notes what is left.
	narrowTime = time.Minute

	// restorePatience is how long after a promotion a placeholder waits for a restore_command that fails.
	restorePatience = 10 * time.Minute

	// promotionTimeout is how long the backfill waits for the end of the promotion. After that, a monitor starts
	// another one.
	promotionTimeout = 5 * time.Minute

	// BackfillTimeout bounds the backfill, and the work of ArchiveKept beside a running server.
	BackfillTimeout = time.Hour

	// KeptTimeout bounds the process of ArchiveKept. It waits for the archive nearly as long as the repair process
	// waits for disk space. When that has ended, the node is started again, and with it both processes.
	KeptTimeout = 26 * time.Hour

	// archiverRetries is how often PostgreSQL tries one file before it pauses (NUM_ARCHIVE_RETRIES in pgarch.c).
	archiverRetries = 3

	// fileTimeout is how long the archiver gets for one file. It is polled every pollInterval.
	fileTimeout  = 5 * time.Minute
	pollInterval = 200 * time.Millisecond

	// restoreTimeout is how long restore_command gets to tell whether the archive has a file.
	restoreTimeout = time.Minute
)

// Backfiller keeps the WAL that the archive lacks, and has it archived.
type Backfiller struct {
	action.Env
	State      state.Section[State]
	Attributes *attribute.Publisher
	Launcher   *background.Launcher
	Dir        *state.Dir
	Server     *server.View
	Scores     *score.Scorer
	Slots      *slots.Manager
	Records    *record.Recorder

	// PresentVotes is that of package ballot, which stands above this one.
	PresentVotes func(ctx context.Context, nodes []string) ([]election.Vote, error)
}

// State is what this node knows about the archive.
type State struct {
	ArchiveCheckedAt time.Time `json:"archiveSeen,omitzero"` // by a monitor
	// that check has failed, or has found a primary that has yet to archive WAL of earlier timelines
	ArchiveCheckSoon bool `json:"archiveAwaited,omitempty"`

	// the open gaps that the CIB had at the last check
	ArchiveGaps []crm.ArchiveGap `json:"archiveGaps,omitempty"`

	// PlaceholdersFor is the timeline whose skipped numbers all have their history files, also in the archive if there
	// is one.
	PlaceholdersFor wal.Timeline `json:"placeholdersOf,omitempty"`
}

// KeptByStart returns the part of the state that is still valid after a start, a stop or a promotion.
func (s State) KeptByStart() State { return State{ArchiveGaps: s.ArchiveGaps} }
