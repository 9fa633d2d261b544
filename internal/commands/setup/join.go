package setup

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/commands/setup/hba"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// JoinOptions are the choices of `pgsqlms join`.
type JoinOptions struct {
	Resource string // empty for the only one
	// in a cluster that was set up by hand, the role that reads the configuration; empty for the system user
	User        string
	Password    string // empty to derive it, or to leave it to .pgpass
	Clients     []netip.Prefix
	DiscardData bool    // remove what the data directory holds, also user data
	FromBackup  bool    // restore the last backup instead of cloning the primary
	MaxRate     *uint64 // of a clone, in bytes per second; nil for that of the resource
	Rebuild     bool    // adopt has ordered it, and no person attends
}

// joinPlanner plans `pgsqlms join`.
type joinPlanner struct {
	Planner
	o JoinOptions

	source   source
	backup   newdata.Backup // with FromBackup
	compared comparison
}

// Join plans what makes this node a standby of the cluster's primary.
func Join(ctx context.Context, m local.Machine, o JoinOptions) (plan.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, PlanWait)
	defer cancel()
	p := &joinPlanner{o: o}
	p.Machine, p.Resource = m, o.Resource
	return p.Result(p.Run(ctx, p.LookAtCluster, p.LookAtNetwork, p.ChooseResource, p.TakeResourcesInstance,
		p.CheckPrograms, p.chooseWay))
}

func (p *Planner) ChooseResource(context.Context) error {
	if !p.FindResource(p.Resource) && !p.Refused() {
		p.Checks.Fail("resource", "", strings.TrimSpace("the cluster has no resource "+p.Resource)+" of ocf:heartbeat:"+
			crm.AgentType, "one to join", "pgsqlms init, on the first node")
	}
	if id := p.CIB.VoterConstraint(p.Primitive, p.Node); id != "" {
		p.Checks.Fail("resource", "", "constraint "+id+" declares this a quorum-only node", "no such constraint",
			"cibadmin --delete --xml-text "+shell.Word(`<rsc_location id="`+id+`"/>`))
	}
	return nil
}

// chooseWay plans by what the node has. It never replaces data of this cluster that may hold WAL which no other node
// has.
func (p *joinPlanner) chooseWay(ctx context.Context) error {
	if own := p.ownLockOuts(); len(own) > 0 && p.Primary() != "" && !p.o.Rebuild {
		p.letInAgain(own)
		return nil
	}
	if p.isMember(ctx) {
		return p.keepMember(ctx)
	}
	if err := p.Run(ctx, p.askPrimary, p.LookAtData); err != nil || p.Refused() {
		return err
	}
	ours := p.Data.Control.SystemIdentifier == p.source.report.System
	switch {
	case ours && p.IsAdmitted():
		return p.keepMember(ctx)
	case ours && p.Data.Standby && !p.o.DiscardData && !p.hasOldData() && !p.hasDiverged(ctx):
		p.Checks.Pass(DataCheck, "", p.Layout.DataDir+" has a standby of this cluster, which is kept")
		return p.Run(ctx, p.checkSourceConfig, p.CheckPort, p.takeInStandby, p.admit)
	case p.o.Rebuild:
		return p.rebuild(ctx)
	}
	return p.replaceData(ctx)
}

func (p *joinPlanner) replaceData(ctx context.Context) error {
	return p.Run(ctx, p.checkDisposable, p.checkSourceConfig, p.checkPlaces, p.CheckPort, p.clone, p.admit)
}

// isMember reports whether this node is known to have joined, without asking the primary.
func (p *joinPlanner) isMember(ctx context.Context) bool {
	primary := p.Primary()
	if primary == "" { // the election may wait for this node, which cannot start until its block is restored
		_, err := p.DB.ConfiguredConninfo(ctx)
		return err != nil && p.usesOwnRole() && p.IsAdmitted() && p.hasClustersData(ctx)
	}
	// An instance that Pacemaker has merely found running, as after a reinstallation, need not be the cluster's.
	return p.isActive() && (primary == p.Node || p.WithStatus(ctx, isNoStreamingStandby) == nil)
}

// keepMember plans for a node that has joined.
func (p *joinPlanner) keepMember(ctx context.Context) error {
	if err := p.Refresh(ctx, p.o.Password, p.o.Clients, false); err != nil || p.Refused() {
		return err
	}
	if p.o.DiscardData {
		p.Ignore(DataCheck, "the data is kept in spite of --discard-data, because it is the cluster's", "a new node",
			"to re-clone it: pgsqlms rejoin --clone")
	}
	if !p.isActive() || p.WithStatus(ctx, doesNotStream) != nil {
		p.addCleanup(p.Resource)
		p.addWaitForStreaming()
	}
	p.addLeaseDevice(ctx, false)
	return nil
}

// keepPacemakerOff appends the step after which Pacemaker starts nothing here, if it could so far.
func (p *joinPlanner) keepPacemakerOff() {
	if p.IsAdmitted() {
		p.AddChange("keep Pacemaker from starting PostgreSQL on "+p.Node, crm.BanForJoin(p.Primitive.Clone, p.Node))
	}
	if !p.CIB.AwaitsJoin(p.Primitive, p.Node) {
		p.addWaitForStop()
	}
}

// takeInStandby plans for a standby of the primary that Pacemaker does not run yet.
func (p *joinPlanner) takeInStandby(ctx context.Context) error {
	if !p.ReadPlaces(ctx) {
		return nil
	}
	settings, err := p.lackingSettings(ctx)
	if err != nil {
		return err
	}
	edits := append(p.ownEdits(p.hba().Current().Text, settings...), p.ResetEdit(ConninfoSetting))
	for _, s := range settings {
		edits = append(edits, p.ResetEdit(s.Name))
	}
	for _, e := range edits {
		p.AddEdit(e)
	}
	if err := p.compareStandby(ctx, edits); err != nil {
		return err
	}
	p.hba().CheckRuleOrder(plan.Edited{Files: p.Disk(), Edits: edits}, false)
	return p.Run(ctx, p.checkAlterSystem, p.checkOwnCommit, p.prepareNode, p.Host().TakeFromService)
}

// lackingSettings returns what a standby with a configuration of its own lacks to follow the primary, and to replace
// it.
func (p *joinPlanner) lackingSettings(ctx context.Context) ([]conftext.Setting, error) {
	if p.isUncomparedClone() { // it has the primary's configuration
		return p.clonesListening(ctx), nil
	}
	have, err := p.currentValues(ctx)
	theirs := p.source.report.Sizes
	own, sizesErr := p.DB.Settings(ctx, slices.Collect(maps.Keys(theirs))...)
	n := p.needs(p.Primitive.Params, p.Data.Control.Checksums)
	if err := errors.Join(err, sizesErr); err != nil {
		return nil, err
	}
	settings, sizes := append(p.ownListening(ctx, have, p.o.Clients), missingSettings(have, n)...), map[string]int{}
	for name := range own {
		sizes[name] = Values(own).Number(name)
	}
	for _, name := range query.SmallerSettings(sizes, theirs) {
		settings = slices.DeleteFunc(settings, func(s conftext.Setting) bool { return s.Name == name })
		settings = append(settings, conftext.Setting{
			Name: name, Value: strconv.Itoa(theirs[name]), Why: "a standby needs as much as its primary",
		})
	}
	return settings, nil
}

// prepareNode appends the steps that do not depend on the data.
func (p *joinPlanner) prepareNode(ctx context.Context) error {
	if p.login.password != "" {
		p.checkPassFile()
		p.AddEdit(p.passwordEdit())
	}
	return p.Host().Prepare(ctx, append([]string{p.Layout.DataDir}, p.source.tablespaces...))
}

// ownEdits returns the edits that turn the primary's configuration into this node's, and add more settings. rules is
// the text that pg_hba.conf has before them.
func (p *joinPlanner) ownEdits(rules string, more ...conftext.Setting) []plan.Edit {
	on := hba.Occasion{Text: rules, Primary: p.source.node, Primarys: p.source.config.hba()}
	edits := []plan.Edit{p.SettingsEdit(append(more, p.conninfo(p.source.address, p.source.conninfo)))}
	if p.usesOwnRole() {
		return append(edits, p.hba().AccessEdits(on, p.o.Clients)...)
	}
	from, path := p.source.node, p.Layout.HBAFile
	edits = append(edits, plan.Edit{
		Text: "reject replication from " + p.Node + " where the primary rejects it from " + from, Path: path,
		Shown: "# in " + shell.Word(path) + ", write " + p.Node + " for the name or address of " + from +
			" in any line that ends with reject",
		Change: func(old string) (string, error) {
			return conftext.RejectInstead(old, p.network.FieldsOf(from), p.Node), nil
		},
	})
	return append(edits, p.hba().ClientEdits(on, p.o.Clients)...)
}

// admit appends the last steps, which let Pacemaker start the standby.
func (p *joinPlanner) admit(ctx context.Context) error {
	clone := p.Primitive.Clone
	for _, a := range p.CIB.VirtualIPs(p.Primitive) {
		if !p.network.IsNear(a) {
			p.Checks.Warn(AddressCheck, "",
				a.String()+" is in none of this node's networks, so clients may not reach a primary here",
				"a node in that network", "")
		}
	}
	p.AddValidation(p.Primitive.Params)
	p.addComparison()
	p.admitVirtualIPs()
	p.addCleanup(p.Resource)
	text := "let Pacemaker start PostgreSQL on " + p.Node
	if p.CIB.AwaitsJoin(p.Primitive, p.Node) {
		p.addAdmission(text)
	}
	if p.CIB.HasOldData(clone, p.Node) { // that ban must not come back, and have the new data deleted
		p.AddAdminEpoch()
	}
	for _, change := range p.CIB.LiftJoinBans(clone, p.Node) {
		p.AddChange(text+" again", change)
	}
	if p.CIB.HasOldData(clone, p.Node) { // under the ban, a probe would start another rebuild
		p.AddOwnProbe()
	}
	if p.IsAdmitted() { // keepPacemakerOff has banned it
		p.AddChange(text+" again", crm.UnbanAfterJoin(clone, p.Node))
	}
	p.addWaitForStreaming()
	p.addLeaseDevice(ctx, true)
	if p.usesOwnRole() {
		p.Remember = p.CopyBlocks
	}
	p.Host().AdviseHolds()
	p.adviseOthers()
	return nil
}

// syncChange returns what to add to the step that admits a new node, if commits then wait for a standby in any case.
func (p *joinPlanner) syncChange() string {
	before := len(p.Databases())
	if change := diagnosis.SyncChange(p.Primitive, before, before+1); change != "" && !p.source.report.HasUsersList() {
		return "; " + change
	}
	return ""
}

// adviseOthers names the nodes that have yet to join, and those whose files do not know this node.
func (p *joinPlanner) adviseOthers() {
	var waiting, joined []string
	for _, node := range p.others() {
		switch {
		case p.CIB.VoterConstraint(p.Primitive, node) != "":
		case p.CIB.AwaitsJoin(p.Primitive, node):
			waiting = append(waiting, node)
		default:
			joined = append(joined, node)
		}
	}
	hosts := p.source.conninfo.Host()
	switch listed := p.source.address != "" || slices.Contains(strings.Split(hosts, ","), p.Node); {
	case !p.CIB.NeedsJoin(p.Primitive) && !listed:
		p.Next = append(p.Next, "add "+p.Node+" to the hosts in primary_conninfo, on "+console.OrNone(joined))
	case !listed && p.Layout.Major < pg.ReloadsConninfoMajor:
		p.Next = append(p.Next, "pgsqlms restart --pending, once pgsqlms status shows that: PostgreSQL 12 takes "+
			"other hosts in primary_conninfo only at a start")
	}
	if p.CIB.NeedsJoin(p.Primitive) && !slices.Contains(p.network.NodeAddresses(), "samenet") {
		p.Next = append(p.Next, "pgsqlms join, again on "+console.And(joined)+", so that their files name "+p.Node)
	}
	if len(waiting) > 0 {
		p.Next = append(p.Next, "pgsqlms join, on "+console.And(waiting)+", unless that is done by now")
		return
	}
	cluster := &survey.Survey{CIB: p.CIB, State: p.State, Resource: p.Primitive}
	for _, one := range diagnosis.TooFewForQuorum(cluster, append(joined, p.Node),
		p.source.report.SynchronousStandbyNames) {
		p.Checks.Warn("synchronous", "", one.Found, one.Expected, one.ToDo)
		p.Next = append(p.Next, "so that every quorum can elect a primary: "+one.ToDo)
	}
	p.Next = append(p.Next, "pgsqlms check, on every node")
}
