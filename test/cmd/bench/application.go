package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// How many connections with default settings an application has.
const (
	usualCrowd = 20
	largeCrowd = 1000
)

// The ports of two PgBouncers: one with its defaults, and one in transaction mode, which the commands pause.
const (
	defaultPool = 6432
	pausedPool  = 6433
)

// applicationFigures is what the connections with default settings saw of a fault. Times are seconds.
type applicationFigures struct {
	Gap        float64 `json:"gap"`         // the longest of any connection
	AfterFirst float64 `json:"after_first"` // from the first commit of any client until the last connection's
	Hangs      bool    `json:"hangs"`       // then the times mean nothing
	Errors     int     `json:"errors"`
}

func applicationOf(r scenario.Result) *applicationFigures {
	return &applicationFigures{
		Gap: r.Crowd.Gap.Length().Seconds(), AfterFirst: (r.Crowd.Last - min(r.Gap.To, r.Crowd.First)).Seconds(),
		Hangs: r.Crowd.Gap.Open, Errors: r.Crowd.Errors,
	}
}

// crowdOf returns how many connections a fault is played with, and their address unless that is the cluster's.
func crowdOf(what string) (size int, address string) {
	switch what {
	case whatKillNodeCrowd:
		return largeCrowd, ""
	case whatKillNodePool:
		return usualCrowd, lab.PoolAddress(defaultPool)
	case whatSwitchoverPool, whatRestartPool:
		return usualCrowd, lab.PoolAddress(pausedPool)
	default:
		return usualCrowd, ""
	}
}

// largeCrowdSteady is how much longer a large crowd writes before the fault. It takes several monitors to connect, and
// the agent limits how often it publishes a list of clients that keeps changing.
const largeCrowdSteady = 5 * time.Second

// applicationsTurn measures applications on a fresh cluster with a proxy, and with room for the large crowd.
func (s *series) applicationsTurn(ctx context.Context, turn int, tasks []task) []error {
	return s.onClusters(ctx, turn, func(a agent) lab.Config {
		config := s.options.configOf(a)
		config.Proxy, config.Packages = true, []string{lab.PoolPackage}
		config.PGConf = map[string]string{"max_connections": fmt.Sprint(largeCrowd + 100)}
		return config
	}, tasks)
}

// startPools starts both PgBouncers, and names the one that is to be paused.
func (c *cluster) startPools(ctx context.Context) error {
	host, port, err := net.SplitHostPort(lab.PoolAddress(pausedPool))
	err = errors.Join(err, c.StartPool(ctx, defaultPool, nil),
		c.StartPool(ctx, pausedPool, map[string]string{"pool_mode": "transaction", "server_login_retry": "1"}))
	if err != nil {
		return err
	}
	_, err = c.Run(ctx, c.Nodes()[0].Name, metadata.Name, "config", "pool", "set", "--yes",
		"host="+host+" port="+port+" user=postgres dbname=postgres")
	return err
}

// typedBehindPool are the commands whose errors are counted.
var typedBehindPool = map[string]string{whatSwitchoverPool: "switchover", whatRestartPool: "restart"}

// typed is a command of this agent, with no flag but --yes.
func typed(command string) scenario.Scenario {
	return scenario.Scenario{Name: command, Inject: func(ctx context.Context, p *scenario.Play) error {
		_, err := p.Lab.Run(ctx, p.Primary, metadata.Name, command, "--yes")
		return err
	}}
}

// application summarizes a figure of the samples in which no connection hung.
func (r *report) application(what, agent string, of func(*applicationFigures) float64) summary {
	return summarize(r.over(what, agent, func(f faultFigures) (float64, bool) {
		if f.Application == nil || f.Application.Hangs {
			return 0, false
		}
		return of(f.Application), true
	}))
}

func downtime(a *applicationFigures) float64     { return a.Gap }
func afterFirst(a *applicationFigures) float64   { return a.AfterFirst }
func clientErrors(a *applicationFigures) float64 { return float64(a.Errors) }

// hung counts the samples in which a connection hung.
func (r *report) hung(what, agent string) int {
	return len(r.over(what, agent, func(f faultFigures) (float64, bool) {
		return 0, f.Application != nil && f.Application.Hangs
	}))
}

// applicationRows are those of one fault. A sample in which a connection hung counts as failed.
func (r *report) applicationRows(what string) (rows []row) {
	for _, kind := range []struct {
		name, unit string
		of         func(*applicationFigures) float64
	}{
		{"application's downtime", "s", downtime},
		{"the same after the first commit", "s", afterFirst},
		{"application's errors", "", clientErrors},
	} {
		rows = append(rows, r.compared(func(a agent) (row, bool) {
			one := row{Figure: what + ", " + kind.name, Agent: a.Name, Unit: kind.unit,
				Stats: r.application(what, a.Name, kind.of), Failed: r.hung(what, a.Name)}
			return one, one.Stats.N+one.Failed > 0
		})...)
	}
	return rows
}

// applicationTarget judges the median of a figure. No connection may hang in any sample.
func (r *report) applicationTarget(title string, a agent, what string, of func(*applicationFigures) float64,
	limit float64,
) budget {
	own := r.application(what, a.Name, of)
	b := judged(fmt.Sprintf("%s: at most %g s", title, limit), a, median(own), own.Median <= limit, "%s", own.text("s"))
	return r.noneHung(b, what)
}

// noneHung is like all, and also fails a budget for a connection that hung.
func (r *report) noneHung(b budget, what string) budget {
	if hung := r.hung(what, b.System); hung > 0 {
		b.Found, b.Verdict = fmt.Sprintf("%s, and %d with a connection that hung", b.Found, hung), notMet
	}
	return r.all(b, what)
}

func (r *report) noErrorTarget(a agent, what string) budget {
	worst := most(r.application(what, a.Name, clientErrors))
	return r.noneHung(judged(what+": never an error", a, worst, worst == 0, "%.0f at most", worst), what)
}
