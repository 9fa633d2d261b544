package drill

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/forecast"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// Plan says what a drill would do, and whether the checks allow it.
type Plan struct {
	Checks  diagnosis.Findings `json:"checks"`
	Refused bool               `json:"refused"`
	From    string             `json:"primary_before,omitempty"`
	Hosts   []string           `json:"hosts"` // where the client writes: the virtual IP, or a list of nodes
	// what an interrupted drill has left behind; the drill removes that first
	Left []string `json:"leftovers"`
	// every step that may be taken; a switchover without `from` is left out if its target is the primary by then
	Planned    []Step `json:"planned_steps"`
	ByWatchdog bool   `json:"reset_by_watchdog"` // the watchdog resets the node, and not a fence device
	// the sum for the planned steps on an idle cluster, without the time that a fence device takes
	ExpectedSeconds float64 `json:"expected_downtime_seconds"`

	mayLose    bool            // the plan has warned that acknowledged commits can be lost
	loss       string          // all that the steps may lose; empty for nothing
	switchover switchover.Plan // the first one
}

// facts are what the plan is made of.
type facts struct {
	*diagnosis.Diagnosis
	usage      maybe.Result[usage]
	switchover switchover.Plan // to this node, or away from it
	rival      error           // see otherDrill
	staleLock  bool            // of a drill that was killed on this node
	bystanders error           // see otherResources
	detection  time.Duration   // how long Corosync takes to notice a lost node
	sshServer  string          // the address at which the administrator has logged in
}

// gather surveys the cluster, and waits if it is about to be well, as just after a standby has joined.
func (r *driller) gather(ctx context.Context) (f facts, err error) {
	r.AwaitPassing(ctx, r.o.DryRun || r.o.cleanup, func() string {
		if f, err = r.gatherOnce(ctx); err != nil {
			return ""
		}
		return status.ViewOf(f.Diagnosis).PassingTrouble()
	})
	return f, err
}

func (r *driller) gatherOnce(ctx context.Context) (facts, error) {
	found, plan, err := switchover.SurveyAndPlan(ctx, r.Call, r.s, "", r.o.pools, r.idleWait())
	if err != nil {
		return facts{}, err
	}
	f := facts{switchover: plan}
	if f.switchover.From != found.Node {
		f.switchover = switchover.NewPlan(found, found.Node)
		f.switchover.WithPools(ctx, r.o.pools, found)
	}
	r.s.AskForForecast(ctx, &found, r.Call.UID())
	f.Diagnosis = diagnosis.Of(found)
	f.usage = maybe.Of(onPrimary(ctx, f.Diagnosis, askUsage))
	if f.Live() {
		f.staleLock, f.rival = r.otherDrill(ctx, f.Node)
		f.bystanders = r.otherResources(ctx, f.Diagnosis, f.victim())
	}
	detection, _ := survey.Bounded(ctx, survey.ToolWait, r.s.Cluster.Detection) // only for the estimate
	f.detection = detection.Total()
	if fields := strings.Fields(runner.Variable(r.Call.Environ, "SSH_CONNECTION")); len(fields) == 4 {
		f.sshServer = fields[2]
	}
	return f, nil
}

// planOf makes the plan from the facts.
func planOf(f facts, o options) Plan {
	p := Plan{Checks: diagnosis.Findings{}, From: f.Primary, Hosts: []string{}, Planned: []Step{}, Left: leftovers(f)}
	_, err := f.usage.Get()
	switch {
	case f.Live() && !o.cleanup && !f.Topology.Node(f.Node).MayBePrimary():
		p.Checks.Fail("node", f.Node, "this node may not be promoted, and a drill begins with the primary here", "",
			"run the command on "+console.OrUnknown(f.Primary, false))
	case f.rival != nil:
		p.Checks.Fail("drill", "", f.rival.Error(), "",
			"wait until that drill has ended; if it was killed, run "+diagnosis.DrillCleanup+" on its node")
	case o.cleanup && err == nil:
	default:
		p.checkCluster(f, o)
	}
	if p.Refused = p.Checks.HasError(); p.Refused || o.cleanup {
		return p
	}
	p.Hosts, p.switchover = hostsOf(f.Diagnosis), f.switchover
	p.Planned = route{here: f.Node, home: f.Primary, other: f.victim(), chosen: o.chosen}.planned()
	for _, step := range p.Planned {
		p.ByWatchdog = p.ByWatchdog || step.Kind == Reset && usesWatchdog(f.CIB, step.Node)
		p.ExpectedSeconds += f.expected(step).Seconds()
	}
	if p.loss = lossBy(f.Diagnosis, p.Planned...); p.mayLose {
		p.loss = diagnosis.JoinLosses(p.loss, "any acknowledged commits that no standby has at a failover")
	}
	return p
}

// lossBy names the unlogged relations and logical slots that steps may lose. A crash or a reset may lead to the
// promotion of any standby.
func lossBy(d *diagnosis.Diagnosis, steps ...Step) string {
	var targets []string
	for _, step := range steps {
		if step.Kind == Switchover {
			targets = append(targets, step.Node)
		} else {
			targets = append(targets, d.Topology.Successors(d.Primary)...)
		}
	}
	return d.LossBy(d.Primary, slices.DeleteFunc(targets, func(node string) bool { return node == d.Primary })...)
}

// victim returns the node that a reset would hit: the primary, or else the best standby.
func (f facts) victim() string {
	if f.Primary != f.Node {
		return f.Primary
	}
	return cmp.Or(append([]string{f.switchover.Target}, f.Topology.Successors(f.Node)...)...)
}

// checkCluster checks that the cluster is ready for the first step.
func (p *Plan) checkCluster(f facts, o options) {
	p.Checks = readiness(f.Diagnosis)
	u, err := f.usage.Get()
	switch {
	case p.Checks.HasError() && len(p.Left) > 0 && err == nil && onlyOwnTrouble(f.Diagnosis):
		p.Checks = diagnosis.Findings{} // the errors are looked for again after the removal
		p.addSwitchoverChecks(f, o, diagnosis.LevelWarning)
	case p.Checks.HasError() && len(p.Left) > 0:
		p.Checks.Warn("drill", "", "an interrupted drill has left "+console.And(p.Left), "", diagnosis.DrillCleanup)
		return
	case p.Checks.HasError():
		return
	case err != nil:
		p.Checks.Fail("primary", f.Primary, "the primary has not listed its clients: "+console.FirstLine(err),
			"an answer", "run the command on "+f.Primary)
		return
	default:
		p.addSwitchoverChecks(f, o, diagnosis.LevelError, diagnosis.LevelUnknown, diagnosis.LevelWarning)
	}
	p.checkClients(f, o, u)
	p.checkSteps(f, o)
}

// addSwitchoverChecks adds the first switchover's findings of these levels, unless the drill may well do without one.
func (p *Plan) addSwitchoverChecks(f facts, o options, levels ...diagnosis.Level) {
	if f.Primary == f.Node && slices.Equal(o.chosen, []Kind{Crash}) {
		return
	}
	for _, one := range f.switchover.Checks {
		if slices.Contains(levels, one.Level) {
			p.Checks = append(p.Checks, one)
		}
	}
}

// risksMore returns an error if a step could lose acknowledged commits, and the plan has not warned of that.
func (p *Plan) risksMore(d *diagnosis.Diagnosis, step Step) error {
	if step.Kind == Switchover || p.mayLose || forecast.IfLost(d, d.Primary).Acknowledged == forecast.Safe {
		return nil
	}
	return fmt.Errorf("no %s was tried: it could lose commits, as pgsqlms explain --if-lost %s shows",
		step.title(), d.Primary)
}

// resetsOtherwise returns an error if a step would reset its node by other means than the plan has shown.
func (p *Plan) resetsOtherwise(d *diagnosis.Diagnosis, step Step) error {
	if step.Kind == Reset && usesWatchdog(d.CIB, step.Node) != p.ByWatchdog {
		return fmt.Errorf("no %s was tried: its fencing has changed since the plan", step.title())
	}
	return nil
}

// losesMore returns an error if a step would lose data, and the plan had no loss.
func (p *Plan) losesMore(d *diagnosis.Diagnosis, step Step) error {
	if loss := lossBy(d, step); loss != "" && p.loss == "" {
		return fmt.Errorf("no %s was tried: it would lose %s", step.title(), loss)
	}
	return nil
}

// onlyOwnTrouble reports whether status shows nothing but what an interrupted drill leaves: the fail count of its
// crash, or the constraint of its switchover.
func onlyOwnTrouble(d *diagnosis.Diagnosis) bool {
	isOwn := func(c diagnosis.Cause) bool {
		return c.Code == diagnosis.RestartedAfterCrash || c.Code == "constraint" && len(ownNotes(d)) > 0
	}
	causes := d.Causes()
	return slices.ContainsFunc(causes, isOwn) && !slices.ContainsFunc(causes, func(c diagnosis.Cause) bool {
		return !isOwn(c) && (c.Level != diagnosis.LevelWarning || c.HasRemedy())
	})
}

// readiness checks what must hold before each step: all is well, and a failover would follow the loss of the primary.
func readiness(d *diagnosis.Diagnosis) (checks diagnosis.Findings) {
	const allIsWell, failover = "all is well", "failover"
	if trouble := status.ViewOf(d).Trouble(); trouble != "" {
		checks.Fail("status", "", trouble, allIsWell, "pgsqlms status")
		return checks
	}
	checks.Pass("status", "", allIsWell)
	if d.Primary == "" {
		checks.Fail(failover, "", "this cluster has no primary", "", "run the command at the active site")
		return checks
	}
	switch loss := forecast.IfLost(d, d.Primary); {
	case loss.Outcome != forecast.Failover:
		checks.Fail(failover, "", loss.Headline(), "a failover", "pgsqlms explain --if-lost")
	case len(loss.Unknown) > 0:
		checks.Fail(failover, "", "a failover is not certain: "+loss.Unknown[0], "", "pgsqlms explain --if-lost")
	default:
		checks.Pass(failover, "", loss.Headline())
	}
	return checks
}

// checkClients looks for those whom the drill would disturb.
func (p *Plan) checkClients(f facts, o options, u usage) {
	const check = "clients"
	if u.clients > 0 {
		found := fmt.Sprintf("%s connected, as %s: each step disconnects them",
			console.Plural(u.clients, "other client"), console.Clip(u.roles, 100))
		if pools := f.switchover.PausedPools(); pools != "" {
			found += ", but each switchover pauses " + pools
		}
		p.Checks.Warn(check, f.Primary, found, "", "run the drill before going live, or in a maintenance window")
	}
	if len(f.VirtualIPs()) > 0 && !resetsClients(f.Diagnosis) && slices.Contains(o.chosen, Reset) {
		p.Checks.Warn(check, "", "the virtual IP does not reset the connections of a lost primary, so the step reset "+
			"will fail", "the agent pgsqlms-ip",
			"take the way back in docs/setup.md#switch-to-ipaddr2; if the network needs IPaddr2, "+
				"leave reset out of --steps")
	}
	if u.publication != "" {
		p.Checks.Fail(check, "", fmt.Sprintf("publication %q of the database postgres is for all tables, so its "+
			"subscribers would stop at the drill's table", u.publication), "",
			"test by hand instead: docs/fencing.md#test-fencing")
	}
	if f.sshServer != "" && slices.Contains(f.VirtualIPs(), f.sshServer) {
		p.Checks.Fail(check, "", "you are logged in at the virtual IP "+f.sshServer+", which the drill moves", "",
			"log in at the node's own address")
	}
}

// checkSteps looks at what the configuration lets a crash or a reset cost.
func (p *Plan) checkSteps(f facts, o options) {
	const check = "failover"
	loss, resets := forecast.IfLost(f.Diagnosis, f.Primary), slices.Contains(o.chosen, Reset)
	if loss.Acknowledged != forecast.Safe && (resets || slices.Contains(o.chosen, Crash)) {
		p.mayLose = true
		p.Checks.Warn(check, "", "a failover can lose acknowledged commits, including those of your applications",
			"synchronous replication", "docs/data-safety.md")
	}
	if onFail := crm.UnusualOnFail(f.Resource.Ops, crm.RolePromoted); onFail != "" && slices.Contains(o.chosen, Crash) {
		p.Checks.Fail("operations", "", "the primary's monitor has on-fail="+onFail+", so a crash may stop the "+
			"resource, or get this node fenced", "on-fail=restart", "pgsqlms drill --steps switchover,reset")
	}
	if resets && f.victim() != "" && !f.CanFence(f.victim()) {
		p.Checks.Fail(check, f.victim(), "nothing can fence this node, which the drill would promote and reset", "",
			"pgsqlms check")
	}
	if resets && f.bystanders != nil {
		p.Checks.Fail(check, "", f.bystanders.Error(), "", "pgsqlms drill --steps crash,switchover")
	}
	if resets && !loss.Writes() {
		p.Checks.Warn(check, "", "after the reset, commits wait until the node has booted and streams again", "", "")
	}
	if resets && survey.Parameters(f.Resource).Repair == metadata.RepairOff {
		p.Checks.Warn(check, "", "automatic repair is off, so the node that is reset may need pgsqlms rejoin, and the "+
			"drill then fails", "", "docs/recovery.md#automatic-repair")
	}
}

// expected estimates the write gap of a step.
func (f facts) expected(step Step) time.Duration {
	const restart = 3 * time.Second // a shutdown or a crash recovery, and a promotion
	if step.Kind != Reset {
		return restart
	}
	if f.CIB.TriesLeaseFirst(step.Node) && f.LeaseUnsuitable(f.Primary) == nil {
		return (lease.TermsFor(f.detection, watchdogWait(f.Diagnosis)).Earliest() + restart).Round(time.Second)
	}
	if usesWatchdog(f.CIB, step.Node) {
		return (f.detection + watchdogWait(f.Diagnosis) + restart).Round(time.Second)
	}
	return (f.detection + restart).Round(time.Second)
}

// leftovers names what an earlier drill has not removed.
func leftovers(f facts) []string {
	left := []string{}
	if u, err := f.usage.Get(); err == nil && u.hasObjects { // planOf refuses after an error
		left = append(left, "the role and the schema "+role)
	}
	if f.HasDrillRule() {
		left = append(left, "its rule in pg_hba.conf")
	}
	if f.CIB.HasWatchdogTest() {
		left = append(left, "the resource "+crm.WatchdogTest+" (a node on which it still runs then reboots)")
	}
	for _, note := range ownNotes(f.Diagnosis) {
		left = append(left, "the constraint "+note.ID)
	}
	if f.staleLock {
		left = append(left, "its lock")
	}
	return left
}

// ownNotes returns the notes of a drill's switchovers.
func ownNotes(d *diagnosis.Diagnosis) []crm.CommandNote {
	return slices.DeleteFunc(d.CIB.CommandNotes(), func(n crm.CommandNote) bool {
		return n.Command != drillName || n.ID != crm.MoveID(d.Resource.Clone)
	})
}
