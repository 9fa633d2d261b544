package main

import (
	"context"
	"fmt"

	"pgsqlms/internal/crm"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// corosyncFigures are time-outs in effect, in seconds. Corosync adds to the configured token for every node above two,
// and forms a membership without the dead node only after token and consensus.
type corosyncFigures struct {
	Token     float64 `json:"token"`
	Consensus float64 `json:"consensus"`
}

func corosyncOf(ctx context.Context, l *lab.Lab) (c corosyncFigures, err error) {
	for key, field := range map[string]*float64{"token": &c.Token, "consensus": &c.Consensus} {
		text, err := l.Run(ctx, l.Nodes()[0].Name, "corosync-cmapctl", "-g", "runtime.config.totem."+key)
		if err != nil {
			return c, err
		}
		if *field, err = parseCmap(text); err != nil {
			return c, err
		}
	}
	return c, nil
}

// parseCmap gives the seconds in "runtime.config.totem.token (u32) = 1650".
func parseCmap(text string) (float64, error) {
	d, err := crm.ParseTotem(text)
	return d.Seconds(), err
}

// lossText sets each loss of a node against what it may cost.
func (r *report) lossText() string {
	var cells [][]string
	for _, f := range r.Faults {
		if f.Loss != nil && f.Measured {
			cells = append(cells, append([]string{f.What, f.Agent, fmt.Sprint(f.Turn)}, f.lossCells()...))
		}
	}
	if len(cells) == 0 {
		return ""
	}
	header := []string{"figure", "system", "turn", "DC lost", "write gap", "token", "consensus", "out of membership",
		"fencing asked", "confirmed",
		"promoted", "VIP", "rest", fmt.Sprintf("rest <= %.1f s", lossSlack),
		fmt.Sprintf("token + consensus + fencing + %.1f s", lossSlack), "kept"}
	return "\nLoss of the primary's node, seconds after it. The token and the consensus are corosync's, in effect.\n" +
		"The rest is what the gap has beside the time until the node is out of the membership, and the fencing.\n\n" +
		scenario.Table(header, cells)
}

func (f faultFigures) lossCells() []string {
	cells := []string{yes(f.coordinatorLost()), seconds(f.Gap)}
	c := corosyncFigures{Token: -1, Consensus: -1}
	if f.Corosync != nil {
		c = *f.Corosync
	}
	for _, s := range []float64{c.Token, c.Consensus,
		f.Loss.OutOfMembership, f.Loss.FenceAsked, f.Loss.FenceConfirmed, f.Loss.Promoted, f.Loss.VIP} {
		cells = append(cells, seconds(s))
	}
	if !f.Loss.complete() {
		return append(cells, "-", "-", "-", "-")
	}
	return append(cells, seconds(f.rest()), yes(f.rest() <= lossSlack), seconds(f.budget(c)), yes(f.Gap <= f.budget(c)))
}

// coordinatorText parts the losses of a node by whether the coordinator was lost with it: the others elect one first
// then.
func (r *report) coordinatorText() string {
	var cells [][]string
	for _, what := range everything {
		for _, a := range r.Agents {
			for _, lost := range []bool{true, false} {
				var gaps []float64
				for _, f := range r.Faults {
					if (losesNode(what) || what == whatStopNode) && f.What == what && f.Agent == a.Name && f.Measured &&
						f.coordinatorLost() == lost {
						gaps = append(gaps, f.Gap)
					}
				}
				if s := summarize(gaps); s.N > 0 {
					cells = append(cells, []string{
						what, a.Name, yes(lost), fmt.Sprint(s.N), seconds(s.Median), seconds(s.Min), seconds(s.Max),
					})
				}
			}
		}
	}
	if len(cells) == 0 {
		return ""
	}
	return "\nThe same by whether the coordinator, Pacemaker's DC or etcd's leader, was lost with the primary's " +
		"node.\n\n" +
		scenario.Table([]string{"figure", "system", "coordinator lost", "n", "write gap, median", "min", "max"}, cells)
}

// rest is what is left of the gap without corosync and the fencing.
func (f faultFigures) rest() float64 { return f.Gap - f.Loss.OutOfMembership - f.Loss.fencing() }

func (f faultFigures) budget(c corosyncFigures) float64 {
	return c.Token + c.Consensus + f.Loss.fencing() + lossSlack
}

func seconds(s float64) string {
	if s < 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f s", s)
}

func yes(is bool) string {
	if is {
		return "yes"
	}
	return "no"
}
