//go:build lab

package crosscheck

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// synapse is an action of a real transition graph, with those that it waits for.
type synapse struct {
	Priority int `xml:"priority,attr"`
	Set      struct {
		Action graphAction `xml:",any"`
	} `xml:"action_set"`
	Inputs []struct {
		Action graphAction `xml:",any"`
	} `xml:"inputs>trigger"`
}

type graphAction struct {
	XMLName   xml.Name
	ID        int    `xml:"id,attr"`
	Operation string `xml:"operation,attr"`
	Node      string `xml:"on_node,attr"`
	Primitive struct {
		ID string `xml:"id,attr"`
	} `xml:"primitive"`
	Attributes struct {
		All []xml.Attr `xml:",any,attr"`
	} `xml:"attributes"`
}

func (a graphAction) meta(name string) string {
	for _, attr := range a.Attributes.All {
		if attr.Name.Local == "CRM_meta_"+name {
			return attr.Value
		}
	}
	return ""
}

func (a graphAction) number(name string) int {
	n, _ := strconv.Atoi(a.meta(name))
	return n
}

// parseGraph reads what crm_simulate has saved. It leaves out the actions that wait for one which is not in the graph.
func parseGraph(text []byte) (g scheduler.Graph, err error) {
	var graph struct {
		Synapses []synapse `xml:"synapse"`
	}
	if err := xml.Unmarshal(text, &graph); err != nil {
		return g, err
	}
	actions := map[int]*scheduler.Action{}
	for grown := true; grown; {
		grown = false
		for _, s := range graph.Synapses {
			a := s.action()
			for _, input := range s.Inputs {
				a.After = append(a.After, actions[input.Action.ID])
			}
			if actions[s.Set.Action.ID] == nil && !slices.Contains(a.After, nil) {
				actions[s.Set.Action.ID], grown = a, true
				g.Actions = append(g.Actions, a)
			}
		}
	}
	return g, nil
}

func (s synapse) action() *scheduler.Action {
	e := s.Set.Action
	a := &scheduler.Action{
		Task: scheduler.Task(e.Operation), Node: e.Node, Instance: e.number("clone"),
		Urgent: s.Priority >= crm.Infinity, Interval: time.Duration(e.number("interval")) * time.Millisecond,
		Post: e.meta("notify_type") == "post", About: scheduler.Task(e.meta("notify_operation")),
	}
	switch {
	case e.XMLName.Local == "pseudo_event" || e.Primitive.ID == "fence":
		a.Task = scheduler.Pseudo
	case e.Primitive.ID == resourceNames[scheduler.Address]:
		a.Resource = scheduler.Address
	case e.meta("notify_active_uname") != "":
		a.Lists = &scheduler.Lists{
			Active: e.list("active"), Promoted: e.list("promoted"), Unpromoted: e.list("unpromoted"),
			Inactive: e.list("inactive"),
			Start:    e.list("start"), Stop: e.list("stop"), Promote: e.list("promote"), Demote: e.list("demote"),
		}
	}
	return a
}

func (a graphAction) list(name string) (entries []scheduler.Entry) {
	nodes := strings.Fields(a.meta("notify_" + name + "_uname"))
	for i, instance := range strings.Fields(a.meta("notify_" + name + "_resource")) {
		var e scheduler.Entry
		e.Instance, _ = strconv.Atoi(strings.TrimPrefix(instance, config.Resource+":"))
		if i < len(nodes) {
			e.Node = nodes[i]
		}
		entries = append(entries, e)
	}
	return entries
}

// facts is what is compared of a graph: its actions, their notification lists, and each two actions of which one waits
// for the other.
type facts struct {
	actions []string
	lists   []string
	orders  []string
}

func factsOf(g scheduler.Graph) facts {
	var f facts
	for _, a := range g.Actions {
		if a.Task == scheduler.Pseudo {
			continue
		}
		f.actions = append(f.actions, fmt.Sprintf("%s, urgent: %t", a, a.Urgent))
		if a.Lists != nil {
			f.lists = append(f.lists, fmt.Sprintf("%s, instance %d: %+v", a, a.Instance, *a.Lists))
		}
		for _, before := range ancestors(a, nil) {
			if before.Task != scheduler.Pseudo {
				f.orders = append(f.orders, before.String()+", then "+a.String())
			}
		}
	}
	return f
}

func ancestors(a *scheduler.Action, found []*scheduler.Action) []*scheduler.Action {
	for _, before := range a.After {
		if !slices.Contains(found, before) {
			found = ancestors(before, append(found, before))
		}
	}
	return found
}
