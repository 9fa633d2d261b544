package datadir

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/pg/textparse"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/excerpt"
)

// Errors for a bad pg_control.
var (
	ErrControlCRC        = errors.New("pg_control has a wrong checksum")
	ErrControlUnreadable = errors.New("pg_control cannot be read")
)

// State is the cluster state in pg_control, in pg_controldata's words.
type State string

// The states PostgreSQL knows (DBState in pg_control.h).
const (
	StateStartingUp       State = "starting up"
	StateShutDown         State = "shut down"
	StateShutDownRecovery State = "shut down in recovery"
	StateShuttingDown     State = "shutting down"
	StateCrashRecovery    State = "in crash recovery"
	StateArchiveRecovery  State = "in archive recovery"
	StateInProduction     State = "in production"
)

func (s State) known() bool {
	switch s {
	case StateStartingUp, StateShutDown, StateShutDownRecovery, StateShuttingDown,
		StateCrashRecovery, StateArchiveRecovery, StateInProduction:
		return true
	}
	return false
}

// ControlData holds the fields of pg_control that callers need. Other lines are not parsed, so that they cannot make
// the rest unusable.
type ControlData struct {
	State      State
	Checkpoint wal.LSN      // the latest checkpoint's own record
	Timeline   wal.Timeline // the checkpoint's

	// Redo is where a replay begins after a crash; zero if that cannot be determined.
	Redo wal.LSN

	// MinRecovery is the minimum recovery point: how far the data files may contain changes beyond the checkpoint, as
	// on a standby. A primary has its promotion's LSN here until its first checkpoint, and zero after that.
	MinRecovery wal.Position
	// BackupStart is where the recovery of a base backup or of rewound data has begun, until that is consistent; zero
	// otherwise.
	BackupStart wal.LSN

	// SystemIdentifier is shared by all copies of a database cluster; empty if unknown.
	SystemIdentifier string

	// Segment is the WAL segment size in bytes; zero if unknown.
	Segment uint64

	Checksums bool // data checksums are on
}

// CheckSegmentSize fails unless pg_control has a valid size of a WAL segment, without which no WAL can be read.
func (c ControlData) CheckSegmentSize() error {
	if wal.SegmentSuffix(0, c.Segment) == "" {
		return errors.New("pg_control does not say how large a WAL segment is")
	}
	return nil
}

// LatestTimeline returns the newest timeline in pg_control. Until the first checkpoint on a timeline, only the minimum
// recovery point names it.
func (c ControlData) LatestTimeline() wal.Timeline { return max(c.Timeline, c.MinRecovery.Timeline) }

// Replayed returns how far the data files are known to have come: the checkpoint, or the minimum recovery point if that
// is later.
func (c ControlData) Replayed() wal.Position {
	if c.MinRecovery.LSN > c.Checkpoint {
		return c.MinRecovery
	}
	return wal.Position{Timeline: c.Timeline, LSN: c.Checkpoint}
}

// ReplayedOr returns Replayed, or p if that is later.
func (c ControlData) ReplayedOr(p wal.Position) wal.Position {
	if p.LSN > c.Replayed().LSN {
		return p
	}
	return c.Replayed()
}

// The labels pg_controldata prints under LC_ALL=C, the same from 10 to 19.
const (
	labelState       = "Database cluster state"
	labelCheckpoint  = "Latest checkpoint location"
	labelRedo        = "Latest checkpoint's REDO location"
	labelTimeline    = "Latest checkpoint's TimeLineID"
	labelRecovery    = "Minimum recovery ending location"
	labelRecoveryTLI = "Min recovery ending loc's timeline"
	labelBackupStart = "Backup start location"
	labelSystem      = "Database system identifier"
	labelSegment     = "Bytes per WAL segment"
	labelChecksums   = "Data page checksum version"
	labelHints       = "wal_log_hints setting"
)

// crcWarning is part of the warning that pg_controldata prints, on standard output or since 17 on standard error, while
// still exiting with 0.
const crcWarning = "crc checksum does not match"

// versionWarning replaces it from 19 on if the file's version number is wrong, as in a file of zeros.
const versionWarning = "created with a different version of postgresql, or it is corrupt"

// tornReads is how often pg_control is reread after a wrong checksum. The server may be writing it, which is not atomic
// for a reader.
const (
	tornReads    = 2
	tornReadWait = 20 * time.Millisecond
)

// Control runs pg_controldata as the system user. Its errors wrap
// ErrControlCRC or ErrControlUnreadable, unless the program could not be run.
func (d *Dir) Control(ctx context.Context) (ControlData, error) {
	c, _, err := d.controlWithOutput(ctx)
	return c, err
}

// controlWithOutput is Control, and also returns what pg_controldata has printed.
func (d *Dir) controlWithOutput(ctx context.Context) (ControlData, string, error) {
	c, output, err := d.controlOnce(ctx)
	for n := 0; n < tornReads && errors.Is(err, ErrControlCRC); n++ {
		if pauseErr := runner.Pause(ctx, tornReadWait); pauseErr != nil {
			break
		}
		c, output, err = d.controlOnce(ctx)
	}
	if errors.Is(err, ErrControlCRC) || errors.Is(err, ErrControlUnreadable) {
		return ControlData{}, "", fmt.Errorf("%s: %w", d.Path(ControlFile), err)
	}
	return c, output, err
}

func (d *Dir) controlOnce(ctx context.Context) (ControlData, string, error) {
	out, err := runner.Run(ctx, runner.Cmd{
		Path: d.cfg.Program("pg_controldata"),
		Args: []string{"-D", d.cfg.DataDir},
		User: &d.cfg.User,
	})
	if err != nil {
		return ControlData{}, "", err
	}
	if warnsOfCRC(out.Stderr) {
		return ControlData{}, "", ErrControlCRC
	}
	if out.Code != 0 {
		return ControlData{}, "", fmt.Errorf("%w: %s", ErrControlUnreadable, runner.FirstLine(out.Stderr))
	}
	c, err := ParseControlData(out.Stdout)
	return c, out.Stdout, err
}

func warnsOfCRC(output string) bool {
	output = strings.ToLower(output)
	return strings.Contains(output, crcWarning) || strings.Contains(output, versionWarning)
}

// ParseControlData parses what pg_controldata prints under LC_ALL=C. Lines are found by their labels; a label that is
// missing, stands there twice, or has a value that cannot be understood is an error. Its errors wrap ErrControlCRC or
// ErrControlUnreadable.
func ParseControlData(output string) (ControlData, error) {
	if warnsOfCRC(output) {
		return ControlData{}, ErrControlCRC
	}
	r := labelReader{values: textparse.Labelled(output)}
	c := ControlData{
		State: State(r.text(labelState)), Checkpoint: r.lsn(labelCheckpoint), Timeline: r.timeline(labelTimeline),
	}
	if r.err == nil && !c.State.known() {
		r.fail(labelState, "no state of PostgreSQL")
	}
	if r.err != nil {
		return ControlData{}, fmt.Errorf("%w: %w", ErrControlUnreadable, r.err)
	}
	optional := labelReader{values: r.values}
	c.Segment, _ = strconv.ParseUint(optional.text(labelSegment), 10, 64)
	c.MinRecovery = minRecovery(r.values)
	c.MinRecovery.LSN = walfile.BeforePageHeader(c.MinRecovery.LSN, c.Segment)
	c.Redo, c.BackupStart = optionalLSN(r.values, labelRedo), optionalLSN(r.values, labelBackupStart)
	c.SystemIdentifier = optional.text(labelSystem)
	c.Checksums = slices.ContainsFunc(r.values[labelChecksums], func(version string) bool { return version != "0" })
	return c, nil
}

func optionalLSN(values map[string][]string, label string) wal.LSN {
	r := labelReader{values: values}
	at := r.lsn(label)
	if r.err != nil {
		return 0
	}
	return at
}

// minRecovery returns the minimum recovery point. It returns zero if there is none, which PostgreSQL prints as 0/0 on
// timeline 0, or if it cannot be parsed: running an instance does not depend on it.
func minRecovery(values map[string][]string) wal.Position {
	r := labelReader{values: values}
	p := wal.Position{Timeline: r.timeline(labelRecoveryTLI), LSN: r.lsn(labelRecovery)}
	if r.err != nil {
		return wal.Position{}
	}
	return p
}

// labelReader looks values up by label and remembers the first error.
type labelReader struct {
	values map[string][]string
	err    error
}

func (r *labelReader) fail(label, reason string) {
	if r.err == nil {
		r.err = fmt.Errorf("%q: found %q, %s", label, excerpt.Of(strings.Join(r.values[label], ", ")), reason)
	}
}

func (r *labelReader) text(label string) string {
	if len(r.values[label]) != 1 {
		r.fail(label, "expected one line with this label")
		return ""
	}
	return r.values[label][0]
}

func (r *labelReader) timeline(label string) wal.Timeline {
	t, err := wal.ParseTimeline(r.text(label))
	if err != nil {
		r.fail(label, "expected a timeline ID")
	}
	return t
}

func (r *labelReader) lsn(label string) wal.LSN {
	l, err := wal.ParseLSN(r.text(label))
	if err != nil {
		r.fail(label, "expected an LSN such as 0/46351A8")
	}
	return l
}
