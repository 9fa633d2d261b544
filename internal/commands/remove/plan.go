package remove

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

const nodesPage = "docs/nodes.md (/usr/share/doc/pgsqlms)"

// removalPlan says how a node is removed, and whether the checks allow it.
type removalPlan struct {
	Checks  diagnosis.Findings `json:"checks"`
	Refused bool               `json:"refused"`
	Steps   []string           `json:"steps"`
	// the commands that then take the node out of Corosync and Pacemaker; run each only if the one before has succeeded
	Next []string `json:"next"`

	passing string // the refusal that probably ends within seconds, if there is one
}

// removal is the state of the cluster with regard to the node that is removed.
type removal struct {
	*diagnosis.Diagnosis
	node string
}

// host is what the plan needs besides a survey.
type host struct {
	future   future
	qdevice  bool
	sbd      crm.SBD // zero if it cannot be read
	corosync corosyncFile
	access   access
}

type planner struct {
	removal
	host host
	plan removalPlan
}

// planRemoval makes the plan, which has no steps if the node is removed already.
func planRemoval(f survey.Survey, node string, h host) removalPlan {
	p := planner{
		removal{diagnosis.Of(f), node}, h, removalPlan{
			Checks: diagnosis.Findings{}, Steps: []string{}, Next: []string{},
		},
	}
	for _, check := range []func(){p.checkCluster, p.checkNode, p.checkOwnLists, p.checkStandbys} {
		check()
		if p.plan.Refused = p.plan.Checks.HasError(); p.plan.Refused {
			return p.plan
		}
	}
	p.planSteps()
	switch h.future {
	case leaves:
		p.planPcs()
	case replaced:
		p.planReplacement()
		if p.plan.Refused = p.plan.Checks.HasError(); p.plan.Refused {
			p.plan.Steps = []string{}
		}
	case stays:
	}
	if len(p.plan.Next) > 0 {
		p.plan.Next = append(p.otherRemovals(h.future), p.plan.Next...)
	}
	return p.plan
}

// otherRemovals returns the commands that remove the node from the cluster's other instances. Their commits may depend
// on it, too.
func (r removal) otherRemovals(f future) (commands []string) {
	rest := shell.Word(r.node)
	if f == replaced {
		rest = "--replace " + rest
	}
	for _, other := range r.CIB.Resources {
		if other.Name != r.Resource.Name && r.hasYetToLeave(other) {
			commands = append(commands, "pgsqlms remove --resource "+shell.Word(other.Name)+" "+rest)
		}
	}
	return commands
}

// hasYetToLeave reports whether an instance may still depend on the node. The ban does not prove the contrary: it is
// the first step of a removal, and stays if that fails or is interrupted.
func (r removal) hasYetToLeave(of crm.Resource) bool {
	text := r.CIB.Record(of.Name)
	record, err := election.ParseRecord(text)
	return r.isMemberOf(of) || r.CIB.HasID(crm.JoinedID(of.Clone, r.node)) ||
		text != "" && (err != nil || record.Names(r.node))
}

func (p *planner) checkCluster() {
	procedure.RefuseFor(&p.plan.Checks, "cluster", p.Select(procedure.IsBlocker))
	p.plan.passing = procedure.PassingObstacle(p.Diagnosis)
}

func (p *planner) checkNode() {
	const check = "node"
	switch n, _ := p.State.Node(p.node); {
	case !slices.Contains(p.CIB.NodeNames, p.node):
		todo := "pgsqlms status"
		if id := crm.JoinedID(p.Resource.Clone, p.node); p.CIB.HasID(id) {
			// Pacemaker would probe a new machine of that name
			todo = "if pcs has removed it: pcs constraint delete " + shell.Word(id)
		}
		p.plan.Checks.Fail(check, "", fmt.Sprintf("the cluster has no node %q", p.node),
			"one of "+console.OrNone(p.CIB.NodeNames), todo)
	case p.node == p.Primary:
		p.plan.Checks.Fail(check, p.node, "it has the primary", "a standby", "pgsqlms switchover")
	case p.node == p.Node:
		p.plan.Checks.Fail(check, p.node, "the command runs on the node that it is to remove", "a node that stays",
			"run it on "+console.OrNone(p.others()))
	case n.Maintenance:
		p.plan.Checks.Fail(check, p.node, "it is in maintenance mode", "a node on which Pacemaker can stop PostgreSQL",
			"pcs node unmaintenance "+shell.Word(p.node))
	case n.Online && (p.CIB.HasRejoin(p.Resource.Clone, p.node) || p.CIB.AwaitsRebuild(p.Resource.Clone, p.node)):
		p.plan.Checks.Fail(check, p.node, "a rejoin or a rebuild has not finished there", "none",
			"let it finish, or pcs cluster stop "+shell.Word(p.node))
	}
}

// checkOwnLists refuses if the administrator's synchronous_standby_names includes the node. A standby's setting takes
// effect with its promotion.
func (p *planner) checkOwnLists() {
	for _, node := range p.others() {
		if rule, err := p.ruleOn(node); err == nil && p.HasUsersList(node) && rule.Names(p.node) {
			p.plan.Checks.Fail("synchronous", node,
				fmt.Sprintf("synchronous_standby_names is %q", p.ReportOf(node).SynchronousStandbyNames),
				"a list of names without "+p.node, "change it on every node, and reload PostgreSQL")
		}
	}
}

// checkStandbys refuses if commits would hang without the node, or be on fewer nodes than they are.
func (p *planner) checkStandbys() {
	const check = "standbys"
	rule, _, err := p.rules()
	if err != nil {
		p.plan.Checks.Fail("primary", "", err.Error(), "a primary that answers, and its promotion record",
			"pgsqlms status")
		if errors.Is(err, errUnrecorded) || len(p.State.UnderWay(p.Resource.Name)) > 0 { // as just after the failover
			p.plan.passing = err.Error()
		}
		return
	}
	if p.stillNeeded() == nil {
		p.plan.Checks.Pass(check, "", "no commit depends on "+p.node)
		return
	}
	left := rule.Listed()
	if len(left) == 0 {
		left = p.others()
	}
	left = slices.DeleteFunc(slices.Clone(left), func(name string) bool {
		row := survey.RowOf(p.ReportOf(p.Primary), name)
		return name == p.node || p.CIB.HasJoinBan(p.Resource.Clone, name) || row == nil || row.State != "streaming"
	})
	found, need := "standbys that stream, and count for commits in place of "+p.node+": "+console.OrNone(left),
		max(rule.Need, 1)
	if len(left) < need {
		alone := "pcs node standby " + shell.Word(p.node)
		if p.Sync() != metadata.SyncPrefer {
			alone = "set sync=prefer for that time, then " + alone
		}
		p.plan.Checks.Fail(check, "", found, "at least "+console.Plural(need, "standby"),
			"wait until pgsqlms status shows another synchronous standby, or change sync_standbys; to go on without "+
				"any: "+alone)
		if p.Has("just-started") || p.Has("catching-up") {
			p.plan.passing = "no other standby streams yet"
		}
		return
	}
	p.plan.Checks.Pass(check, "", found)
}

func (p *planner) planSteps() {
	step := func(format string, args ...any) { p.plan.Steps = append(p.plan.Steps, fmt.Sprintf(format, args...)) }
	if p.needsBan() {
		step("constraint %s keeps PostgreSQL stopped on %s; its data stays",
			crm.JoinBanID(p.Resource.Clone, p.node), p.node)
	}
	if p.stillNeeded() != nil {
		step("the primary takes %s out of the synchronous standbys and the promotion record", p.node)
	}
	if nodes := p.ReadTopology().Databases(); slices.Contains(nodes, p.node) && p.Sync() != "" {
		if change := diagnosis.SyncChange(p.Resource, len(nodes), len(nodes)-1); change != "" {
			step("%s", change)
		}
	}
	if p.CIB.AwaitsRebuild(p.Resource.Clone, p.node) {
		step("constraint %s marks the data on %s as given up, and cancels its rebuild",
			crm.KeptBanID(p.Resource.Clone, p.node), p.node)
	}
	for _, id := range p.obsoleteConstraints() {
		step("constraint %s is deleted", id)
	}
	p.planLockOut()
	if nodes := p.nodesWithSlot(); len(nodes) > 0 {
		step("replication slot %s is dropped on %s", query.MemberSlot(p.node), console.OrNone(nodes))
	}
}

// others returns the nodes that stay.
func (r removal) others() []string {
	return slices.DeleteFunc(slices.Clone(r.CIB.NodeNames), func(node string) bool { return node == r.node })
}

func (r removal) isOffline(node string) bool {
	n, _ := r.State.Node(node)
	return !n.Online
}

// ruleOn returns the rule of an instance's synchronous_standby_names.
func (r removal) ruleOn(node string) (election.Rule, error) {
	report := r.ReportOf(node)
	if report == nil {
		return election.Rule{}, errors.New("PostgreSQL on " + node + " does not answer")
	}
	return election.RuleFor(report.SynchronousStandbyNames, node, slices.DeleteFunc(r.NodeNames(), r.isOffline), nil)
}

var errUnrecorded = errors.New("the promotion record does not show the promotion")

// rules returns the primary's rule, and the record, which has those of earlier commits.
func (r removal) rules() (election.Rule, election.Record, error) {
	record, err := r.Record, r.RecordErr
	switch {
	case r.Primary == "":
		err = errors.New("no node is promoted")
	case err != nil:
		err = fmt.Errorf("the promotion record cannot be read: %w", err)
	case record.Node != r.Primary:
		err = fmt.Errorf("%w of %s yet", errUnrecorded, r.Primary)
	}
	rule, ruleErr := r.ruleOn(r.Primary)
	return rule, record, cmp.Or(err, ruleErr)
}

// stillNeeded returns why an election must not yet take the node for one without data, or nil. The primary drops a rule
// from the record only when other standbys have flushed the commits that it has acknowledged.
func (r removal) stillNeeded() error {
	rule, record, err := r.rules()
	switch n, _ := r.State.Node(r.node); {
	case err != nil:
		return err
	case !r.State.Settled():
		return errors.New("the cluster has no quorum, or a node has yet to be fenced")
	case !n.IsKnown() || !r.State.IsStopped(r.Resource.Name, r.node):
		return errors.New("PostgreSQL is not known to be stopped on " + r.node)
	case rule.Names(r.node):
		return errors.New("the primary's synchronous_standby_names includes " + r.node)
	case record.Names(r.node):
		return errors.New("by the promotion record, " + r.node + " may have commits that the other standbys lack")
	}
	return nil
}

// needsBan reports whether the node may have data, and lacks the command's own ban.
func (r removal) needsBan() bool { return r.isMemberOf(r.Resource) }

func (r removal) isMemberOf(of crm.Resource) bool {
	return slices.Contains(r.CIB.DatabaseNodes(of.Name), r.node) && !r.CIB.HasBanForJoin(of.Clone, r.node)
}

// obsoleteConstraints returns the constraints to delete, in order. The command's own ban goes last. It stays if
// Pacemaker would otherwise start the node again, as after a manual setup. The ban of data that adopt has given up
// stays too, or a join would keep that data.
func (r removal) obsoleteConstraints() (ids []string) {
	clone := r.Resource.Clone
	ban, joined := crm.JoinBanID(clone, r.node), crm.JoinedID(clone, r.node)
	if r.CIB.HasID(joined) {
		ids = append(ids, joined)
	}
	ids = append(ids, slices.DeleteFunc(r.CIB.OwnBans(clone, r.node), func(id string) bool {
		return id == ban || id == crm.KeptBanID(clone, r.node)
	})...)
	after := r.CIB
	after.Locations = slices.DeleteFunc(slices.Clone(after.Locations),
		func(l crm.Location) bool { return l.ID == joined })
	if after.IsLeftOut(r.Resource, r.node) && (r.needsBan() || r.CIB.HasBanForJoin(clone, r.node)) {
		ids = append(ids, ban)
	}
	return ids
}

// nodesWithSlot returns the other nodes that are known to keep WAL for the node.
func (r removal) nodesWithSlot() []string {
	return slices.DeleteFunc(r.others(), func(node string) bool {
		report := r.ReportOf(node)
		return report == nil || !slices.ContainsFunc(report.Slots, func(s query.Slot) bool {
			return s.Name == query.MemberSlot(r.node)
		})
	})
}
