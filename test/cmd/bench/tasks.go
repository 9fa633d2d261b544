package main

import (
	"cmp"
	"slices"
)

// task is one sample that is to be taken.
type task struct {
	agent agent
	what  string
	round int // from 0, within its turn
}

// samplesOf returns how often a turn measures a thing with an agent.
func (o options) samplesOf(a agent, what string) int {
	usual := 1
	if o.published != nil {
		usual = o.published[a.Name][what]
	}
	isCompared := slices.Contains(o.what, whatWatchdog) && what == counterpart(whatWatchdog, a.Path)
	isAsked := isCompared || slices.Contains(o.what, what)
	if usual == 0 || !a.can(what) || !isAsked {
		return 0
	}
	return cmp.Or(o.repeat, usual)
}

// stages put all samples of a thing before or after the rounds of the others: faults leave work behind, and the
// frequent monitors of a fence device stay once they are set.
var stages = map[string]int{whatIdle: -2, whatThroughput: -1, whatIPMI: 1}

// tasksOf returns an agent's samples of some things, round by round.
func (o options) tasksOf(a agent, things []string) (tasks []task) {
	for _, what := range things {
		for round := range o.samplesOf(a, what) {
			tasks = append(tasks, task{a, what, round})
		}
	}
	slices.SortStableFunc(tasks, func(a, b task) int { return cmp.Or(stages[a.what]-stages[b.what], a.round-b.round) })
	return tasks
}

// clustersOf returns the tasks of a turn, with a list for each cluster. Only the light things leave a cluster fit for
// another agent.
func (o options) clustersOf(things []string) (clusters [][]task) {
	for _, a := range o.agents {
		tasks := o.tasksOf(a, things)
		i := slices.IndexFunc(clusters, func(earlier []task) bool { return o.mayShare(earlier[0].agent, a) })
		if i >= 0 && slices.Equal(things, onLightCluster) {
			clusters[i] = append(clusters[i], tasks...)
		} else if len(tasks) > 0 {
			clusters = append(clusters, tasks)
		}
	}
	return clusters
}

// mayShare reports whether two agents differ only in their share of the CPUs or, with -swap, in their file.
func (o options) mayShare(a, b agent) bool {
	return a.Settings == b.Settings && a.Param == b.Param && (a.Path == b.Path || o.swap && a.ours() && b.ours())
}

func crashes(what string) bool { return what == whatKillPG || what == whatKillPGDirty }
