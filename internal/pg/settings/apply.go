package settings

import (
	"context"
	"errors"
	"maps"
	"slices"

	"pgsqlms/internal/pg"
)

// Change is what Apply has done.
type Change struct {
	Written  bool     // the file has changed, so a running server has to reload it
	Managed  bool     // the file has notes, so a later Apply may have something to remove
	HasRules bool     // the notes mention rules of pg_hba.conf, so ApplyAccess may have some to remove
	LocksOut bool     // the rules are refused, and a reload of pg_hba.conf as it is may lock the cluster out
	Changed  []string // the settings that were set or removed
	Restored []string // those of them that somebody else had changed on this node
	Refused  List     // the reasons, by name; only if they are new
}

// Apply makes the instance's postgresql.auto.conf have the wanted settings, and removes those that are no longer
// wanted. It needs no running server, and reloads none. If the file is up to date, it only reads it.
//
// A setting with which PostgreSQL would not start is left as it is, and is tried again by the next call. The others are
// written nevertheless: a standby that lacks a library still needs the primary's max_connections.
func Apply(ctx context.Context, c pg.Config, wanted List) (Change, error) {
	before, err := readAutoConf(c)
	if err != nil {
		return Change{}, err
	}
	after, change, err := revise(before, wanted, func(file autoConf, names []string) error {
		return try(ctx, c, inDataDir, file, names)
	})
	if err != nil || !change.Written {
		return change, err
	}
	if err := replaceAutoConf(ctx, c, before, after); err != nil {
		return Change{}, err
	}
	return change, nil
}

// Validate returns the reasons, by name, for which Apply would refuse wanted settings on this node. It changes nothing.
func Validate(ctx context.Context, c pg.Config, wanted List) (List, error) {
	before, err := readAutoConf(c)
	if err != nil {
		return nil, err
	}
	after, _, err := revise(before, wanted, func(file autoConf, names []string) error {
		return try(ctx, c, inTempDir, file, names)
	})
	refused, _ := after.notes().Missing(wanted)
	return refused, err
}

func (f autoConf) notes() Notes {
	values := f.values()
	return parseNotes(values[appliedNote], values[refusedNote])
}

func (f autoConf) withNotes(n Notes) autoConf {
	return f.with(n.list(), appliedNote, refusedNote)
}

// trial tries a file in which the named settings have changed.
type trial func(file autoConf, names []string) error

// revise returns the file with as many of the wanted changes as the rules and the trial allow, and with its notes.
func revise(file autoConf, wanted List, try trial) (autoConf, Change, error) {
	wanted = wanted.With(nil, Access) // left to ApplyAccess
	wasRaised := len(file.raised()) > 0
	file = file.lowered()
	old, differing := file.notes(), wanted.Differing(file.values())
	edited := file.values().withDigests().Differing(old.Applied.withDigests())
	var open []string
	reasons := List{}
	for _, name := range Names(wanted, old.Applied) {
		value, set := wanted[name]
		if r := Refuse(name, value); set && r != nil { // a refused setting that is in the file can still be removed
			reasons[name] = r.Found
		} else if slices.Contains(differing, name) && (set || !slices.Contains(edited, name)) { // else not the agent's
			open = append(open, name)
		}
	}
	file, err := applyAccepted(file, wanted, open, reasons, func(file autoConf) error { return try(file, open) })
	if err != nil {
		return file, Change{}, err
	}
	notes := old.after(wanted, reasons)
	notes.Applied, notes.refused = notes.Applied.withAccessOf(old.Applied), notes.refused.withAccessOf(old.refused)
	change := Change{Changed: slices.DeleteFunc(open, func(name string) bool { return reasons[name] != "" })}
	requested := wanted.withDigests().Differing(old.Applied.withDigests())
	change.Restored = slices.DeleteFunc(slices.Clone(change.Changed), func(name string) bool {
		return slices.Contains(requested, name)
	})
	if !maps.Equal(notes.refused, old.refused) {
		change.Refused = reasons
	}
	change.Managed, change.HasRules = len(notes.list()) > 0,
		slices.Contains(Names(notes.Applied, notes.refused), Access)
	change.Written = wasRaised || len(change.Changed) > 0 || !maps.Equal(notes.list(), old.list())
	return file.withNotes(notes), change, nil
}

// applyAccepted makes the open changes that the trial accepts, and adds the others to reasons. One may need another, as
// ssl needs ssl_cert_file, so it goes on while any is accepted.
func applyAccepted(
	file autoConf, wanted List, open []string, reasons List, try func(autoConf) error,
) (autoConf, error) {
	for len(open) > 0 {
		left := List{}
		var err error
		if file, err = applyInHalves(file, wanted, open, left, try); err != nil || len(left) == len(open) {
			maps.Copy(reasons, left)
			return file, err
		}
		open = Names(left)
	}
	return file, nil
}

// applyInHalves tries the changes together, and after a rejection each half of them. So one wrong value among many
// costs few trials.
func applyInHalves(
	file autoConf, wanted List, open []string, reasons List, try func(autoConf) error,
) (autoConf, error) {
	var rejection *RejectedError
	if err := try(file.with(wanted, open...)); !errors.As(err, &rejection) {
		return file.with(wanted, open...), err
	}
	if len(open) == 1 {
		reasons[open[0]] = rejection.Reason
		return file, nil
	}
	file, err := applyInHalves(file, wanted, open[:len(open)/2], reasons, try)
	if err != nil {
		return file, err
	}
	return applyInHalves(file, wanted, open[len(open)/2:], reasons, try)
}
