package main

import (
	"fmt"
	"html"
	"slices"
	"strings"

	"pgsqlms/test/lab"
)

// Measures of the plot, in pixels.
const (
	plotWidth  = 760
	plotLeft   = 110 // names of the products
	plotRight  = 110 // the figure behind the longest bar
	plotBar    = 18
	plotRow    = 24
	plotMargin = 14
)

// plotted are the scenarios of the plot. The tables have all others.
var plotted = []struct{ what, title string }{
	{whatWatchdog, "Loss of the primary's node, with a watchdog"},
	{whatBMC, "Loss of the primary's node, with a fence device that answers"},
	{whatSwitchover, "Switchover"},
	{whatKillPG, "Crash of the primary's PostgreSQL"},
	{whatKillNode, "Loss of the primary's node, with simulated fencing"},
}

// product is a system in the plot.
type product struct {
	agent         agent
	label, colour string
}

// bar is an application's downtime with a product in one scenario.
type bar struct {
	product
	gaps summary
	hung int // samples in which a connection hung
}

// products are the first build of this agent, and PAF and Patroni as they were measured under the same conditions.
func (r *report) products() []product {
	var ours agent
	if i := slices.IndexFunc(r.Agents, agent.ours); i >= 0 {
		ours = r.Agents[i]
	}
	return []product{
		{ours, "pgsqlms", "#2b6cb0"},
		{r.agentOf(ours.peer(lab.AgentPAF)), "PAF", "#a0aec0"},
		{r.agentOf(ours.peer(lab.AgentPatroni)), "Patroni", "#dd8a3c"},
	}
}

// bars are those of the products that have a figure of a scenario.
func (r *report) bars(what string) []bar {
	var bars []bar
	for _, p := range r.products() {
		own := what
		if len(bars) > 0 { // a counterpart alone compares nothing
			own = counterpart(what, p.agent.Path)
		}
		if b := (bar{p, r.application(own, p.agent.Name, downtime), r.hung(own, p.agent.Name)}); b.gaps.N+b.hung > 0 {
			bars = append(bars, b)
		}
	}
	if len(bars) == 1 && what == counterpart(whatWatchdog, bars[0].agent.Path) && !bars[0].agent.ours() {
		return nil // it stands beside the watchdog's figure
	}
	return bars
}

// plotter is a plot that grows downwards.
type plotter struct {
	strings.Builder
	y       int
	longest float64 // seconds of a bar of the full width
}

func (p *plotter) text(x int, anchor, weight, s string) {
	fmt.Fprintf(p, `<text x="%d" y="%d" text-anchor="%s" font-weight="%s">%s</text>`+"\n", x, p.y+14, anchor, weight,
		html.EscapeString(s))
}

func (p *plotter) line(weight, s string) {
	p.text(plotMargin, "start", weight, s)
	p.y += plotRow
}

func (p *plotter) bar(b bar) {
	defer func() { p.y += plotRow }()
	p.text(plotLeft-8, "end", "normal", b.label)
	if b.hung > 0 {
		p.text(plotLeft, "start", "normal",
			fmt.Sprintf("connections hung in %d of %d samples", b.hung, b.hung+b.gaps.N))
		return
	}
	width := int(b.gaps.Median / p.longest * (plotWidth - plotLeft - plotRight))
	fmt.Fprintf(p, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`+"\n", plotLeft, p.y, width,
		plotBar, b.colour)
	p.text(plotLeft+width+8, "start", "normal", fmt.Sprintf("%.1f s (n=%d)", b.gaps.Median, b.gaps.N))
}

// plot draws the median downtimes of the scenarios and three products, all on one scale.
func (r *report) plot() string {
	p := &plotter{y: plotMargin}
	for _, s := range plotted {
		for _, b := range r.bars(s.what) {
			p.longest = max(p.longest, b.gaps.Median)
		}
	}
	p.line("normal", "Write downtime of 20 connections with default settings: median of n samples, shorter is better")
	for _, s := range plotted {
		bars := r.bars(s.what)
		if len(bars) == 0 {
			continue
		}
		p.y += plotMargin
		p.line("bold", s.title)
		for _, b := range bars {
			p.bar(b)
		}
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" `+
		`font-family="sans-serif" font-size="14">`+"\n"+
		`<rect width="100%%" height="100%%" fill="white"/>`+"\n%s</svg>\n", plotWidth, p.y+plotMargin, p.String())
}
