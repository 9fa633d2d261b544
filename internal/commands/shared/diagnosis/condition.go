package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/topology"
)

// Code identifies a condition. Programs look for the code, never for the text.
type Code string

// Condition is something that can be wrong, or is worth knowing. All commands show findings from the same list of
// conditions, so that they cannot contradict each other.
type Condition struct {
	Code   Code
	Check  string // the name under which check, switchover and rejoin list it
	Level  Level  // the severity, unless the finding sets its own
	Shown  Shown  // the commands that list it, whatever it blocks
	Blocks Blocks // what is refused while it holds

	// What the reference says of a code that status or explain prints, as Markdown. A finding has its own, more
	// precise remedy.
	Meaning, Remedy string

	Also []Condition // other codes that its findings can have, with their Meaning and Remedy

	Find   func(*Diagnosis) []Case        // checks the cluster
	OfNode func(*Diagnosis, *Node) []Case // checks each node in turn
}

// Parts of several remedies.
const (
	askAgain  = "Run the command again; if this persists, read Pacemaker's log for pacemaker-attrd"
	thenClear = "; then [clear the failures](recovery.md#clear-failures)"
)

// explained returns a condition with its Meaning and Remedy.
func (c Condition) explained(meaning, remedy string) Condition {
	c.Meaning, c.Remedy = meaning, remedy
	return c
}

// Explained returns the conditions that have a Meaning, in the order of their codes.
func Explained() (all []Condition) {
	for _, c := range slices.Concat(groups()...) {
		if c.Meaning != "" {
			all = append(append(all, c), c.Also...)
		}
	}
	slices.SortFunc(all, func(a, b Condition) int { return cmp.Compare(a.Code, b.Code) })
	return all
}

// groups returns the conditions that the commands share, in the order in which status shows them.
func groups() [][]Condition {
	return [][]Condition{
		clusterConditions, siteConditions, primaryConditions, renamedConditions, nodeConditions, spaceConditions,
		readinessConditions, topologyConditions, followerConditions, pastConditions, constraintConditions,
		parameterConditions, slotConditions, logicalConditions, listConditions, syncOutsiderConditions,
		conninfoConditions, settingConditions, unansweredConditions, voterConditions,
	}
}

// Own are the conditions that only one command has, by the code of the shared condition before which they are listed.
type Own map[Code][]Condition

// WithShared returns the groups of shared conditions, with the command's own in their places.
func (own Own) WithShared() [][]Condition {
	all, placed := groups(), 0
	for n, group := range all {
		all[n] = nil
		for _, c := range group {
			if before, found := own[c.Code]; found {
				all[n] = append(all[n], before...)
				placed++
			}
			all[n] = append(all[n], c)
		}
	}
	if placed != len(own) { // a check that is left out would read as "all is well"
		panic(fmt.Sprintf("one of %v is no shared condition", slices.Sorted(maps.Keys(own))))
	}
	return all
}

// Shown is the set of commands that list a condition, whatever it blocks.
type Shown uint8

// The commands that can list a condition.
const (
	InStatus Shown = 1 << iota
	InCheck
	InAlerts // with InStatus: even as a notice it is a warning for Nagios
	InTitle  // with InStatus: until this notice has passed, the title says "not ready yet"
)

// Blocks is the set of operations that a condition prevents.
type Blocks uint16

// The operations that a condition can prevent.
const (
	BlocksSwitchover Blocks = 1 << iota // any switchover, wherever it is found
	BlocksMoveFrom                      // a switchover, if it is found on the primary's node
	BlocksMoveTo                        // a switchover, if it is found on the target
	BlocksPromotion                     // the promotion of the node, by a switchover or after a failure
	BlocksFailover                      // the promotion of any node
	// a switchover to the node: Pacemaker would promote it, but clients could not work there
	BlocksService
	BlocksClients     // clients would not reach the node, or not get in; it does not stop a switchover
	BlocksReplay      // the standby could log in at a new primary, but would not move on to its timeline
	BlocksRejoin      // a rejoin of the node, or of any node if it concerns the cluster
	WarnsSwitchover   // nothing, but it is shown as a warning before a switchover
	ShownBeforeRejoin // nothing, but it is shown before a rejoin
)

// blocksUse are the operations refused for an instance on which Pacemaker does not act.
const blocksUse = BlocksMoveFrom | BlocksMoveTo | BlocksRejoin

// Case is one finding of a condition. At LevelOK it means that the condition was checked, and all is well.
type Case struct {
	Finding
	Code   Code
	About  string // the node that it is about; empty for the cluster
	Shown  Shown
	Blocks Blocks

	NotAsked bool // with LevelUnknown: no probe failed, but it cannot be queried from here

	cuts []stream // the replication connections that could not be made anew

	virtualIP string // the resource that it is about, if that is a virtual IP

	brief  string   // replaces Found below a cause
	awaits []string // the nodes that an election waits for
	place  int      // the condition's index in the list
}

// stream is the replication connection of a standby to a primary. An empty primary stands for any.
type stream struct{ standby, primary string }

// StopsStreaming reports whether the finding would keep a standby from following a new primary.
func (c Case) StopsStreaming(standby, primary string) bool {
	return c.StopsReplay(standby) ||
		slices.Contains(c.cuts, stream{standby, primary}) || slices.Contains(c.cuts, stream{standby, ""})
}

// StopsReplay reports whether the finding keeps a standby from replaying WAL.
func (c Case) StopsReplay(standby string) bool {
	return c.Blocks&BlocksReplay != 0 && c.isAbout(standby)
}

// StopsClients reports whether the finding would keep clients from working on a primary, whatever its standbys do.
func (c Case) StopsClients(primary string) bool {
	return c.Blocks&(BlocksService|BlocksClients) != 0 && len(c.cuts) == 0 && (c.About == "" || c.isAbout(primary))
}

// StopsSwitchover reports whether the finding prevents a switchover from one node to another.
func (c Case) StopsSwitchover(from, to string) bool {
	return c.Blocks&BlocksSwitchover != 0 ||
		c.Blocks&BlocksMoveFrom != 0 && c.isAbout(from) ||
		c.Blocks&(BlocksMoveTo|BlocksPromotion|BlocksService) != 0 && c.isAbout(to)
}

// WarnsOfSwitchover reports whether the finding is shown as a warning before a switchover from one node to another.
func (c Case) WarnsOfSwitchover(from, to string) bool {
	return c.Blocks&WarnsSwitchover != 0 && (c.About == "" || c.isAbout(from) || c.isAbout(to))
}

// StopsRejoin reports whether the finding prevents a rejoin of node.
func (c Case) StopsRejoin(node string) bool {
	return c.Blocks&BlocksRejoin != 0 && (c.About == "" || c.isAbout(node))
}

// ShownBeforeRejoin reports whether a rejoin shows the finding even if it does not prevent the rejoin.
func (c Case) ShownBeforeRejoin() bool { return c.Blocks&ShownBeforeRejoin != 0 }

func (c Case) isAbout(node string) bool { return node != "" && c.About == node }

// Diagnosis is the result of checking all conditions against a survey.
type Diagnosis struct {
	survey.Survey
	Details Details

	Primary   string        // the primary's node, according to PostgreSQL or Pacemaker; empty if none
	upstream  *query.Report // the primary's own report; nil if none
	primaries []string      // the nodes whose instance says that it is a primary

	Topology topology.Topology // what each node is for

	Record    election.Record // the promotion record in the CIB; zero if RecordErr is set
	RecordErr error           // the record is missing, or cannot be parsed

	Nodes []Node
	Found []Case
}

// Details are the answers that only pgsqlms check has, and that make some shared conditions more precise.
type Details struct {
	Asked       bool
	Checkups    map[string]survey.Checkup
	Replication map[string]survey.ReplicationTest
	ConninfoErr error
}

// Of checks the shared conditions against a survey.
func Of(f survey.Survey) *Diagnosis {
	d := New(f)
	d.Evaluate(nil)
	return d
}

// New determines the primary and the state of each node. There are no findings until Evaluate is called.
func New(f survey.Survey) *Diagnosis {
	d := &Diagnosis{Survey: f}
	d.Record, d.RecordErr = rolechanges.Sources{CIB: f.CIB, Resource: f.Resource}.Record()
	d.findPrimary()
	d.lookAtNodes()
	return d
}

// Evaluate checks the shared conditions and a command's own.
func (d *Diagnosis) Evaluate(own Own) {
	place := 0
	for _, group := range own.WithShared() {
		d.lookFor(group, place, nil)
		for n := range d.Nodes {
			d.lookFor(group, place, &d.Nodes[n])
		}
		place += len(group)
	}
}

// lookFor checks a group's conditions for node v, or for the cluster if v is nil. place is the index of the group's
// first condition.
func (d *Diagnosis) lookFor(group []Condition, place int, v *Node) {
	for n, c := range group {
		switch {
		case v == nil && c.Find != nil:
			d.add(place+n, c, "", c.Find(d))
		case v != nil && c.OfNode != nil:
			d.add(place+n, c, v.Name, c.OfNode(d, v))
		}
	}
}

// add appends findings, and fills in their unset fields from the condition.
func (d *Diagnosis) add(place int, c Condition, about string, found []Case) {
	for _, one := range found {
		one.Code, one.Shown, one.place = cmp.Or(one.Code, c.Code), c.Shown, place
		one.Blocks |= c.Blocks
		one.Check, one.Level, one.About = cmp.Or(one.Check, c.Check), cmp.Or(one.Level, c.Level),
			cmp.Or(one.About, about)
		if one.Level != LevelOK {
			one.Node = cmp.Or(one.Node, one.About)
		}
		if one.ToDo != "" && slices.Contains(ofRestore, one.Code) && findRestore(d).isOn(one.About) {
			one.ToDo = findRestore(d).toDo()
		}
		d.Found = append(d.Found, one)
	}
}

// Select returns the findings that match is, in the order of the conditions. It leaves out those at LevelOK.
func (d *Diagnosis) Select(is func(Case) bool) (found []Case) {
	for _, one := range d.Found {
		if one.Level != LevelOK && is(one) {
			found = append(found, one)
		}
	}
	slices.SortStableFunc(found, func(a, b Case) int { return a.place - b.place })
	return found
}

// PromotionBlockers returns the findings that keep a node from being promoted.
func (d *Diagnosis) PromotionBlockers(node string) []Case {
	return d.Select(func(one Case) bool { return one.Blocks&BlocksPromotion != 0 && one.About == node })
}

// FailoverBlockers returns the findings that keep all nodes from being promoted.
func (d *Diagnosis) FailoverBlockers() []Case {
	return d.Select(func(one Case) bool { return one.Blocks&BlocksFailover != 0 })
}

// ServiceBlockers returns the findings because of which clients may be unable to work after a failover. The votes
// choose the standby, so each one counts that can be promoted.
func (d *Diagnosis) ServiceBlockers() []Case {
	return d.Select(func(one Case) bool {
		return one.Blocks&BlocksService != 0 &&
			(one.About == "" || one.About != d.Primary && len(d.PromotionBlockers(one.About)) == 0)
	})
}

// Has reports whether a condition was found.
func (d *Diagnosis) Has(code Code) bool {
	return slices.ContainsFunc(d.Found, func(one Case) bool { return one.Code == code && one.Level != LevelOK })
}

// Report returns one finding: what was found, what was expected, and the remedy.
func Report(found, expected, todo string) []Case {
	return []Case{{Found: found, Expected: expected, ToDo: todo}}
}

// ReportIf returns a finding if the condition holds, and nil otherwise.
func ReportIf(is bool, found, expected, todo string) []Case {
	if !is {
		return nil
	}
	return Report(found, expected, todo)
}

// AsExpected returns a finding at LevelOK.
func AsExpected(found string) []Case {
	return []Case{{Level: LevelOK, Found: found}}
}

// ReportOn marks findings as being about node, and returns them.
func ReportOn(node string, found []Case) []Case {
	for n := range found {
		found[n].About = node
	}
	return found
}
