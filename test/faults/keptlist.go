package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
)

// Variants of a split: what Pacemaker does in the partition without quorum.
const (
	minorityGoesOn = "the minority goes on until it is fenced"
	minorityStops  = "the minority stops for want of quorum"
)

// splitWithNewcomer has a standby catch up on the primary's side of a split. If commits went by it, the majority's
// votes would prove nothing, and its copy of the record would not say so.
func splitWithNewcomer() Fault {
	const fencing = 5 * time.Second
	return Fault{
		ID: "F37",
		Title: "five nodes split into two and three, and a standby that is not in the list catches up beside the " +
			"primary",
		Must:  "it confirms no commit; the majority promotes, and no acknowledged row is lost",
		Modes: []Mode{Sync}, Variants: []string{minorityGoesOn, minorityStops}, Fits: threeNodes,
		Needs: Shape{Nodes: 5, KeepList: metadata.SyncPrefer}, Spoils: true,
		Prepare: func(ctx context.Context, p *Play) error {
			if p.Variant == minorityStops {
				return nil
			}
			return p.quorumPolicy(ctx, "freeze")
		},
		Play: func(ctx context.Context, p *Play) error {
			newcomer := p.lastStandby()
			minority, majority := []string{p.Primary, newcomer}, p.standbysBut(newcomer)
			p.Allow = losing(p)
			p.Allow.Starts = map[string]int{p.Primary: 2, newcomer: 2} // once before the power goes, and once after
			p.Allow.Fencings, p.Allow.Diverging = each(1, minority...), minority
			p.Allow.Serve += 2*fencing + 5*time.Second // Corosync's token is longer with five nodes
			p.Allow.Uncounted = 2 * fencing
			if err := p.Lab.SetFencing(ctx, lab.FencingMode{Delay: fencing, Reboot: -1}); err != nil {
				return err
			}
			if err := p.unlist(ctx, newcomer); err != nil {
				return err
			}
			began := time.Now()
			err := p.inject(fmt.Sprintf("the network split into %v and %v", minority, majority), func() error {
				return p.eachOf(minority, func(node string) error { return p.Lab.Separate(ctx, node, majority) })
			})
			if err != nil {
				return err
			}
			if err := p.inject("replication to "+newcomer+" mended", func() error {
				return p.Lab.Unblock(ctx, p.Primary)
			}); err != nil {
				return err
			}
			if err := p.awaitStreaming(ctx, newcomer); err != nil {
				return err
			}
			p.note("%s streams", newcomer)
			if err := p.awaitSuccessor(ctx, began, p.Allow.Serve+30*time.Second); err != nil {
				return err
			}
			return p.bootAll(ctx, minority...)
		},
	}
}

// unlist leaves a standby running that does not stream, and that is neither in the list nor in the record.
func (p *Play) unlist(ctx context.Context, standby string) error {
	if err := p.takeOut(ctx, standby); err != nil {
		return err
	}
	if err := p.Lab.BlockPort(ctx, p.Primary, standby, pgPort); err != nil {
		return err
	}
	if err := p.standbyMode(ctx, standby, "off"); err != nil {
		return err
	}
	return p.awaitRole(ctx, standby, "Unpromoted")
}

// takeOut puts a standby's node into standby mode, and waits until it is stopped and has left a list that the agent
// keeps.
func (p *Play) takeOut(ctx context.Context, standby string) error {
	if err := p.standbyMode(ctx, standby, "on"); err != nil {
		return err
	}
	if err := p.awaitRole(ctx, standby, "Stopped"); err != nil || p.shape().KeepList == "" {
		return err
	}
	return p.awaitList(ctx, p.standbysBut(standby)...)
}

// standbyMode switches Pacemaker's standby mode of a node "on" or "off".
func (p *Play) standbyMode(ctx context.Context, node, value string) error {
	return p.inject("standby mode of "+node+" "+value, func() error {
		return p.anywhere(ctx, "crm_attribute", "--node", node, "--name", "standby", "--update", value)
	})
}

// awaitRole waits until Pacemaker has a node's instance in a role, and nothing more to do.
func (p *Play) awaitRole(ctx context.Context, node, role string) error {
	return lab.Await(ctx, p.patience(streamTime), 300*time.Millisecond, func(ctx context.Context) error {
		status, err := p.Lab.Status(ctx)
		if err != nil {
			return err
		}
		if found := status.Nodes[node].Role; cmp.Or(found, "Stopped") != role || status.DCState != "S_IDLE" {
			return fmt.Errorf("the role of %s is %q, not %s, or the coordinator is in %s", node, found, role,
				status.DCState)
		}
		return nil
	})
}

// awaitList waits until the primary's record has one rule, by which commits wait for these nodes. Its own name says
// that it is alone.
func (p *Play) awaitList(ctx context.Context, nodes ...string) error {
	want := election.Rule{Primary: p.Primary, Need: 1, Of: slices.Sorted(slices.Values(nodes))}
	err := lab.Await(ctx, p.patience(streamTime), 300*time.Millisecond, func(ctx context.Context) error {
		record, err := p.record(ctx, p.Primary)
		if err != nil || len(record.Sync) != 1 || !record.Sync[0].Same(want) {
			return errors.Join(fmt.Errorf("the record is %q, expected the rule %s alone", record, want), err)
		}
		return nil
	})
	if err == nil {
		p.note("the record's rule is %s", want)
	}
	return err
}

// record reads the cluster's record as a node has it.
func (p *Play) record(ctx context.Context, node string) (election.Record, error) {
	text, err := p.Lab.Run(ctx, node, "crm_attribute", "--type", "crm_config", "--name", crm.PropertyName(lab.Resource),
		"--query", "--quiet")
	if err != nil {
		return election.Record{}, err
	}
	return election.ParseRecord(strings.TrimSpace(text))
}

// awaitSuccessor waits for a promotion after an instant, and for writes after that.
func (p *Play) awaitSuccessor(ctx context.Context, after time.Time, bound time.Duration) error {
	to, err := p.awaitPromotion(ctx, after, bound)
	if err != nil {
		return err
	}
	p.note("%s is promoted", to)
	return p.awaitWrites(ctx, time.Now(), 30*time.Second)
}

func (p *Play) bootAll(ctx context.Context, nodes ...string) error {
	for _, node := range nodes {
		if err := p.boot(ctx, node); err != nil {
			return err
		}
	}
	return nil
}
