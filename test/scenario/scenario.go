package scenario

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// Scenario is one fault and what belongs to it.
type Scenario struct {
	Name string
	// Prepare, if set, makes the state in which the fault is to happen, before the writing begins. What it leaves
	// running is stopped when the play is over.
	Prepare Step
	// Brink, if set, is done under the writer, right before the fault.
	Brink Step
	// Inject does it. It returns once the fault is there, not once the cluster has dealt with it.
	Inject Step
	// Turned, if set, waits until the cluster has visibly dealt with it; the default is a write acknowledged after the
	// fault. Until then nothing asks the cluster anything, so that the looking does not slow down what is measured.
	Turned Step
	// Mend, if set, is what a person does once the cluster has turned, before all nodes can be expected to stream.
	Mend Step
	// TidyUp, if set, is done once all nodes stream, and they must stream again after it.
	TidyUp Step
}

// Step is a part of a Scenario.
type Step func(ctx context.Context, p *Play) error

// Then joins steps, of which any may be nil. The first error ends them.
func Then(steps ...Step) Step {
	return func(ctx context.Context, p *Play) error {
		for _, step := range steps {
			if step == nil {
				continue
			}
			if err := step(ctx, p); err != nil {
				return err
			}
		}
		return nil
	}
}

// Play is a scenario under way.
type Play struct {
	Lab     *lab.Lab
	Primary string // before the fault
	Target  string // of a switchover; where Prepare has to know it, it is chosen there
	Writer  *writer.Writer
	Dirty   map[string]float64 // MB of dirty buffers on each node, where a scenario made some
	Backlog map[string]float64 // MB received and not replayed when the fault came
	login   writer.Config
	crowd   writer.Crowd
	fault   time.Time
	stops   []func()
}

// KillPostgres kills the primary's postmaster and all its children, as a crash or the OOM killer would.
func KillPostgres() Scenario {
	return Scenario{
		Name:   "kill -9 of the primary's postmaster",
		Inject: func(ctx context.Context, p *Play) error { return p.Lab.KillPostgres(ctx, p.Primary) },
	}
}

// KillNode takes the power from the primary's node. Fencing gives it back.
func KillNode() Scenario {
	return Scenario{
		Name:   "kill of the primary's node",
		Inject: func(ctx context.Context, p *Play) error { return p.Lab.KillNode(ctx, p.Primary) },
	}
}

// PullCord takes the power from the primary's host and its BMC, and gives it back once another node writes.
func PullCord() Scenario {
	return Scenario{
		Name:   "power loss of the primary's host",
		Inject: func(ctx context.Context, p *Play) error { return p.Lab.PullCord(ctx, p.Primary) },
		Mend:   func(ctx context.Context, p *Play) error { return p.Lab.PlugCord(ctx, p.Primary) },
	}
}

// CutNetwork pulls the primary's cable, and plugs it in again once another node writes.
func CutNetwork() Scenario {
	return Scenario{
		Name:   "cut of the primary's network",
		Inject: func(ctx context.Context, p *Play) error { return p.Lab.Cut(ctx, p.Primary) },
		Mend:   func(ctx context.Context, p *Play) error { return p.Lab.Heal(ctx, p.Primary) },
	}
}

// Freeze stops every process of the primary's node. Fencing ends that.
func Freeze() Scenario {
	return Scenario{
		Name:   "freeze of the primary's node",
		Inject: func(ctx context.Context, p *Play) error { return p.Lab.Freeze(ctx, p.Primary) },
	}
}

// Switchover moves the primary to the node named, or to the standby that scores best if that is empty.
func Switchover(to string) Scenario {
	return Scenario{
		Name: "switchover",
		Inject: func(ctx context.Context, p *Play) error {
			if err := p.choose(ctx, to); err != nil {
				return err
			}
			return p.Lab.StartMove(ctx, p.Target)
		},
		Turned: func(ctx context.Context, p *Play) error { return p.awaitAckFrom(ctx, p.Target) },
		// The location rule that this leaves goes once all is quiet: taken back earlier it aborts the transition.
		TidyUp: func(ctx context.Context, p *Play) error { return p.Lab.ClearMove(ctx, p.Target) },
	}
}

// SwitchoverByCommand is a Switchover by "pgsqlms switchover", which also lets the virtual IP migrate.
func SwitchoverByCommand() Scenario {
	s := Switchover("")
	s.Inject = func(ctx context.Context, p *Play) error {
		if err := p.choose(ctx, ""); err != nil {
			return err
		}
		_, err := p.Lab.Run(ctx, p.Primary, metadata.Name, "switchover", p.Target, "--yes")
		return err
	}
	s.TidyUp = nil
	return s
}

// StopNode stops the cluster services of the primary's node, as its reboot does, and starts them again once another
// node writes.
func StopNode() Scenario {
	return Scenario{
		Name:    "shutdown of the primary's node",
		Prepare: func(ctx context.Context, p *Play) error { return p.choose(ctx, "") },
		Inject:  func(ctx context.Context, p *Play) error { return p.Lab.StopCluster(ctx, p.Primary) },
		Turned:  func(ctx context.Context, p *Play) error { return p.awaitAckFrom(ctx, p.Target) },
		Mend:    func(ctx context.Context, p *Play) error { return p.Lab.StartCluster(ctx, p.Primary) },
	}
}

// choose fixes the switchover's target, unless Prepare has.
func (p *Play) choose(ctx context.Context, to string) error {
	if to == "" && p.Target != "" {
		return nil
	}
	if to == "" {
		status, err := p.Lab.Status(ctx)
		if err != nil {
			return err
		}
		to = bestStandby(status)
	}
	if to == "" || to == p.Primary {
		return fmt.Errorf("switchover from %s to %q: want another node", p.Primary, to)
	}
	p.Target = to
	return nil
}
