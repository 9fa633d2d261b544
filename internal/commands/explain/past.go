package explain

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/election"
	"pgsqlms/internal/text/console"
)

// ViewOf makes the view. It does no I/O. asked is the node that was named; empty for all.
func ViewOf(f Facts, asked string, last int) View {
	v := View{
		Taken: f.Taken, AskedOn: f.Node, Resource: f.Resource.Name, Asked: asked,
		Because: []cli.Remark{}, Nodes: []nodeVerdict{}, Changes: []changeView{}, Notes: []string{},
	}
	history := HistoryOf(f)
	e := explainer{facts: f, Diagnosis: diagnosis.Of(f.Survey), past: history}
	v.Changes = e.changes()
	e.verdicts(&v)
	v.causes, v.risks = e.causesToShow(v), history.risks()
	v.Changes = v.Changes[:min(last, len(v.Changes))]
	v.Crashes = slices.Clone(history.Crashes[max(0, len(history.Crashes)-last):])
	slices.Reverse(v.Crashes)
	v.Log, v.Notes = history.Log, history.Notes
	return v
}

// explainer holds the survey, its diagnosis and its history.
type explainer struct {
	facts Facts
	*diagnosis.Diagnosis
	past HistoryView
}

// changes returns the role changes, the latest first. While there is no primary, the first entry is the time since the
// last one.
func (e *explainer) changes() []changeView {
	changes := []changeView{}
	from := e.facts.Sources()
	for _, c := range from.Changes(from.Promotions(), e.StateErr == nil && e.PromotedNode() == "") {
		changes = append(changes, e.change(c))
	}
	return changes
}

func (e *explainer) change(c rolechanges.Change) changeView {
	v := changeView{
		To: c.To, Begun: &c.From, Ended: cli.TimeOrNil(c.End), Spent: []spentView{}, Steps: []stepView{},
		Why: []string{}, Unknown: []cli.Remark{},
	}
	if p := c.Promotion; p != nil {
		one := promotionViewOf(*p)
		v.From, v.Timeline, v.LSN, v.Reason, v.reason = one.From, one.Timeline, one.LSN, one.Reason, one.reason
	}
	if c.ResultOnly {
		v.Ended = nil
		where := c.To
		if where == e.Node {
			where = "another node"
		}
		v.Unknown = append(v.Unknown, cli.Remark{
			Text: "what happened then: this node has only the promotion record of it",
			ToDo: "pgsqlms explain, on " + where,
		})
		return v
	}
	for _, spent := range c.Spent {
		v.Spent = append(v.Spent, spentView{spent.On, spent.Took.Seconds()})
	}
	v.beginUnknown = c.Steps[0].Open && c.Steps[0].StartUnknown
	v.byWatchdog = slices.ContainsFunc(c.Steps, func(s rolechanges.Step) bool { return s.Watchdog > 0 })
	v.Steps = e.stepViews(c.Steps)
	v.Scores, v.Why = c.Scores, reasonsForTarget(c)
	e.addUnknown(&v, c)
	return v
}

// reasonsForTarget returns why the role went to that node: a constraint, the votes, or the scores.
func reasonsForTarget(c rolechanges.Change) []string {
	why := []string{}
	if p := c.Promotion; p != nil {
		switch {
		case p.Forced: // the votes and the scores have not decided it
			return []string{diagnosis.ForceCommand +
				" forced it: a node that the election waited for may have more WAL"}
		case p.Command != "":
			why = append(why, "pgsqlms "+p.Command+" asked for it")
		case p.Cause == election.CauseMoved:
			why = append(why, "a constraint asked for it ("+p.Subject+"), as crm_resource --move and --ban make them")
		case p.From == p.To && p.To != "":
			why = append(why, "it was the primary, and Pacemaker restarts a primary in place unless it has failed "+
				"too often (migration-threshold)")
		}
	}
	for _, s := range c.Steps {
		if s.Entry != nil && s.Entry.Elected != nil && s.Entry.Elected.Winner != "" {
			why = append(why, "by the votes: "+s.Entry.Elected.Text)
		}
	}
	if len(c.Scores) > 1 && c.To != "" {
		why = append(why, "promotion scores before it: "+scoresText(c.Scores))
	}
	return slices.Compact(why)
}

// scoresText formats promotion scores, the highest first.
func scoresText(scores map[string]int) string {
	nodes := slices.SortedFunc(maps.Keys(scores), func(a, b string) int {
		return cmp.Or(cmp.Compare(scores[b], scores[a]), cmp.Compare(a, b))
	})
	texts := make([]string, 0, len(nodes))
	for _, node := range nodes {
		texts = append(texts, node+" "+diagnosis.ScoreText(scores[node]))
	}
	return strings.Join(texts, ", ")
}

// addUnknown lists what this node cannot know about a change, and where to find it.
func (e *explainer) addUnknown(v *changeView, c rolechanges.Change) {
	add := func(text, todo string) { v.Unknown = append(v.Unknown, cli.Remark{Text: text, ToDo: todo}) }
	has := func(is func(rolechanges.Step) bool) bool { return slices.ContainsFunc(c.Steps, is) }
	if has(func(s rolechanges.Step) bool { return s.Kind == rolechanges.KindFencing }) {
		add("when the node was lost: Corosync notices it after its token timeout, which is not in the times above",
			"corosync-cmapctl runtime.config.totem.token")
	} else if has(func(s rolechanges.Step) bool { return s.Kind == rolechanges.KindFailed }) {
		add("when PostgreSQL went down: the next monitor notices it; PostgreSQL's log on "+
			console.OrUnknown(v.From, false)+" has the time", "")
	}
	if has(func(s rolechanges.Step) bool { return s.Kind == rolechanges.KindFencing && s.StartUnknown && !s.Open }) {
		v.AtLeast = true
		add("when the fencing was requested: the agent did not run on this node then",
			"pgsqlms explain, on "+e.otherNode(v.From))
		if wait, _ := e.CIB.WatchdogWaitFor(v.From); wait > 0 {
			when := "if the fence devices fail"
			if e.CIB.TriesLeaseFirst(v.From) {
				when = "unless the end of the primary's lease is confirmed"
			}
			add("whether Pacemaker has also waited "+console.Duration(wait)+" for the watchdog, as it does "+when, "")
		}
	}
	voted := has(func(s rolechanges.Step) bool { return s.Entry != nil && s.Entry.Kind != "" })
	if c.To != "" && c.To != e.Node && !voted {
		add("what the votes were: the agent's journal on "+c.To+" has it", "pgsqlms explain, on "+c.To)
	}
}

// otherNode returns a node other than this one and but, which may have seen what happened to but.
func (e *explainer) otherNode(but string) string {
	for _, name := range e.NodeNames() {
		if name != but && name != e.Node {
			return name
		}
	}
	return "another node"
}

// lost reports whether a node that is demoted was lost, rather than told to give up the role.
func (e *explainer) lost(node string, steps []rolechanges.Step) bool {
	member, _ := e.State.Node(node)
	fenced := slices.ContainsFunc(steps, func(s rolechanges.Step) bool {
		return s.Kind == rolechanges.KindFencing && s.Node == node
	})
	return fenced || member.Unclean
}

// stepText describes a step.
func (e *explainer) stepText(s rolechanges.Step, steps []rolechanges.Step) string {
	switch s.Kind {
	case rolechanges.KindPreDemote:
		node := strings.Join(s.Entry.Demotes, ", ")
		if e.lost(node, steps) {
			return node + " is lost: Pacemaker begins to act"
		}
		return node + " is to be demoted"
	case rolechanges.KindVoted:
		if s.Entry.EndOfWAL == nil {
			return "cannot vote: " + s.Text
		}
		return "votes: holds WAL up to " + s.Entry.EndOfWAL.LSN.String() + " on timeline " +
			s.Entry.EndOfWAL.Timeline.String()
	case rolechanges.KindNominated:
		return "no node has a promotion score: " + s.Entry.Nominated + " is to be promoted"
	case rolechanges.KindFailed:
		return strings.TrimSuffix("monitor of "+s.Node+" failed: "+s.Text, ": ")
	case rolechanges.KindFencing:
		return fencingText(s)
	}
	return e.operationText(s)
}

func fencingText(s rolechanges.Step) string {
	how := ""
	if s.Watchdog > 0 {
		how = ": Pacemaker waits " + console.Duration(s.Watchdog) + " for its watchdog"
	}
	switch {
	case s.Open:
		return "fencing of " + s.Node + " is under way" + how
	case s.Code != 0:
		return strings.TrimSuffix("fencing of "+s.Node+" failed: "+s.Text, ": ")
	}
	return s.Node + " is fenced" + how
}
