package settings

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// controlLabels are the settings that must be at least as high on a standby as on its primary, with pg_controldata's
// label for the primary's value.
var controlLabels = List{
	"max_connections":           "max_connections setting",
	"max_worker_processes":      "max_worker_processes setting",
	"max_wal_senders":           "max_wal_senders setting",
	"max_prepared_transactions": "max_prepared_xacts setting",
	"max_locks_per_transaction": "max_locks_per_xact setting",
}

// ApplyBeforeStart is Apply for an instance that is about to start as a standby. PostgreSQL refuses that with less than
// the primary had where its WAL ends (CheckRequiredParameterValues in xlogrecovery.c). So a setting such as
// max_connections gets at least that value, and Apply has to follow once the server runs. The lower value then waits
// for a restart.
//
// The file is written once, so it never has too low a value. The raise needs no trial, and is made also if the trial
// cannot run.
func ApplyBeforeStart(ctx context.Context, c pg.Config, wanted List) (Change, error) {
	before, err := readAutoConf(c)
	if err != nil {
		return Change{}, err
	}
	// A trial that hangs must leave time for the raise.
	trying, cancel := halfOf(ctx)
	defer cancel()
	after, change, trialErr := revise(before, wanted, func(file autoConf, names []string) error {
		return try(trying, c, inDataDir, file, names)
	})
	if trialErr != nil || !change.Written {
		after = before
	}
	if after = raise(ctx, c, after); after != before {
		if err := replaceAutoConf(ctx, c, before, after); err != nil {
			return Change{}, err
		}
	}
	change.Written, change.Managed = after != before, len(after.notes().list())+len(after.raised()) > 0
	return change, trialErr
}

// TooLowForReplay returns the settings with which a replay cannot go on, each with the value that it needs. PostgreSQL
// notes the primary's new value in pg_control, and then pauses; before version 14 it exits. running are the server's
// values; nil if it does not run.
func TooLowForReplay(ctx context.Context, c pg.Config, running map[string]int) (map[string]int, error) {
	names := Names(controlLabels)
	needed, err := primaryValues(ctx, c, names)
	if err == nil && running == nil {
		var configured map[string]string
		configured, err = pg.New(c).Settings(ctx, names...)
		running = map[string]int{}
		for name, text := range configured {
			running[name], _ = strconv.Atoi(text) // postgres prints these as numbers
		}
	}
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(needed, func(name string, least int) bool { return running[name] >= least })
	return needed, nil
}

// halfOf returns a context with half of the remaining time.
func halfOf(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, set := ctx.Deadline(); set {
		return context.WithTimeout(ctx, time.Until(deadline)/2)
	}
	return context.WithCancel(ctx)
}

// raisedNote has each value that is raised for a start, and after a colon the line's former value, or wasUnset.
const raisedNote = notePrefix + "settings_raised"

// leastDefaults are the lowest defaults of those settings in any version.
var leastDefaults = List{
	"max_connections": "100", "max_worker_processes": "8", "max_wal_senders": "10", "max_prepared_transactions": "0",
	"max_locks_per_transaction": "64",
}

// raise returns the file in which no setting is too low for a standby. If that cannot be found out, the start tells.
func raise(ctx context.Context, c pg.Config, file autoConf) autoConf {
	least, controlErr := primaryValues(ctx, c, Names(controlLabels))
	others, err := conftext.Load(safefile.Disk{User: c.User}, conftext.Roots{Config: c.ConfigPath()})
	if err != nil || controlErr != nil {
		return file
	}
	file = file.lowered()
	values, raised, note := file.values(), List{}, List{}
	for name, needed := range least {
		if !AtLeast(cmp.Or(values[name], others.Settings[name].Value, leastDefaults[name]), needed) {
			raised[name] = strconv.Itoa(needed)
			note[name] = raised[name] + ":" + cmp.Or(values[name], wasUnset)
		}
	}
	if len(raised) == 0 {
		return file
	}
	return file.with(raised, Names(raised)...).with(List{raisedNote: note.String()}, raisedNote)
}

func (f autoConf) raised() List {
	note, _ := Parse(f.values()[raisedNote]) // the values of a damaged note stay
	return note
}

// lowered returns the file as it was before raise. A value that ALTER SYSTEM has changed since stays.
func (f autoConf) lowered() autoConf {
	note, values := f.raised(), f.values()
	for _, name := range Names(note) {
		switch raised, before, _ := strings.Cut(note[name], ":"); {
		case values[name] != raised:
		case before == wasUnset:
			f = f.with(nil, name)
		default:
			f = f.with(List{name: before}, name)
		}
	}
	if len(note) == 0 {
		return f
	}
	return f.with(nil, raisedNote)
}

// primaryValues returns the values that pg_control has of the primary's settings.
func primaryValues(ctx context.Context, c pg.Config, names []string) (map[string]int, error) {
	out, err := runner.Run(ctx, runner.Cmd{
		Path: c.Program("pg_controldata"), Args: []string{c.DataDir}, User: &c.User,
	})
	if err != nil {
		return nil, err
	}
	values := map[string]int{}
	for _, name := range names {
		_, rest, _ := strings.Cut(out.Stdout, "\n"+controlLabels[name]+":")
		if values[name], err = strconv.Atoi(strings.TrimSpace(runner.FirstLine(rest))); err != nil {
			return nil, fmt.Errorf("pg_controldata has printed no number for %q", controlLabels[name])
		}
	}
	return values, nil
}
