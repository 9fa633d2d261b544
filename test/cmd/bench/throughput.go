package main

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

// throughputFigure is what pgbench gets from a healthy cluster, as fast as it can.
type throughputFigure struct {
	Agent string  `json:"agent"`
	TPS   float64 `json:"tps"`
}

const throughputClients, throughputTransactions = 4, 3000

func (s *series) measureThroughput(ctx context.Context, c *cluster) error {
	database := c.DSN(c.VIP())
	if err := c.RunOnClient(ctx, "pgbench", "--initialize", "--scale=4", database); err != nil {
		return err
	}
	began := time.Now()
	if err := c.RunOnClient(ctx, "pgbench", "--no-vacuum", "--client", strconv.Itoa(throughputClients),
		"--transactions", strconv.Itoa(throughputTransactions), database); err != nil {
		return err
	}
	tps := throughputClients * throughputTransactions / time.Since(began).Seconds()
	c.say(fmt.Sprintf("pgbench: %.0f transactions a second", tps))
	s.report.Throughput = append(s.report.Throughput, throughputFigure{c.agent.Name, tps})
	return nil
}

func (r *report) throughput(agent string) summary {
	var tps []float64
	for _, f := range r.Throughput {
		if f.Agent == agent {
			tps = append(tps, f.TPS)
		}
	}
	return summarize(tps)
}
