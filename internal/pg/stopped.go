package pg

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/textparse"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/wal"
)

// RejoinControl is what pg_control says that a rejoin wants to know.
type RejoinControl struct {
	ControlData
	System    string
	Hints     bool // wal_log_hints was on
	Checksums bool
	Minimum   wal.Position // up to where a standby has to replay; zero for a primary
}

// Clean reports whether the instance was shut down, and not lost.
func (c RejoinControl) Clean() bool {
	return c.State == StateShutDown || c.State == StateShutDownRecovery
}

// Rewindable reports whether the pages that were changed can be determined from the WAL alone.
func (c RejoinControl) Rewindable() bool { return c.Hints || c.Checksums }

// Replayed returns how far the data go at least, on which timeline.
func (c RejoinControl) Replayed() wal.Position {
	checkpoint := wal.Position{Timeline: c.Timeline, LSN: c.Checkpoint}
	if c.Minimum.LSN > checkpoint.LSN {
		return c.Minimum
	}
	return checkpoint
}

// ErrDamaged means that a file of the data is missing, or has not the contents that PostgreSQL gives it. Any other failure to
// read them says nothing about the data: they may be whole on a disk that is slow, fails, or is not mounted.
var ErrDamaged = errors.New("the data are damaged")

// damage is an error that is ErrDamaged, in its own words.
type damage struct{ error }

func (d damage) Is(target error) bool { return target == ErrDamaged }

func (d damage) Unwrap() error { return d.error }

// RejoinVersion is Version, whose errors wrap ErrDamaged where PG_VERSION, or the directory
// itself, is not there, or is nothing of PostgreSQL's.
func (i *Instance) RejoinVersion() (int, error) {
	major, err := i.Version()
	if errors.Is(err, ErrDataDirMissing) || errors.Is(err, ErrVersionMissing) || errors.Is(err, ErrVersionGarbage) {
		err = damage{err}
	}
	return major, err
}

// ControlSize is that of pg_control in bytes, from 12 to 18 (PG_CONTROL_FILE_SIZE in pg_control.h).
const ControlSize = 8192

// markControlDamage reports whether an error of Control is about the file, and not about the reading of it: pg_controldata's exit
// code is the same for both.
func (i *Instance) markControlDamage(err error) error {
	if errors.Is(err, ErrControlCRC) {
		return damage{err}
	}
	if !errors.Is(err, ErrControlUnreadable) {
		return err
	}
	text, readErr := i.readFile("global/pg_control", safefile.MaxSmall)
	if errors.Is(readErr, fs.ErrNotExist) || readErr == nil && len(text) != ControlSize {
		return damage{err}
	}
	return err
}

// RejoinControl runs pg_controldata as Control does, with the same errors, which wrap
// ErrDamaged where they are about the file itself.
func (i *Instance) RejoinControl(ctx context.Context) (RejoinControl, error) {
	basic, err := i.Control(ctx)
	if err != nil {
		return RejoinControl{}, i.markControlDamage(err)
	}
	out, err := command.Run(ctx, command.Cmd{Path: i.cfg.Program("pg_controldata"), Args: []string{"-D", i.cfg.DataDir}, User: &i.cfg.User})
	if err != nil {
		return RejoinControl{}, err
	}
	return parseRejoinControl(basic, out.Stdout)
}

func parseRejoinControl(basic ControlData, output string) (RejoinControl, error) {
	r := labelReader{values: textparse.Labelled(output)}
	c := RejoinControl{
		ControlData: basic, System: r.text("Database system identifier"),
		Hints: r.text("wal_log_hints setting") == "on", Checksums: r.text("Data page checksum version") != "0",
		Minimum: wal.Position{LSN: walfile.BeforePageHeader(r.lsn("Minimum recovery ending location"), basic.Segment)},
	}
	if c.Minimum.LSN == 0 {
		c.Minimum = wal.Position{}
	} else {
		c.Minimum.Timeline = r.timeline("Min recovery ending loc's timeline")
	}
	if c.Segment == 0 {
		r.fail(labelSegment, "expected a number")
	}
	if r.err != nil {
		return RejoinControl{}, fmt.Errorf("%w: %w", ErrControlUnreadable, r.err)
	}
	return c, nil
}

// StoppedEnd returns where the WAL of an instance that does not run ends: what its data have for certain, and how far pg_wal
// goes on from there. One that was not shut down will replay all of that before anything else.
func (i *Instance) StoppedEnd(ctx context.Context, c RejoinControl) (replayed, end wal.Position) {
	replayed = c.Replayed()
	end, _ = i.localEnd(ctx, Standing{Replayed: replayed, End: replayed}, c.Segment)
	if !c.Clean() || c.State == StateShutDown {
		replayed = end
	}
	return replayed, end
}
