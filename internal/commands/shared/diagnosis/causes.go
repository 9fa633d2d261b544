package diagnosis

import (
	"cmp"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/nodereport"
)

// Cause is a finding that status and explain show at the top level, with the findings that end when it is repaired.
type Cause struct {
	Case
	Below   []Finding // in brief, those that add something; with a remedy only if that is still needed
	Covered []Case    // all of them
}

// Covers reports whether the cause, or a finding that it explains, has the code.
func (c Cause) Covers(code Code) bool {
	return c.Code == code || slices.ContainsFunc(c.Covered, func(one Case) bool { return one.Code == code })
}

// HasRemedy reports whether the cause is shown with something to do.
func (c Cause) HasRemedy() bool {
	return c.ToDo != "" || slices.ContainsFunc(c.Below, func(f Finding) bool { return f.ToDo != "" })
}

// detail is how much of a finding is shown below its cause.
type detail int

const (
	hidden detail = iota
	brief
	withRemedy
)

// link says that findings of some conditions follow from another finding.
type link struct {
	results []Code
	causes  []Code                                      // nil for any
	holds   func(d *Diagnosis, result, cause Case) bool // nil if it always does
	shown   detail
}

// The codes that the commands look for among the causes.
const (
	NoPrimary     Code = "no-primary"
	FailedActions Code = "failed-actions"
)

var (
	nodeAway     = []Code{NodeLost, "node-offline", "node-joining", "node-in-standby"}
	instanceDown = []Code{
		Diverged, UnderRepair, StorageHangs, AgentStatus, standbyCrashed, "stopped", "crashed", "silent",
		"not-streaming", "receiver-hangs",
	}
	lowScore = []Code{
		"no-score", "score-banned", "score-held", "score-not-ready", "score-of-not-streaming", scoreOutdated,
	}
)

// links are tried in this order, and form no cycle.
var links = []link{
	{[]Code{NoPrimary, ElectionWaits}, []Code{"fencing-trouble"}, holdsUpPacemaker, brief},
	{[]Code{"stopped", NoFenceDevice, "fence-device-down"}, []Code{"fencing-trouble"}, holdsUpPacemaker, hidden},
	{ofRestore, []Code{"target-role"}, isBeingRestored, hidden},
	{[]Code{NoPrimary}, nil, blocksFailover, brief},
	{[]Code{NoPrimary}, slices.Concat(nodeAway, instanceDown), noInstanceRuns, brief},
	{append([]Code{"nobody-to-stream-from", "primary-alone", "promotion-unfinished"}, lowScore...),
		[]Code{ElectionWaits, NoneWithinLimit}, nil, hidden},
	{[]Code{"nobody-to-stream-from", "under-way"}, []Code{NodeLost}, nil, hidden},
	{[]Code{"nobody-to-stream-from"}, []Code{NoPrimary}, nil, hidden},
	{[]Code{"not-joined"}, []Code{"node-offline"}, isBeingReplaced, hidden},
	{[]Code{"fencing-trouble"}, []Code{NodeLost}, sameNode, brief},
	{[]Code{NodeLost, "node-offline"}, []Code{"no-quorum"}, nil, brief},
	{[]Code{NoFenceDevice, "fence-device-down"}, []Code{"no-quorum"}, hasFenceDevices, hidden},
	{[]Code{"stopped"}, []Code{"no-quorum", "pacemaker-silent"}, withoutFailure, brief},
	{[]Code{ElectionWaits}, []Code{RecordOfOtherNodes}, nil, hidden},
	{[]Code{ElectionWaits}, []Code{ElectionWaits}, saidByEarlierNode, hidden},
	{[]Code{NoneWithinLimit}, []Code{NoneWithinLimit}, saidByEarlierNode, hidden},
	{[]Code{"node-offline", "node-joining", "node-in-standby"}, []Code{ElectionWaits}, isAwaited, brief},
	{[]Code{CommitsHang}, []Code{NodeLost}, ofAnotherNode, brief},
	{[]Code{CommitsHang}, slices.Concat(nodeAway, instanceDown), ofAnotherNode, withRemedy},
	{[]Code{standbyCrashed, "stopped", "crashed"}, []Code{diskSpace, inodes}, isFull, withRemedy},
	{[]Code{"not-streaming", AgentStatus, "silent", "silent-here"}, []Code{diskSpace, inodes}, isFull, brief},
	{[]Code{"not-asked"}, []Code{diskSpace, inodes}, isFull, hidden},
	{[]Code{"stopped", "crashed", "silent", "silent-here", "not-streaming", "not-asked"}, []Code{standbyCrashed},
		sameNode, hidden},
	{[]Code{"silent-here"}, []Code{"crashed", StorageHangs, UnderRepair}, sameNode, hidden},
	{[]Code{followerAway}, []Code{"constraint"}, bansVirtualIP, brief},
	{[]Code{Diverged}, []Code{CommitsAtRisk}, sameNode, brief},
	{[]Code{"rejoin-unfinished"}, []Code{UnderRepair}, sameNode, hidden},
	{[]Code{"primary-by-hand"}, []Code{TwoPrimaries}, nil, brief},
	{[]Code{AgentStatus, "not-streaming"}, []Code{loginRefused}, mayLackLogin, brief},
	{lowScore, instanceDown, sameNode, hidden},
	{[]Code{"no-score", "score-of-not-streaming"}, []Code{loginRefused}, standbyMayLackLogin, hidden},
	{[]Code{"not-asked"}, []Code{loginRefused}, refusesThisNode, hidden},
	{[]Code{FailedActions}, failureCauses, explainsAllFailures, hidden},
	{[]Code{FailedActions}, []Code{diskSpace, inodes}, onlyFullNodeFailed, withRemedy},
}

// failureCauses are the conditions whose findings say why a node's actions have failed.
var failureCauses = []Code{
	Diverged, UnderRepair, ElectionWaits, NoneWithinLimit, StorageHangs, standbyCrashed, "stopped", "crashed",
}

func sameNode(_ *Diagnosis, result, cause Case) bool      { return result.About == cause.About }
func ofAnotherNode(_ *Diagnosis, result, cause Case) bool { return result.About != cause.About }
func isAwaited(_ *Diagnosis, result, cause Case) bool {
	return slices.Contains(cause.awaits, result.About)
}
func isBeingRestored(d *Diagnosis, result, _ Case) bool { return findRestore(d).isOn(result.About) }

func isBeingReplaced(d *Diagnosis, result, cause Case) bool {
	return sameNode(d, result, cause) && slices.Contains(d.BeingReplaced, cause.About)
}

func bansVirtualIP(_ *Diagnosis, result, cause Case) bool {
	return result.virtualIP != "" && result.virtualIP == cause.virtualIP && result.About == cause.About
}

func blocksFailover(_ *Diagnosis, _, cause Case) bool  { return cause.Blocks&BlocksFailover != 0 }
func withoutFailure(d *Diagnosis, result, _ Case) bool { return len(d.failuresOf(result.About)) == 0 }
func hasFenceDevices(d *Diagnosis, _, _ Case) bool     { return len(d.CIB.FenceDevices) > 0 }
func refusesThisNode(d *Diagnosis, result, _ Case) bool {
	return query.IsAuth(d.Others[result.About].Err)
}

func isFull(d *Diagnosis, result, cause Case) bool {
	return result.About == cause.About && d.HasFullVolume(cause.About)
}

func onlyFullNodeFailed(d *Diagnosis, _, cause Case) bool {
	return d.HasFullVolume(cause.About) && len(d.failuresOf(cause.About)) == len(d.State.Failures)
}

func mayLackLogin(d *Diagnosis, result, cause Case) bool {
	return cause.About == "" && (result.Code != AgentStatus || d.StatusOf(result.About).Code == nodereport.LoginRefused)
}

func standbyMayLackLogin(d *Diagnosis, result, cause Case) bool {
	return result.About != d.Primary && mayLackLogin(d, result, cause)
}

// holdsUpPacemaker reports whether a fencing is pending although its node is back: the node that carried it out has not
// answered.
func holdsUpPacemaker(d *Diagnosis, result, cause Case) bool {
	node, _ := d.State.Node(cause.About)
	return node.Online && !node.Unclean && withoutFailure(d, result, cause) && hasFenceDevices(d, result, cause)
}

func saidByEarlierNode(_ *Diagnosis, result, cause Case) bool {
	return cause.About < result.About && cause.ToDo == result.ToDo
}

func noInstanceRuns(d *Diagnosis, _, _ Case) bool {
	return !slices.ContainsFunc(d.Nodes, func(v Node) bool { return v.runs })
}

func explainsAllFailures(d *Diagnosis, _, _ Case) bool {
	return !slices.ContainsFunc(d.State.Failures, func(f crm.Failure) bool {
		if d.isEndedWait(f) {
			return false
		}
		return f.Resource() != d.Resource.Name || len(d.Select(func(one Case) bool {
			return one.About == f.Node && slices.Contains(failureCauses, one.Code)
		})) == 0
	})
}

// Causes returns the findings of status, each below its cause. A cause is an error if one of its results is. What keeps
// clients from writing comes first, and of that a missing virtual IP: standbys may stream through it, so it can be the
// cause of the rest.
func (d *Diagnosis) Causes() (causes []Cause) {
	all := d.Select(func(one Case) bool { return one.Shown&InStatus != 0 })
	results := make([]Cause, len(all))
	var roots []int
	for n, one := range all {
		if root, shown := d.rootOf(all, n); root == n {
			results[n].Case, roots = one, append(roots, n)
		} else {
			results[root].add(one, shown)
		}
	}
	for _, n := range roots {
		if slices.ContainsFunc(results[n].Covered, func(result Case) bool { return result.Level == LevelError }) {
			results[n].Level = LevelError
		}
		causes = append(causes, results[n])
	}
	slices.SortStableFunc(causes, func(a, b Cause) int { return a.rank() - b.rank() })
	return causes
}

func (c Cause) rank() int {
	switch {
	case c.Covers(TwoPrimaries):
		return 0
	case c.IsVirtualIPDown() || slices.ContainsFunc(c.Covered, Case.IsVirtualIPDown):
		return 1
	case c.Covers(NoPrimary) || c.Covers(CommitsHang):
		return 2
	}
	return 3
}

// rootOf returns the index of a finding's first cause, which is n if it has none, and how it is shown there.
func (d *Diagnosis) rootOf(all []Case, n int) (root int, shown detail) {
	for _, l := range links {
		if !slices.Contains(l.results, all[n].Code) {
			continue
		}
		cause := slices.IndexFunc(all, func(one Case) bool {
			return (l.causes == nil || slices.Contains(l.causes, one.Code)) &&
				(l.holds == nil || l.holds(d, all[n], one))
		})
		if cause >= 0 {
			root, _ = d.rootOf(all, cause)
			return root, l.shown
		}
	}
	return n, hidden
}

func (c *Cause) add(result Case, shown detail) {
	c.Covered = append(c.Covered, result)
	line := Finding{Node: result.Node, Found: result.Found, ToDo: result.ToDo}
	if shown == brief {
		line.Found, line.ToDo = cmp.Or(result.brief, result.Found), ""
	}
	if shown != hidden && !slices.Contains(c.Below, line) {
		c.Below = append(c.Below, line)
	}
}

// inBrief gives findings the text that is shown below their cause.
func inBrief(text string, found []Case) []Case {
	for n := range found {
		found[n].brief = text
	}
	return found
}
