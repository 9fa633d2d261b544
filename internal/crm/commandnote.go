package crm

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// CommandNote says that a constraint belongs to a command, so that the agents remove it when the command's node is
// lost. It is a cluster property, which lasts as long as the constraint, and a private attribute of that node, which
// ends with its membership:
//
//	pgsqlms.command-cli-prefer-pgsqld-clone="node=n3 on=n2 until=1795271000"
//
// switchover, restart and rejoin write it before they create a constraint. A monitor that finds the property without
// the attribute removes the constraint. That takes some seconds, in which the bans of restart and rejoin only keep a
// standby stopped. A lifetime alone would not do: it must cover a slow switchover, and a node reboots within that time.
//
// A command that ends normally removes the constraint and the note one after the other. So a partition at that moment
// can leave a constraint without a note, which `pgsqlms status` shows.
//
// The commands' other private attributes need no note, because they are harmless when late: restart names one run of
// the server, and checkpoint one timeline.
type CommandNote struct {
	ID      string    // of the constraint, or a PauseID
	Node    string    // where the command runs
	On      string    // the node that the constraint names
	Command string    // which has asked for a switchover, as in restart; empty for other constraints
	Until   time.Time // by when the constraint expires; zero if it does not
}

// commandNotePrefix begins the name of the property and of the attribute. No record's name has that dot.
const commandNotePrefix = "pgsqlms.command-"

// Name returns the name of the property and of the attribute.
func (n CommandNote) Name() string { return commandNotePrefix + n.ID }

// Subject names what the note is about.
func (n CommandNote) Subject() string {
	if n.IsPause() {
		return "the pause of the pools"
	}
	return "constraint " + n.ID
}

// String returns the value of the property.
func (n CommandNote) String() string {
	text := "node=" + url.QueryEscape(n.Node) + " on=" + url.QueryEscape(n.On)
	if !n.Until.IsZero() {
		text += fmt.Sprintf(" until=%d", n.Until.Unix())
	}
	if n.Command != "" {
		text += " command=" + url.QueryEscape(n.Command)
	}
	return text
}

// Describes reports whether a constraint is the command's. An administrator's crm_resource --move has the same id.
func (n CommandNote) Describes(l Location) bool {
	return l.ID == n.ID && l.Node == n.On && l.Until.IsZero() == n.Until.IsZero() && !l.Until.After(n.Until)
}

// CommandNotes returns the notes, ordered by their constraints. It leaves out those that it cannot read.
func (c CIB) CommandNotes() (notes []CommandNote) {
	for _, name := range slices.Sorted(maps.Keys(c.Properties)) {
		id, isNote := strings.CutPrefix(name, commandNotePrefix)
		fields, err := url.ParseQuery(strings.Join(strings.Fields(c.Properties[name]), "&"))
		if !isNote || err != nil || fields.Get("node") == "" {
			continue
		}
		note := CommandNote{
			ID: id, Node: fields.Get("node"), On: fields.Get("on"), Command: fields.Get("command"),
		}
		if seconds, err := strconv.ParseInt(fields.Get("until"), 10, 64); err == nil {
			note.Until = time.Unix(seconds, 0)
		}
		notes = append(notes, note)
	}
	return notes
}

// CommandOf returns the command that a note names for the constraint with this id, or "".
func (c CIB) CommandOf(id string) string {
	for _, n := range c.CommandNotes() {
		if n.ID == id && slices.ContainsFunc(c.Locations, n.Describes) {
			return n.Command
		}
	}
	return ""
}

// WriteCommandNote sets the property. The attribute must be set before.
func (c *Cluster) WriteCommandNote(ctx context.Context, n CommandNote) error {
	return c.setClusterProperty(ctx, n.Name(), n.String())
}

// DeleteCommandNote deletes the property. A missing one is not an error.
func (c *Cluster) DeleteCommandNote(ctx context.Context, n CommandNote) error {
	return c.deleteClusterProperty(ctx, n.Name())
}

// DeleteNoteAndConstraint deletes both in one change. Of two changes, another node's copy of the CIB may miss the first
// and get the second. If that copy wins later, it has a constraint that no note marks as a command's. A missing one is
// not an error. What Override has added for the constraint goes with it.
func (c *Cluster) DeleteNoteAndConstraint(ctx context.Context, n CommandNote) error {
	if err := checkXPathSafe(n.ID); err != nil {
		return err
	}
	both := fmt.Sprintf("//constraints/rsc_location[@id='%s'] | //crm_config//nvpair[@name='%s']",
		n.ID, n.Name())
	return c.deleteAll(ctx, both+" | "+overridePath(n.ID))
}

// deleteAll removes the elements that xpath selects. It is no error if there are none.
func (c *Cluster) deleteAll(ctx context.Context, xpath string) error {
	_, err := c.run(ctx, "cibadmin", "--delete-all", "--force", "--xpath", xpath)
	if isAbsent(err) {
		return nil
	}
	return err
}

// DeleteLocation removes a location constraint. A missing one is not an error.
func (c *Cluster) DeleteLocation(ctx context.Context, id string) error {
	if err := checkXPathSafe(id); err != nil {
		return err
	}
	return c.deleteConstraint(ctx, fmt.Sprintf("//constraints/rsc_location[@id='%s']", id))
}
