package switchover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
)

// Move is the plan for moving the primary role.
type Move struct {
	From   string   // the promoted node; empty unless there is exactly one
	Target string   // empty if no node qualifies
	Along  []string // the colocated resources that run now, and must move with the primary
}

// Diagnose diagnoses a survey for a switchover, and also finds what prevents it. An empty target selects the best
// standby.
func Diagnose(f survey.Survey, target string) (*diagnosis.Diagnosis, Move) {
	d, s := diagnosis.New(f), Move{Target: target}
	planMove(d, &s)
	d.Evaluate(s.Conditions())
	return d, s
}

// Conditions returns those that only a switchover has.
func (s *Move) Conditions() diagnosis.Own {
	return diagnosis.Own{
		"pacemaker-silent": s.endpointConditions(),
		"site-change-unfinished": {
			{Code: "switchover-at-standby-site", Check: "primary", Level: diagnosis.LevelError,
				Blocks: diagnosis.BlocksSwitchover,
				Find: diagnosis.OfStandbySite(func(_ *diagnosis.Diagnosis, address string) []diagnosis.Case {
					return diagnosis.Report("this cluster is the standby of the site at "+address+
						", and has no primary", "the active site",
						"run it at the other site; or make this one the active site: pgsqlms site promote")
				})},
		},
		"wrong-parameter": s.moveConditions(),
		"logical-slot-left-behind": {
			{Code: "logical-slot-will-be-lost", Check: diagnosis.LogicalCheck, Level: diagnosis.LevelWarning,
				Blocks: diagnosis.WarnsSwitchover,
				Find: s.ofMove(func(d *diagnosis.Diagnosis, s *Move) (found []diagnosis.Case) {
					for _, lost := range d.SlotsLostBy(s.From, s.Target) {
						found = append(found, diagnosis.Case{Finding: lost.Finding()})
					}
					return found
				})},
		},
		"sync-fixed": {
			{Code: "unlogged-will-be-emptied", Check: diagnosis.UnloggedCheck, Level: diagnosis.LevelWarning,
				Blocks: diagnosis.WarnsSwitchover,
				Find: s.ofMove(func(d *diagnosis.Diagnosis, _ *Move) (found []diagnosis.Case) {
					for _, f := range diagnosis.UnloggedOf(d.Unlogged).Findings("the switchover empties") {
						found = append(found, diagnosis.Case{Finding: f})
					}
					return found
				})},
		},
		"setting-refused": {
			{Code: "next-primary-differs", Check: diagnosis.ConfigCheck, Level: diagnosis.LevelWarning,
				Blocks: diagnosis.WarnsSwitchover,
				Find: s.ofMove(func(d *diagnosis.Diagnosis, s *Move) []diagnosis.Case {
					return d.WouldLack(s.From, s.Target)
				})},
		},
	}
}

// planMove fills in the rest of the plan from the survey.
func planMove(d *diagnosis.Diagnosis, s *Move) {
	if promoted := d.State.Promoted(d.Resource.Name); len(promoted) == 1 {
		s.From = promoted[0]
	}
	for _, name := range d.CIB.MandatoryFollowers(d.Resource) {
		// one that is stopped, on purpose or because it cannot start, is not waited for
		if i, found := d.State.On(name, s.From); found && i.Role != crm.RoleStopped {
			s.Along = append(s.Along, name)
		}
	}
	s.Target = cmp.Or(s.Target, bestStandby(d))
}

// bestStandby returns the streaming standby that may be promoted and has the least flaws, and then the highest priority
// and score. One that could not serve comes last. It returns "" if there is none.
func bestStandby(d *diagnosis.Diagnosis) string {
	blockers := map[string]int{}
	for _, one := range diagnosis.Of(d.Survey).ServiceBlockers() {
		blockers[one.About] = 1
	}
	best, priority := diagnosis.Node{}, d.Topology.Priorities()
	for _, n := range d.Nodes {
		if n.Role != diagnosis.RoleStandby || n.State != diagnosis.StateStreaming || n.ScoreOrNegative() <= 0 ||
			!n.Description.MayBePrimary {
			continue
		}
		if best.Name == "" || cmp.Or(blockers[best.Name]-blockers[n.Name],
			priority[n.Name]-priority[best.Name], n.ScoreOrNegative()-best.ScoreOrNegative()) > 0 {
			best = n
		}
	}
	return best.Name
}

// ofSwitchover wraps a check so that it runs only if Pacemaker answers, and this is the active site.
func (s *Move) ofSwitchover(
	look func(*diagnosis.Diagnosis, *Move) []diagnosis.Case,
) func(*diagnosis.Diagnosis) []diagnosis.Case {
	return func(d *diagnosis.Diagnosis) []diagnosis.Case {
		if !d.Live() || d.IsStandbySite() {
			return nil
		}
		return look(d, s)
	}
}

// endpointConditions concern the source and the target of a switchover.
func (s *Move) endpointConditions() []diagnosis.Condition {
	return []diagnosis.Condition{
		{Code: "not-one-primary", Check: "primary", Level: diagnosis.LevelError, Blocks: diagnosis.BlocksSwitchover,
			Find: s.ofSwitchover(func(d *diagnosis.Diagnosis, s *Move) []diagnosis.Case {
				found := "promoted: " + console.OrNone(d.State.Promoted(d.Resource.Name))
				if s.From != "" {
					return diagnosis.AsExpected(found)
				}
				return diagnosis.Report(found, "one node", "pgsqlms status")
			})},
		{Code: "no-target", Check: "target", Level: diagnosis.LevelError, Blocks: diagnosis.BlocksSwitchover,
			Find: s.ofSwitchover(func(d *diagnosis.Diagnosis, s *Move) []diagnosis.Case {
				if s.Target == "" && s.From != "" && len(d.NodeNames()) > 1 && len(d.Topology.Successors(s.From)) == 0 {
					return diagnosis.Report("no other node can be promoted: "+d.WhyNoSuccessor(s.From),
						"a standby that can be promoted", "pgsqlms status")
				}
				return diagnosis.ReportIf(s.Target == "", "no standby that streams and has a positive promotion score",
					"a standby that can be promoted", d.RemedyOnPrimary("pgsqlms status"))
			})},
		{Code: "unknown-target", Check: "target", Level: diagnosis.LevelError, Blocks: diagnosis.BlocksSwitchover,
			Find: s.ofSwitchover(func(d *diagnosis.Diagnosis, s *Move) []diagnosis.Case {
				return diagnosis.ReportIf(s.Target != "" && !slices.Contains(d.NodeNames(), s.Target),
					"the cluster has no node "+s.Target, "one of "+console.OrNone(d.NodeNames()), "pgsqlms status")
			})},
	}
}

// ofMove is like ofSwitchover, but skips the check if the target is already the primary.
func (s *Move) ofMove(
	look func(*diagnosis.Diagnosis, *Move) []diagnosis.Case,
) func(*diagnosis.Diagnosis) []diagnosis.Case {
	return s.ofSwitchover(func(d *diagnosis.Diagnosis, s *Move) []diagnosis.Case {
		if s.Target != "" && s.Target == s.From {
			return nil
		}
		return look(d, s)
	})
}

// moveConditions cover what keeps the old primary from coming back as a standby, and constraints that would leave a
// colocated resource behind or move the role back.
func (s *Move) moveConditions() []diagnosis.Condition {
	return []diagnosis.Condition{
		{Code: "shrinks", Check: "settings", Level: diagnosis.LevelError, Blocks: diagnosis.BlocksSwitchover,
			Find: s.ofMove(loweredSettings)},
		{Code: "stays-behind", Check: "constraints", Level: diagnosis.LevelError,
			Find: s.ofMove(func(d *diagnosis.Diagnosis, s *Move) (found []diagnosis.Case) {
				banned, stops := staysBehind(d, s)
				for _, l := range banned {
					found = append(found, constraintFinding(d, l, stops,
						"no such ban on the target: what goes with the primary would run nowhere"))
				}
				return found
			})},
		{Code: "takes-role-back", Check: "constraints", Level: diagnosis.LevelWarning,
			Find: s.ofMove(func(d *diagnosis.Diagnosis, s *Move) (found []diagnosis.Case) {
				for _, l := range outweighing(d, s) {
					found = append(found,
						constraintFinding(d, l, l.Score >= crm.Infinity,
							fmt.Sprintf(
								"no preference that outweighs the target's lead of %d: Pacemaker would switch back",
								lead)))
				}
				return found
			})},
	}
}

// loweredSettings checks the settings that must be at least as high on a standby as on any of its past primaries. It
// reports those that the old primary would restart with at a lower value than it has now, or than the target has, as
// after an interrupted restart of all nodes.
func loweredSettings(d *diagnosis.Diagnosis, s *Move) (found []diagnosis.Case) {
	is := d.ReportOf(s.From)
	if is == nil {
		return nil
	}
	next, untold := d.NextSizes(s.From)
	if len(untold) > 0 {
		found = diagnosis.Report(
			fmt.Sprintf("%s on %s changes with its next start, and the agent there has not reported the new value",
				strings.Join(untold, ", "), s.From),
			"the new value, within 15 s of the change: if it is smaller, PostgreSQL does not start there as a standby",
			"run the command again; if "+s.From+" runs PAF, install pgsqlms there")
	}
	smaller := query.SmallerSettings(next, is.Sizes)
	for _, name := range smaller {
		found = append(found, diagnosis.Report(fmt.Sprintf("%s on %s is %d, and %d after its next start", name, s.From,
			is.Sizes[name], next[name]),
			"no less than before: otherwise PostgreSQL does not start there as a standby",
			"pgsqlms restart --pending")...)
	}
	target := d.ReportOf(s.Target)
	if target == nil {
		return found
	}
	for _, name := range query.SmallerSettings(next, target.Sizes) {
		if !slices.Contains(smaller, name) && !slices.Contains(untold, name) {
			found = append(found, diagnosis.Report(fmt.Sprintf("%s on %s is %d, and %d on %s", name, s.From, next[name],
				target.Sizes[name], s.Target),
				"no less than on the target: otherwise "+s.From+" cannot follow it",
				"set "+name+" to the same on all nodes, then pgsqlms restart --pending")...)
		}
	}
	return found
}

// constraintFinding returns the finding for a constraint: an error if it stops the switchover, and a warning otherwise.
func constraintFinding(d *diagnosis.Diagnosis, l crm.Location, stops bool, expected string) diagnosis.Case {
	what, of := diagnosis.NameOf(&d.Survey, l)
	one := diagnosis.Report(what+" "+diagnosis.ConstraintText(l), expected, diagnosis.Removal(l, of))[0]
	one.Level, one.Blocks = diagnosis.LevelWarning, diagnosis.WarnsSwitchover
	if stops {
		one.Level, one.Blocks = diagnosis.LevelError, diagnosis.BlocksSwitchover
	}
	return one
}

// staysBehind returns the bans that keep colocated resources off the target. Pacemaker promotes there anyway, and those
// resources then run nowhere. stops is true if none of them moves along, and none that is banned on the old primary
// starts on the target, as the address of another site would.
func staysBehind(d *diagnosis.Diagnosis, s *Move) (found []crm.Location, stops bool) {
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

// preferences returns the constraints that count in a promotion besides the scores: those on the resource, for any
// role, and those on resources bound to its promoted instance (apply_coloc_to_primary in pcmk_sched_promotable.c; tried
// with crm_simulate 2.1.5).
func preferences(d *diagnosis.Diagnosis) (found []crm.Location) {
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

// outweighing returns the preferences that give another node more than the target's lead, so that Pacemaker would move
// the role there once the switchover's constraint is gone. It cannot see those from a rule that names no node.
func outweighing(d *diagnosis.Diagnosis, s *Move) (found []crm.Location) {
	all := preferences(d)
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
