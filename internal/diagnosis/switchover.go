package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/survey"
)

// Switchover is the plan for moving the primary role.
type Switchover struct {
	From   string   // the promoted node; empty unless there is exactly one
	Target string   // empty if no node qualifies
	Along  []string // the colocated resources that run now, and must move with the primary
}

// OfSwitchover diagnoses a survey for a switchover, and also finds what prevents it. An empty target selects the best
// standby.
func OfSwitchover(f survey.Survey, target string) (*Diagnosis, Switchover) {
	d, s := New(f), Switchover{Target: target}
	d.planMove(&s)
	d.Evaluate(s.Conditions())
	return d, s
}

// Conditions returns those that only a switchover has.
func (s *Switchover) Conditions() Own {
	return Own{
		"pacemaker-silent": s.endpointConditions(),
		"site-change-unfinished": {
			{Code: "switchover-at-standby-site", Check: "primary", Level: LevelError, Blocks: BlocksSwitchover,
				Find: ofStandbySite(func(_ *Diagnosis, address string) []Case {
					return report("this cluster is the standby of the site at "+address+", and has no primary", "the active site",
						"run it at the other site; or make this one the active site: pgsqlms site promote")
				})},
		},
		"wrong-parameter": s.moveConditions(),
		"logical-slot-left-behind": {
			{Code: "logical-slot-will-be-lost", Check: logicalCheck, Level: LevelWarning, Blocks: warnsSwitchover,
				Find: s.ofMove(func(d *Diagnosis, s *Switchover) (found []Case) {
					for _, lost := range d.SlotsLostBy(s.From, s.Target) {
						found = append(found, Case{Finding: lost.Finding()})
					}
					return found
				})},
		},
		"sync-fixed": {
			{Code: "unlogged-will-be-emptied", Check: unloggedCheck, Level: LevelWarning, Blocks: warnsSwitchover,
				Find: s.ofMove(func(d *Diagnosis, _ *Switchover) (found []Case) {
					for _, f := range UnloggedOf(d.Unlogged).Findings("the switchover empties") {
						found = append(found, Case{Finding: f})
					}
					return found
				})},
		},
		"setting-refused": {
			{Code: "next-primary-differs", Check: configCheck, Level: LevelWarning, Blocks: warnsSwitchover,
				Find: s.ofMove(func(d *Diagnosis, s *Switchover) []Case { return d.WouldLack(s.From, s.Target) })},
		},
	}
}

// planMove fills in the rest of the plan from the survey.
func (d *Diagnosis) planMove(s *Switchover) {
	if promoted := d.State.Promoted(d.Resource.Name); len(promoted) == 1 {
		s.From = promoted[0]
	}
	for _, name := range d.CIB.MandatoryFollowers(d.Resource) { // one that is stopped, on purpose or because it cannot start, is not waited for
		if i, found := d.State.On(name, s.From); found && i.Role != crm.RoleStopped {
			s.Along = append(s.Along, name)
		}
	}
	s.Target = cmp.Or(s.Target, d.bestStandby())
}

// bestStandby returns the streaming standby that may be promoted and has the highest priority, and then score. One that could not serve
// comes last. It returns "" if there is none.
func (d *Diagnosis) bestStandby() string {
	blockers := map[string]int{}
	for _, one := range Of(d.Survey).ServiceBlockers() {
		blockers[one.About] = 1
	}
	best := Node{}
	for _, n := range d.Nodes {
		if n.Role != RoleStandby || n.State != StateStreaming || n.score() <= 0 || !n.Description.MayBePrimary {
			continue
		}
		if best.Name == "" || cmp.Or(blockers[best.Name]-blockers[n.Name], n.Description.Priority-best.Description.Priority, n.score()-best.score()) > 0 {
			best = n
		}
	}
	return best.Name
}

// ofSwitchover wraps a check so that it runs only if Pacemaker answers, and this is the active site.
func (s *Switchover) ofSwitchover(look func(*Diagnosis, *Switchover) []Case) func(*Diagnosis) []Case {
	return func(d *Diagnosis) []Case {
		if !d.Live() || d.IsStandbySite() {
			return nil
		}
		return look(d, s)
	}
}

// endpointConditions concern the source and the target of a switchover.
func (s *Switchover) endpointConditions() []Condition {
	return []Condition{
		{Code: "not-one-primary", Check: "primary", Level: LevelError, Blocks: BlocksSwitchover,
			Find: s.ofSwitchover(func(d *Diagnosis, s *Switchover) []Case {
				found := "promoted: " + console.OrNone(d.State.Promoted(d.Resource.Name))
				if s.From != "" {
					return asExpected(found)
				}
				return report(found, "one node", "pgsqlms status")
			})},
		{Code: "no-target", Check: "target", Level: LevelError, Blocks: BlocksSwitchover,
			Find: s.ofSwitchover(func(d *Diagnosis, s *Switchover) []Case {
				if s.Target == "" && s.From != "" && len(d.NodeNames()) > 1 && len(d.Topology.Successors(s.From)) == 0 {
					return report("no other node may be the primary: "+d.whyNoSuccessor(s.From), "a standby that can be promoted", "pgsqlms status")
				}
				return reportIf(s.Target == "", "no standby that streams and has a positive promotion score", "a standby that can be promoted", d.RemedyOnPrimary("pgsqlms status"))
			})},
		{Code: "unknown-target", Check: "target", Level: LevelError, Blocks: BlocksSwitchover,
			Find: s.ofSwitchover(func(d *Diagnosis, s *Switchover) []Case {
				return reportIf(s.Target != "" && !slices.Contains(d.NodeNames(), s.Target), "the cluster has no node "+s.Target, "one of "+console.OrNone(d.NodeNames()), "pgsqlms status")
			})},
	}
}

// ofMove is like ofSwitchover, but skips the check if the target is already the primary.
func (s *Switchover) ofMove(look func(*Diagnosis, *Switchover) []Case) func(*Diagnosis) []Case {
	return s.ofSwitchover(func(d *Diagnosis, s *Switchover) []Case {
		if s.Target != "" && s.Target == s.From {
			return nil
		}
		return look(d, s)
	})
}

// moveConditions cover what keeps the old primary from coming back as a standby, and constraints that would leave a
// colocated resource behind or move the role back.
func (s *Switchover) moveConditions() []Condition {
	return []Condition{
		{Code: "shrinks", Check: "settings", Level: LevelError, Blocks: BlocksSwitchover, Find: s.ofMove((*Diagnosis).loweredSettings)},
		{Code: "stays-behind", Check: "constraints", Level: LevelError,
			Find: s.ofMove(func(d *Diagnosis, s *Switchover) (found []Case) {
				banned, stops := d.staysBehind(s)
				for _, l := range banned {
					found = append(found, d.constraintFinding(l, stops, "no such ban on the target: what goes with the primary would run nowhere"))
				}
				return found
			})},
		{Code: "takes-role-back", Check: "constraints", Level: LevelWarning,
			Find: s.ofMove(func(d *Diagnosis, s *Switchover) (found []Case) {
				for _, l := range d.outweighing(s) {
					found = append(found, d.constraintFinding(l, l.Score >= crm.Infinity, fmt.Sprintf("no preference that outweighs the target's lead of %d: Pacemaker would switch back", lead)))
				}
				return found
			})},
	}
}

// loweredSettings checks the settings that must be at least as high on a standby as on any of its past primaries. It reports those
// that the old primary would restart with at a lower value than it has now, or than the target has, as after an
// interrupted restart of all nodes.
func (d *Diagnosis) loweredSettings(s *Switchover) (found []Case) {
	is := d.ReportOf(s.From)
	if is == nil {
		return nil
	}
	next, untold := d.NextSizes(s.From)
	if len(untold) > 0 {
		found = report(fmt.Sprintf("%s on %s changes with its next start, and the agent there has not reported the new value", strings.Join(untold, ", "), s.From),
			"the new value, within 15 s of the change: if it is smaller, PostgreSQL does not start there as a standby", "run the command again; if that does not help, upgrade the agent on "+s.From)
	}
	smaller := pg.SmallerSettings(next, is.Sizes)
	for _, name := range smaller {
		found = append(found, report(fmt.Sprintf("%s on %s is %d, and %d after its next start", name, s.From, is.Sizes[name], next[name]),
			"no less than before: otherwise PostgreSQL does not start there as a standby", "pgsqlms restart --pending")...)
	}
	target := d.ReportOf(s.Target)
	if target == nil {
		return found
	}
	for _, name := range pg.SmallerSettings(next, target.Sizes) {
		if !slices.Contains(smaller, name) && !slices.Contains(untold, name) {
			found = append(found, report(fmt.Sprintf("%s on %s is %d, and %d on %s", name, s.From, next[name], target.Sizes[name], s.Target),
				"no less than on the target: otherwise "+s.From+" cannot follow it", "set "+name+" to the same on all nodes, then pgsqlms restart --pending")...)
		}
	}
	return found
}

// constraintFinding returns the finding for a constraint: an error if it stops the switchover, and a warning otherwise.
func (d *Diagnosis) constraintFinding(l crm.Location, stops bool, expected string) Case {
	what, of := NameOf(&d.Survey, l)
	one := report(what+" "+ConstraintText(l), expected, Removal(l, of))[0]
	one.Level, one.Blocks = LevelWarning, warnsSwitchover
	if stops {
		one.Level, one.Blocks = LevelError, BlocksSwitchover
	}
	return one
}

// staysBehind returns the bans that keep colocated resources off the target. Pacemaker promotes there anyway, and those
// resources then run nowhere. stops is true if none of them moves along, and none that is banned on the old primary starts
// on the target, as the address of another site would.
func (d *Diagnosis) staysBehind(s *Switchover) (found []crm.Location, stops bool) {
	from := func(node string) (bans []crm.Location) {
		for _, l := range d.FollowerConstraints() {
			if l.Score <= -crm.Infinity && l.Node == node {
				bans = append(bans, l)
			}
		}
		return bans
	}
	found, stops = from(s.Target), len(s.Along) > 0
	for _, name := range d.CIB.MandatoryFollowers(d.Resource) {
		its := func(l crm.Location) bool { return l.Resource == name || l.Resource == d.CIB.GroupOf(name) }
		leads := slices.Contains(s.Along, name) || slices.ContainsFunc(from(s.From), its)
		if leads && !slices.ContainsFunc(found, its) {
			stops = false
		}
	}
	return found, stops
}

// lead is how far a primary's promotion score exceeds that of the best standby. At equal sums Pacemaker leaves the role
// where it is.
const lead = election.ScorePrimary - election.ScoreBest

// preferences returns the constraints that count in a promotion besides the scores: those on the resource, for any role,
// and those on resources bound to its promoted instance (apply_coloc_to_primary in pcmk_sched_promotable.c; tried with
// crm_simulate 2.1.5).
func (d *Diagnosis) preferences() (found []crm.Location) {
	for _, l := range d.Constraints() {
		if !crm.IsMove(l.ID) && l.Score > -crm.Infinity {
			found = append(found, l)
		}
	}
	for _, l := range d.FollowerConstraints() {
		if l.Score > 0 {
			found = append(found, l)
		}
	}
	return found
}

// outweighing returns the preferences that give another node more than the target's lead, so that Pacemaker would move the
// role there once the switchover's constraint is gone. It cannot see those from a rule that names no node.
func (d *Diagnosis) outweighing(s *Switchover) (found []crm.Location) {
	all := d.preferences()
	sums := map[string]int{}
	for _, l := range all {
		sums[l.Node] += l.Score
	}
	ahead := func(node string) bool { return node != s.Target && sums[node]-sums[s.Target] > lead }
	for _, l := range all {
		own := l.Node == s.Target && l.Score < 0 && slices.ContainsFunc(d.NodeNames(), ahead)
		if own || l.Score > 0 && l.Node != "" && ahead(l.Node) {
			found = append(found, l)
		}
	}
	return found
}
