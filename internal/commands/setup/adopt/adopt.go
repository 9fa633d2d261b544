package adopt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// Options are the choices of `pgsqlms adopt`.
type Options struct {
	Resource        string   // empty for the only one
	DataDir, BinDir string   // empty for the resource's
	Keep            []string // the nodes that are not rebuilt
	DiscardData     bool     // rebuild even the nodes that have the last copy of commits
}

// planner plans `pgsqlms adopt`.
type planner struct {
	setup.Planner
	o Options

	oldDataDir string            // the resource's
	changed    map[string]string // the parameters that get another value; an empty one is deleted
	lastCopies []string          // the nodes without which commits may be gone for good
}

const targetRole = "target-role"

// Plan plans what makes this node's data the primary, in place of the data that the cluster has had.
func Plan(ctx context.Context, m local.Machine, o Options) (plan.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, setup.PlanWait)
	defer cancel()
	p := &planner{o: o}
	p.Machine, p.Resource, p.Adopts = m, o.Resource, true
	return p.Result(p.Run(ctx, p.LookAtCluster, p.LookAtNetwork, p.ChooseResource, p.TakeResourcesInstance,
		p.chooseWay))
}

// chooseWay plans by how far an earlier run has come. Enabling the resource is the last change, so all before it can be
// repeated.
func (p *planner) chooseWay(ctx context.Context) error {
	if err := p.Run(ctx, p.checkNodes, p.locate, p.CheckPrograms); err != nil || p.Refused() {
		return err
	}
	switch disabled := isDisabled(p.Primitive); {
	case disabled && !p.runsAnywhere(p.State):
		return p.Run(ctx, p.LookAtData, p.checkNewData, p.warnOfOtherSystem, p.warnOfLostSlots, p.CheckPort,
			p.endRecovery, p.prepareInstance,
			p.leaveHistory, p.handOver)
	case !disabled && len(p.changed) == 0 && (p.Primary() == p.Node || p.isOnlyAdmitted()):
		p.finish(ctx)
	case disabled:
		p.RefuseForNow("resource", p.Primitive.Clone+" has not stopped yet", "PostgreSQL to be stopped on all nodes",
			"crm_resource --wait")
	default:
		p.Checks.Fail("resource", "", p.Primitive.Clone+" is enabled", "PostgreSQL to be stopped on all nodes",
			shell.Line("pcs", "resource", "disable", p.Primitive.Clone)+"; crm_resource --wait")
	}
	return nil
}

func isDisabled(r crm.Resource) bool {
	return strings.EqualFold(r.Meta[targetRole], string(crm.RoleStopped))
}

func (p *planner) runsAnywhere(s crm.State) bool {
	return slices.ContainsFunc(p.CIB.NodeNames, func(node string) bool { return setup.RunsOn(s, p.Resource, node) })
}

// addRecheck appends the step that fails if the resource has run since the plan, or another adopt has begun. The
// consent does not cover later commits.
func (p *planner) addRecheck() {
	p.Add("check that "+p.Primitive.Clone+" is still disabled and stopped", "pgsqlms status", p.recheck)
}

func (p *planner) recheck(ctx context.Context) error {
	cib, err := p.Cluster.CIB(ctx)
	state, unread := p.Cluster.State(ctx)
	if err := errors.Join(err, unread); err != nil {
		return err
	}
	clone := p.Primitive.Clone
	switch now, _ := cib.Resource(p.Resource); {
	case !isDisabled(now) || p.runsAnywhere(state):
		return errors.New("it was enabled or started since the plan")
	case cib.Record(p.Resource) != p.CIB.Record(p.Resource):
		return errors.New("the promotion record has changed since the plan, so another node may have new commits")
	case slices.ContainsFunc(p.CIB.NodeNames,
		func(node string) bool { return cib.HasOldData(clone, node) != p.CIB.HasOldData(clone, node) }):
		return errors.New("the bans have changed since the plan, as by pgsqlms adopt on another node")
	}
	return nil
}

// standbys returns the other nodes that may have data.
func (p *planner) standbys() []string {
	return slices.DeleteFunc(p.CIB.DatabaseNodes(p.Resource), func(node string) bool { return node == p.Node })
}

func (p *planner) isOnlyAdmitted() bool {
	return p.IsAdmitted() &&
		!slices.ContainsFunc(p.standbys(), func(node string) bool { return !p.CIB.HasOldData(p.Primitive.Clone, node) })
}

// checkNodes checks that Pacemaker knows what runs on each node, and may promote this one.
func (p *planner) checkNodes(context.Context) error {
	for _, n := range p.State.Nodes {
		if !n.IsKnown() || n.Maintenance {
			p.Checks.Fail("nodes", "", "PostgreSQL may run on "+n.Name+", which is unclean, pending or in maintenance",
				"each node to be managed or fenced", "pgsqlms status")
		}
	}
	for _, node := range p.o.Keep {
		if !slices.Contains(p.standbys(), node) {
			p.Checks.Fail("nodes", "", fmt.Sprintf("--keep names %q", node),
				"some of "+strings.Join(p.standbys(), ", "), "correct the name")
		}
	}
	if site := p.CIB.FollowedSite(p.Primitive); site != "" {
		p.Checks.Fail("resource", "", "this cluster is the standby of the site at "+site, "the active site",
			"run the command there")
	}
	if p.CIB.IsLeftOut(p.Primitive, p.Node) {
		p.Checks.Fail("nodes", "", p.Node+" has not joined", "a node that can be promoted",
			"use a node that has joined")
	}
	if id := p.otherBan(p.Node, crm.RolePromoted); id != "" {
		p.Checks.Fail("nodes", "", "constraint "+id+" bans "+p.Node, "a node that can be promoted",
			diagnosis.Deletion(id))
	}
	return nil
}

// otherBan returns a constraint that keeps a role off a node, and that join does not remove; empty if there is none.
func (p *planner) otherBan(node string, role crm.Role) string {
	for _, l := range p.CIB.InEffect(p.State, p.Primitive) {
		if l.Node == node && l.Score <= -crm.Infinity &&
			slices.Contains([]crm.Role{"", crm.RoleStarted, role}, l.Role) && !crm.IsJoinBan(l.ID) {
			return l.ID
		}
	}
	return ""
}

// handOver appends the changes in Pacemaker. The bans come first: without the record, nothing else keeps old data from
// a promotion. admin_epoch is raised twice, since an absent node may have raised its own once without the others'
// knowledge.
func (p *planner) handOver(ctx context.Context) error {
	p.addRecheck()
	p.AddAdminEpoch()
	rebuilt := p.banStandbys(func(node string) bool { return !p.keepsAnyway(node) && !p.keepsLastCopy(node) })
	p.reportLastCopies()
	for _, name := range slices.Sorted(maps.Keys(p.changed)) {
		value := p.changed[name]
		p.Add(fmt.Sprintf("set the parameter %s to %q", name, value),
			shell.Line("pcs", "resource", "update", p.Resource, name+"="+value),
			func(ctx context.Context) error { return p.Cluster.SetParameter(ctx, p.Resource, name, value) })
	}
	p.addNote()
	p.Add("reset the promotion record", shell.Line("crm_attribute", "--delete", "--name", crm.PropertyName(p.Resource)),
		func(ctx context.Context) error { return p.Cluster.DeleteRecord(ctx, p.Resource) })
	p.AddAdminEpoch()
	for _, change := range p.CIB.LiftJoinBans(p.Primitive.Clone, p.Node) {
		p.AddChange("lift the ban of "+p.Node, change)
	}
	p.AddOwnProbe()
	p.addOnlyScore()
	p.Add("enable "+p.Primitive.Clone, p.Primitive.UnsetCommand(targetRole),
		func(ctx context.Context) error { return p.Cluster.Unset(ctx, p.Primitive, targetRole) })
	p.addWaitForRecord()
	p.AddFunctionUpdate()
	p.addRebuilds(ctx, rebuilt)
	p.Downtime = p.downtime()
	p.Next = append(p.Next, "take a backup")
	return nil
}

// keepsAnyway reports whether the administrator has chosen that a node keeps its data.
func (p *planner) keepsAnyway(node string) bool {
	return setup.ParametersOf(p.Primitive.Params).Repair == metadata.RepairOff ||
		p.CIB.KeepsOldData(p.Primitive.Clone, node) || p.isSpared(node)
}

// isSpared reports whether --keep or a constraint prevents a node's rebuild, even one that is ordered already.
func (p *planner) isSpared(node string) bool {
	return slices.Contains(p.o.Keep, node) || p.otherBan(node, crm.RoleUnpromoted) != ""
}

// addNote appends the step by which pgsqlms history can name this run.
func (p *planner) addNote() {
	notes := func() string {
		return journal.AdoptionNotes(append(journal.Adoptions(p.CIB, p.Resource),
			journal.Adoption{Node: p.Node, Time: time.Now()}))
	}
	p.Add("note the adoption for pgsqlms history",
		shell.Line("crm_attribute", "--name", crm.AdoptionsProperty(p.Resource), "--update", notes()),
		func(ctx context.Context) error { return p.Cluster.SetAdoptions(ctx, p.Resource, notes()) })
}

// downtime says when clients can commit again. A primary runs without a synchronous standby only if half of the nodes
// know it.
func (p *planner) downtime() string {
	connect := "Clients can connect once " + p.Node + " is promoted. "
	switch {
	case !p.GoesOnAlone(p.Primitive.Params):
		return connect + "With synchronous replication, their commits wait until a standby streams."
	case 2*len(p.online(p.CIB.NodeNames)) < len(p.CIB.NodeNames):
		return connect + "Most nodes are offline, so their commits may wait until another node is back."
	}
	return "Clients can write once " + p.Node +
		" is promoted. Until a standby streams, only this node has their commits."
}

// finish plans what may be left once the resource is enabled.
func (p *planner) finish(ctx context.Context) {
	if p.CIB.NeedsJoin(p.Primitive) && p.ReadPlaces(ctx) {
		p.Remember = p.CopyBlocks
	}
	for _, node := range p.o.Keep {
		if !p.CIB.HasOldData(p.Primitive.Clone, node) ||
			election.StatusCodeOf(p.CIB.Status(node, p.Resource)) == election.StatusRepair {
			p.Ignore("standbys", "the old data on "+node+" may be deleted already", "--keep in the first run", "")
		}
	}
	rebuilt := p.banStandbys(func(node string) bool { return p.CIB.AwaitsRebuild(p.Primitive.Clone, node) })
	if p.Primary() == "" {
		if p.CIB.Record(p.Resource) == "" { // a reboot has removed the score
			p.addOnlyScore()
		}
		p.addWaitForRecord()
	}
	if p.Primary() == "" || len(rebuilt) > 0 {
		p.AddFunctionUpdate()
	}
	p.addRebuilds(ctx, rebuilt)
}

// addWaitForRecord appends the steps that wait for the primary and its first record, without which no node deletes its
// data.
func (p *planner) addWaitForRecord() {
	if len(setup.ParametersOf(p.Primitive.Params).PermanentSlots) > 0 {
		p.Next = append(p.Next, "if Barman streams the WAL, run on its machine, before the next backup: "+
			diagnosis.ResetBarman(p.Primitive))
	}
	p.AddWaitForPrimary(p.Primitive.Params, p.CIB.MandatoryFollowers(p.Primitive))
	until := func(ctx context.Context) (missing, fatal error) {
		_, written, err := p.Cluster.Property(ctx, p.Resource)
		if err == nil && !written {
			err = errors.New("the primary has not written it")
		}
		return err, nil
	}
	p.Steps = append(p.Steps, plan.Step{Text: "wait for the new promotion record", ByHand: "pgsqlms history",
		Until: until, Timeout: setup.StartWait})
}

// banStandbys appends the steps that ban the nodes with old data, and returns those that are to be rebuilt.
func (p *planner) banStandbys(mayRebuild func(node string) bool) (rebuilt []string) {
	for _, node := range p.standbys() {
		if p.Primary() != "" && !p.CIB.HasOldData(p.Primitive.Clone, node) { // it has the new data
			continue
		}
		rebuild := mayRebuild(node) && !p.isSpared(node)
		text := "keep PostgreSQL off " + node + ", which keeps its old data"
		if rebuild {
			text = "keep PostgreSQL off " + node + " until it has the new data"
		}
		for _, change := range p.CIB.BanOldData(p.Primitive.Clone, node, rebuild) {
			p.AddChange(text, change)
		}
		if rebuild {
			rebuilt = append(rebuilt, node)
		} else {
			p.Next = append(p.Next, "pgsqlms join --discard-data, on "+node+", once you do not need its data")
		}
	}
	if len(rebuilt) > 0 {
		p.Checks.Warn("standbys", "", "on "+console.And(rebuilt)+", any data in "+p.Layout.DataDir+
			" is deleted",
			"that you do not need that data", "to keep a node's data, name it, as in --keep "+shell.Word(rebuilt[0]))
	}
	return rebuilt
}

// addOnlyScore appends the step that makes this node the candidate. It also clears all failures, which could prevent
// its start, or the probes that it needs to run without a standby.
func (p *planner) addOnlyScore() {
	byHand := shell.Line("crm_resource", "--cleanup", "-r", p.Resource) + "\n" +
		shell.Line("attrd_updater", "--name", crm.ScoreAttribute(p.Resource), "--update",
			strconv.Itoa(election.ScoreFirstStart)) +
		"\n# on each other node, delete that attribute"
	p.Add("clear the failures, and give "+p.Node+" the only promotion score", byHand,
		func(ctx context.Context) (err error) {
			for _, node := range p.online(p.CIB.DatabaseNodes(p.Resource)) {
				if p.CIB.FailCount(node, p.Resource) > 0 {
					err = errors.Join(err, p.Cluster.Cleanup(ctx, p.Resource, node))
				}
				err = errors.Join(err, p.Cluster.DeleteScore(ctx, node, p.Resource))
			}
			return errors.Join(err, p.Cluster.SetScore(ctx, p.Node, p.Resource, election.ScoreFirstStart))
		})
}

func (p *planner) online(nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes),
		func(name string) bool { n, _ := p.State.Node(name); return !n.Online })
}
