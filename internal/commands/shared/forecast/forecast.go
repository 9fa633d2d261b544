// Package forecast says what the loss of some nodes would do to a cluster, as a survey has found it. It asks package
// election with the votes that the remaining nodes would give, and so has no rule of its own for a promotion or for
// the list of synchronous standbys. The simulator checks its answers against what then happens.
package forecast

import (
	"fmt"
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

// Forecast is what would happen if some nodes were lost at the same moment, and stayed away.
type Forecast struct {
	Lost   []string `json:"lost"`
	Quorum bool     `json:"quorum"` // the remaining nodes would have a quorum
	// `primary stays`, `failover`, `election waits`, `no failover`, `no quorum`
	Outcome Outcome `json:"outcome"`
	Reason  string  `json:"reason,omitempty"` // why there would be no primary
	// the primary after the loss, judged by the WAL that the nodes have now
	Primary string `json:"primary,omitempty"`
	// the nodes that a failover may promote, depending on which has the most WAL by then; the node in the field primary
	// comes first
	Candidates []string `json:"candidates"`
	Awaited    []string `json:"awaited"` // the nodes whose votes an election would wait for
	// how new commits would be acknowledged: `synchronous`, `asynchronous`, `one copy` (without a standby), `wait` (for
	// a standby), `hindered` (an obstacle makes clients fail), `none` (there is no primary)
	Commits Commits `json:"commits"`
	// what becomes of the commits that were acknowledged: `safe`, `on lost nodes`, `at risk`
	Acknowledged Safety `json:"acknowledged_commits"`
	// what would keep clients from working on one of the candidates, or a standby from following it
	Obstacles diagnosis.Findings `json:"obstacles"`
	Notes     []string           `json:"notes"`   // what else could go wrong
	Unknown   []string           `json:"unknown"` // what the forecast had to assume
}

// Outcome is what becomes of the primary.
type Outcome string

// The outcomes.
const (
	PrimaryStays  Outcome = "primary stays"
	Failover      Outcome = "failover"
	ElectionWaits Outcome = "election waits"
	NoFailover    Outcome = "no failover" // the configuration or the state of the cluster prevents it
	NoQuorum      Outcome = "no quorum"
)

// Commits is how new commits are acknowledged afterwards.
type Commits string

// The ways to acknowledge commits.
const (
	Synchronous  Commits = "synchronous"
	Asynchronous Commits = "asynchronous"
	OneCopy      Commits = "one copy" // sync=prefer continues without a synchronous standby
	CommitsWait  Commits = "wait"     // for a standby
	Hindered     Commits = "hindered" // some or all clients fail, see Forecast.Obstacles
	NoCommits    Commits = "none"     // there is no primary
)

// Safety is what becomes of the commits that were acknowledged before the loss.
type Safety string

// The degrees of safety.
const (
	Safe        Safety = "safe"
	OnLostNodes Safety = "on lost nodes" // some may be only there, and no node is promoted without them
	AtRisk      Safety = "at risk"       // a node may be promoted without some of them
)

// Writes reports whether clients could write again without an administrator.
func (f Forecast) Writes() bool {
	return f.Commits != CommitsWait && f.Commits != Hindered && f.Commits != NoCommits
}

// IsObstructed reports whether there are obstacles, and clients could not write in spite of them.
func (f Forecast) IsObstructed() bool { return len(f.Obstacles) > 0 && !f.Writes() }

// IsHarmful reports whether clients or standbys would need an administrator, or an acknowledged commit could be lost.
func (f Forecast) IsHarmful() bool {
	return !f.Writes() || len(f.Obstacles) > 0 || f.Acknowledged != Safe
}

// forecaster makes one forecast.
type forecaster struct {
	Forecast
	d    *diagnosis.Diagnosis
	left []*diagnosis.Node // the other nodes
}

// IfLost returns the forecast for a cluster that has a primary, and whose Pacemaker has answered. It is more precise
// after survey.Surveyor.AskForForecast.
func IfLost(d *diagnosis.Diagnosis, lost ...string) Forecast {
	f := forecaster{d: d,
		Lost: lost, Commits: NoCommits, Acknowledged: Safe, Obstacles: diagnosis.Findings{},
		Candidates: []string{}, Awaited: []string{}, Notes: []string{}, Unknown: []string{}}
	for n := range d.Nodes {
		if !f.isLost(d.Nodes[n].Name) {
			f.left = append(f.left, &d.Nodes[n])
		}
	}
	f.countQuorum()
	if f.isLost(d.Primary) {
		f.Acknowledged = f.safety()
	}
	switch policy := d.CIB.NoQuorumPolicy(); {
	case len(f.left) == 0:
		f.Outcome, f.Reason = NoQuorum, "no node remains"
	case f.survivorResets():
		f.Outcome, f.Reason = NoQuorum, "sbd resets the last of two nodes, because they have no qdevice"
	case !f.Quorum && f.sbdIsDiskless():
		f.Outcome, f.Reason = NoQuorum, "the other nodes lose the quorum, and their watchdogs reset them"
	case f.Quorum || policy == crm.NoQuorumIgnore:
		f.withQuorum()
	case !f.isLost(d.Primary) && (policy == crm.NoQuorumFreeze || d.InMaintenanceMode()):
		f.Outcome, f.Primary = PrimaryStays, d.Primary
	default:
		f.Outcome = NoQuorum
		f.Reason = fmt.Sprintf("the other nodes lose the quorum (%s=%s)", crm.NoQuorumProperty, policy)
	}
	f.nameOfflineNodes()
	if f.Primary != "" {
		f.serve()
	}
	return f.Forecast
}

// nameOfflineNodes adds them to the reason why the quorum is lost.
func (f *forecaster) nameOfflineNodes() {
	for _, n := range f.left {
		if node, _ := f.d.State.Node(n.Name); f.Outcome == NoQuorum && !node.Online {
			f.Reason += "; " + n.Name + " is offline already"
		}
	}
}

func (f *forecaster) isLost(node string) bool { return slices.Contains(f.Lost, node) }

// survivorResets reports whether sbd would reset the other node of two. Without a disk, sbd does not trust the quorum
// that two_node gives to one node (sbd-cluster.c).
func (f *forecaster) survivorResets() bool {
	return f.quorumHas(crm.FlagTwoNode) && len(f.lostMembers()) > 0 && f.sbdIsDiskless()
}

// quorumHas reports whether Corosync is known to have a flag. If it has not answered, countQuorum lists that as
// unknown.
func (f *forecaster) quorumHas(flag string) bool {
	quorum, err := f.d.Corosync.Get()
	return err == nil && quorum.Has(flag)
}

// sbdIsDiskless reports whether sbd runs without a shared disk. It then resets a node that has lost the quorum, under
// every no-quorum-policy. While it can read a disk, it never does (inquisitor_child in sbd-inquisitor.c).
func (f *forecaster) sbdIsDiskless() bool {
	usesDisk := func(d crm.FenceDevice) bool { return d.Agent == "fence_sbd" || d.Agent == "external/sbd" }
	if !f.d.CIB.HasWatchdog() || slices.ContainsFunc(f.d.CIB.FenceDevices, usesDisk) {
		return false
	}
	sbd, err := f.d.SBD.Get()
	if maybe.Failure(err) != nil {
		f.Unknown = append(f.Unknown, "sbd is taken to have no disk: "+console.FirstLine(err))
	}
	return err != nil || !sbd.HasDisk()
}

// withQuorum forecasts for nodes on which Pacemaker continues to act.
func (f *forecaster) withQuorum() {
	blockers := f.d.FailoverBlockers()
	switch unfenced := f.unfenced(); {
	case !f.isLost(f.d.Primary):
		f.Outcome, f.Primary = PrimaryStays, f.d.Primary
	case len(blockers) > 0:
		f.Outcome, f.Reason = NoFailover, blockers[0].Sentence()
	case len(unfenced) > 0:
		f.Outcome = NoFailover
		f.Reason = "a promotion waits for the fencing, and nothing can fence " + console.And(unfenced)
	default:
		f.elect()
	}
	if f.Outcome == Failover {
		f.noteRisksOfFailover()
	}
}

// unfenced returns the lost nodes that Pacemaker would try in vain to fence.
func (f *forecaster) unfenced() []string {
	return slices.DeleteFunc(f.lostMembers(), func(node string) bool {
		return !f.d.CIB.Fencing() || f.d.CanFence(node)
	})
}

// lostMembers returns the lost nodes that are in the cluster now.
func (f *forecaster) lostMembers() []string {
	return slices.DeleteFunc(slices.Clone(f.Lost), func(name string) bool {
		node, _ := f.d.State.Node(name)
		return !node.Online && !node.Pending
	})
}

// noteRisksOfFailover adds what a failover depends on, and the logical slots that it loses.
func (f *forecaster) noteRisksOfFailover() {
	for _, node := range f.lostMembers() {
		if f.d.FencingNeedsPower(node) {
			f.Notes = append(f.Notes, "if the management controller of "+node+" loses its power too, the fencing "+
				"fails, and no node is promoted until an administrator confirms that the node is off")
		}
	}
	for _, lost := range f.d.SlotsLostInFailover(f.Candidates) {
		f.Notes = append(f.Notes, lost.Sentence()+"; to do: "+lost.ToDo)
	}
}

// countQuorum finds out whether the other nodes keep the quorum. Each lost node is taken to have one vote. Corosync's
// figures include two_node and a qdevice.
func (f *forecaster) countQuorum() {
	q, err := f.d.Corosync.Get()
	if err != nil || q.Total == 0 || q.Needed == 0 {
		// Two nodes are taken to have two_node or a qdevice: pgsqlms check warns of those that have neither.
		f.Quorum = f.hasMajority() || f.d.HasTwoNodes() && f.online() == 1
		f.Unknown = append(f.Unknown, "Corosync has not told its votes, so each node is taken to have one")
		return
	}
	votes := q.Total - len(f.lostMembers())
	// The lost nodes might only be cut off, so they must have no quorum of their own (are_we_quorate in votequorum.c).
	tied := q.Has(crm.FlagTieBreaker) && votes == q.Expected/2 && q.Total-votes < q.Needed
	f.Quorum = votes >= q.Needed || tied && q.TieBreaker != "" && !f.isLost(q.TieBreaker)
	switch {
	case tied && q.TieBreaker == "":
		f.Unknown = append(f.Unknown,
			"half of the votes remain, and they keep the quorum if the node of auto_tie_breaker is among them")
	case !q.Has(crm.FlagQdevice) && q.Expected > f.d.State.Members():
		f.Unknown = append(f.Unknown, "Corosync expects more votes than there are nodes, and each lost node is "+
			"taken to have one")
	}
}

// online returns how many of the other nodes are in the cluster.
func (f *forecaster) online() (count int) {
	for _, n := range f.d.State.Nodes {
		if n.Online && !n.Remote && !f.isLost(n.Name) {
			count++
		}
	}
	return count
}

func (f *forecaster) hasMajority() bool { return 2*f.online() > f.d.State.Members() }
