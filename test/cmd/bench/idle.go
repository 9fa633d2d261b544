package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// idleFigure is what all processes of the primary's node use without a client.
type idleFigure struct {
	Agent       string  `json:"agent"`
	Share       float64 `json:"share"`       // of a core
	Coordinator bool    `json:"coordinator"` // the node is also Pacemaker's DC, or etcd's leader
}

// idleWindow is the length of a sample: the interval of the virtual IP's monitor.
const idleWindow = 10 * time.Second

func (s *series) measureIdle(ctx context.Context, c *cluster, t task) error {
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	primary := firstWith(status, "primary")
	if primary == "" {
		return errors.New("idle: no node is the primary")
	}
	var after time.Duration
	if t.round == 0 {
		after = calm
	}
	share, err := coreShare(ctx, c.Lab, primary, after, idleWindow)
	if err != nil {
		return err
	}
	c.say(fmt.Sprintf("idle: %.1f %% of a core on %s; the coordinator is %s", 100*share, primary, status.DC))
	s.report.Idle = append(s.report.Idle, idleFigure{
		Agent: c.agent.Name, Share: share, Coordinator: status.DC == primary,
	})
	return nil
}

// idle summarizes a system's idle figures, in percent of a core.
func (r *report) idle(agent string) summary {
	var percent []float64
	for _, f := range r.Idle {
		if f.Agent == agent {
			percent = append(percent, 100*f.Share)
		}
	}
	return summarize(percent)
}
