package procedure

import (
	"context"
	"errors"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
)

// NoteWriter is what NoteConstraint needs of Pacemaker.
type NoteWriter interface {
	SetPrivate(ctx context.Context, node, name, value string) error
	DeletePrivate(ctx context.Context, node, name string) error
	WriteCommandNote(ctx context.Context, n crm.CommandNote) error
	DeleteCommandNote(ctx context.Context, n crm.CommandNote) error
}

// NoteConstraint says, before a constraint is created, that it is to end with this node. Call forget after its removal;
// if that has failed, the agents remove it. The command goes on without the note, because it removes its constraint
// itself as a rule.
func (r *Runner) NoteConstraint(ctx context.Context, cluster NoteWriter, note crm.CommandNote) (forget func()) {
	uninterrupted := context.WithoutCancel(ctx)
	bounded, cancel := context.WithTimeout(uninterrupted, max(cli.ConstraintWait, cli.Slowness(ctx, cli.NoteAnswers)))
	defer cancel()
	err := cluster.SetPrivate(bounded, note.Node, note.Name(), note.String())
	if err == nil {
		err = cluster.WriteCommandNote(bounded, note)
	}
	if err != nil {
		r.Say("%s will stay if this node is lost: %s", note.Subject(), console.FirstLine(err))
	}
	return func() {
		bounded, cancel := context.WithTimeout(uninterrupted, max(cli.RemovalWait, cli.Slowness(ctx, cli.NoteAnswers)))
		defer cancel()
		var err error
		if r.Call.Constraint.Load() == nil {
			err = cluster.DeleteCommandNote(bounded, note)
		}
		// the agents remove a note without its attribute
		_ = errors.Join(err, cluster.DeletePrivate(bounded, note.Node, note.Name()))
	}
}
