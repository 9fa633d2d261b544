package procedure

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
)

// slowAnswer is longer than every usual wait for a constraint.
const slowAnswer = 50 * time.Second

// slowPacemaker takes slowAnswer for each answer, and counts those that were waited for.
type slowPacemaker struct{ answers int }

func (p *slowPacemaker) answer(ctx context.Context) error {
	err := runner.Pause(ctx, slowAnswer)
	if err == nil {
		p.answers++
	}
	return err
}

func (p *slowPacemaker) SetPrivate(ctx context.Context, _, _, _ string) error { return p.answer(ctx) }

func (p *slowPacemaker) DeletePrivate(ctx context.Context, _, _ string) error { return p.answer(ctx) }

func (p *slowPacemaker) WriteCommandNote(ctx context.Context, _ crm.CommandNote) error {
	return p.answer(ctx)
}

func (p *slowPacemaker) DeleteCommandNote(ctx context.Context, _ crm.CommandNote) error {
	return p.answer(ctx)
}

func (p *slowPacemaker) constraint() *cli.ActiveConstraint {
	readCIB := func(ctx context.Context) (crm.CIB, error) { return crm.CIB{}, p.answer(ctx) }
	return &cli.ActiveConstraint{Remove: func(ctx context.Context) error {
		return cli.RemoveOnce(ctx, readCIB, p.answer, nil)
	}}
}

func TestQueryTimeoutHoldsForEachAnswerAboutAConstraint(t *testing.T) {
	steps := map[string]struct {
		answers int
		run     func(context.Context, *cli.Call, *slowPacemaker)
	}{
		"the note and its removal": {4, func(ctx context.Context, c *cli.Call, p *slowPacemaker) {
			r := NewRunner(c)
			r.NoteConstraint(ctx, p, crm.CommandNote{})()
		}},
		"the creation": {1, func(ctx context.Context, c *cli.Call, p *slowPacemaker) {
			_ = c.CreateConstraint(ctx, p.constraint(), p.answer)
		}},
		"the removal": {2, func(ctx context.Context, c *cli.Call, p *slowPacemaker) {
			c.Constraint.Store(p.constraint())
			c.RemoveConstraint(ctx)
		}},
		"the removal after a second interrupt": {2, func(ctx context.Context, c *cli.Call, p *slowPacemaker) {
			c.Constraint.Store(p.constraint())
			c.Abort(ctx, "switchover")
		}},
		"the removal after a panic": {2, func(_ context.Context, c *cli.Call, p *slowPacemaker) {
			defer func() { _ = recover() }()
			c.Constraint.Store(p.constraint())
			c.CleanUpAfterPanic("switchover", "a mistake")
		}},
	}
	synctest.Test(t, func(t *testing.T) {
		for name, step := range steps {
			for patience, want := range map[time.Duration]int{0: 0, time.Minute: step.answers} {
				c := &cli.Call{
					Stdout: io.Discard, Stderr: io.Discard, Now: time.Now, Patience: patience,
				}
				var p slowPacemaker
				step.run(runner.WithMaxTimeout(t.Context(), patience), c, &p)
				assert.Equal(t, want, p.answers, "%s, with --query-timeout %s", name, patience)
			}
		}
	})
}
