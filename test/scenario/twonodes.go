package scenario

import (
	"context"
	"time"

	"pgsqlms/test/lab"
)

// Steps of the faults of two nodes.
const (
	StepFault    = "the fault"
	StepBothLost = "the other node is lost, too"
	StepOneBack  = "one node is back"
	StepBothBack = "both nodes are back"
	StepByHand   = "mended by hand"
)

const (
	// alone is how long the node that is left writes, so that there is something to lose.
	alone = 5 * time.Second
	// dark is how long both nodes have no power.
	dark = 5 * time.Second
	// parted is how long two nodes that can write stay cut off from each other: longer than any system here takes to make a second
	// primary.
	parted = 30 * time.Second
)

// LoseStandby takes the standby's power for good: no fencing gives it back.
func LoseStandby() []Step { return loseOne((*Play).standby) }

// LosePrimary does so with the primary's.
func LosePrimary() []Step { return loseOne((*Play).primary) }

func loseOne(which func(*Play) string) []Step {
	return []Step{
		{Name: StepFault, Hold: alone, Do: func(ctx context.Context, p *Play) error { return p.lose(ctx, which(p)) }},
		bothBack(),
	}
}

// LoseBoth takes the power of both nodes, one after the other: the second one has the newest data. Then the last or the first to be
// lost gets it back, and the other one once it is clear whether anybody can write.
func LoseBoth(standbyFirst, lastBackFirst bool) []Step {
	order := func(p *Play) (first, second string) {
		if standbyFirst {
			return p.standby(), p.primary()
		}
		return p.primary(), p.standby()
	}
	return []Step{
		{Name: StepFault, Hold: alone, Do: func(ctx context.Context, p *Play) error {
			first, _ := order(p)
			return p.lose(ctx, first)
		}},
		{Name: StepBothLost, Blind: true, Do: func(ctx context.Context, p *Play) error {
			_, second := order(p)
			if err := p.lose(ctx, second); err != nil {
				return err
			}
			return lab.Pause(ctx, dark)
		}},
		{Name: StepOneBack, Hold: alone, Do: func(ctx context.Context, p *Play) error {
			first, second := order(p)
			if lastBackFirst {
				return p.powerOn(ctx, second)
			}
			return p.powerOn(ctx, first)
		}},
		bothBack(),
	}
}

// PartNodes cuts the network between the nodes, and leaves both to the clients. A node that is fenced boots into that.
func PartNodes() []Step {
	return []Step{
		{Name: StepFault, Hold: parted, Do: func(ctx context.Context, p *Play) error { return p.Lab.Part(ctx) }},
		bothBack(),
	}
}

func bothBack() Step {
	return Step{Name: StepBothBack, IfStuck: true, Do: func(ctx context.Context, p *Play) error {
		for _, node := range p.Lab.Nodes() {
			if err := p.Lab.Heal(ctx, node.Name); err != nil {
				return err
			}
			if err := p.powerOn(ctx, node.Name); err != nil {
				return err
			}
		}
		return nil
	}}
}

// ByHand is a last step for systems whose documentation asks a person to do something on a lost node before it may start: on the one
// that was lost last, which has the newest data.
func ByHand() Step {
	return Step{Name: StepByHand, IfStuck: true, Do: func(ctx context.Context, p *Play) error {
		former := p.former()
		_ = lab.Await(ctx, 30*time.Second, 2*time.Second, func(ctx context.Context) error { // or not: that will be seen
			if err := p.Lab.Mend(ctx, former[len(former)-1]); err != nil {
				return err
			}
			_, err := p.Lab.Primary(ctx)
			return err
		})
		return ctx.Err()
	}}
}

func (p *Play) primary() string { return p.Primary }
func (p *Play) standby() string { return p.standbys()[0] }

// lose takes a node's power, and leaves it without when it is fenced.
func (p *Play) lose(ctx context.Context, node string) error {
	if err := p.Lab.SetFencing(ctx, lab.FencingMode{Reboot: -1}); err != nil {
		return err
	}
	p.lost = append(p.lost, node)
	return p.Lab.KillNode(ctx, node)
}

// powerOn gives a node its power back, and fencing its usual end.
func (p *Play) powerOn(ctx context.Context, node string) error {
	if err := p.Lab.SetFencing(ctx, lab.FencingMode{Reboot: p.Lab.Config().FenceReboot}); err != nil {
		return err
	}
	return p.Lab.Boot(ctx, node)
}

// former are the nodes that may have been the primary when they were lost, in that order.
func (p *Play) former() []string {
	if len(p.lost) == 0 {
		return []string{p.Primary}
	}
	return p.lost
}
