package leftover

import (
	"context"
	"errors"
	"slices"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/background"
)

// Command counts the consecutive looks that have missed a part of what a running command has.
type Command struct {
	NoAttribute int `json:"noAttribute,omitempty"` // its node has rebooted, or attrd is behind the CIB
	// it was killed, and a person has cleared up; or it has yet to create that
	NoConstraint int `json:"noConstraint,omitempty"`
}

// After so many looks the command has ended.
const (
	looksWithoutAttribute  = 2
	looksWithoutConstraint = 24
)

// endCommands removes the constraints and notes of commands that have ended. An expired constraint does nothing, and is
// watched only while the attribute is missing: a killed command leaves that behind.
func (f *Finder) endCommands(ctx context.Context, cib crm.CIB, s crm.State, notes []crm.CommandNote) (failed error) {
	before, watched := f.State.Get().Commands, map[string]Command{}
	for _, note := range notes {
		values, err := f.CRM.PrivateOfAll(ctx, note.Name())
		present := slices.ContainsFunc(cib.Locations, note.Describes)
		c := before[note.ID]
		c = Command{
			timing.CountIf(err == nil && values[note.Node] == "", c.NoAttribute),
			timing.CountIf(!present, c.NoConstraint),
		}
		node, _ := s.Node(note.Node)
		ended := !node.Online && s.Settled() || c.NoAttribute >= looksWithoutAttribute ||
			c.NoConstraint >= looksWithoutConstraint
		if ended {
			err = f.end(ctx, cib, note, present)
		}
		expired := present && !note.Until.IsZero() && f.Host.Now().After(note.Until)
		if failed = errors.Join(failed, err); err != nil || !ended && (!expired || c.NoAttribute > 0) {
			watched[note.ID] = c
		}
	}
	f.State.Update(func(st *State) { st.Commands = watched })
	return failed
}

// end removes a command's note and its constraint, and then the attribute of a switchover's target, which does nothing
// by itself. So that last step is not tried again if it fails.
func (f *Finder) end(ctx context.Context, cib crm.CIB, note crm.CommandNote, hasConstraint bool) (err error) {
	if note.IsPause() {
		f.Log.Warnf("the pools are resumed: the command on %s that paused them has ended", note.Node)
		if err := f.Launcher.Start(ctx, background.ResumePools); err != nil {
			return err
		}
	}
	if !hasConstraint {
		err = f.CRM.DeleteCommandNote(ctx, cib, note)
	} else if err = f.CRM.DeleteNoteAndConstraint(ctx, cib, note); err == nil {
		f.Log.Warnf("constraint %s is removed: the command on %s that created it has ended", note.ID, note.Node)
	}
	if err != nil || !crm.IsMove(note.ID) {
		return err
	}
	return f.CRM.UnmarkTarget(ctx, note.On, f.Req.Instance)
}
