package setup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/pcs"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// InitOptions are the choices of `pgsqlms init`.
type InitOptions struct {
	Resource        string // empty for the only one, or DefaultResource
	DataDir, BinDir string // empty to find them
	VirtualIP       netip.Addr
	Clients         []netip.Prefix
	Password        string // of the replication role; empty to derive one
	Sync            string // a value of the parameter sync, or SyncOff; empty for its default
	Repair          string // a value of the parameter repair; empty for its default
	RepairInPlace   bool
	Slots           bool
	Checksums       bool
	RequireTLS      bool
	Cluster         pcs.Options // without nodes, the cluster has to run
}

// SyncOff is how init spells sync=false.
const SyncOff = "off"

// DefaultResource is the name of a new resource.
const DefaultResource = "pgsqld"

// initPlanner plans `pgsqlms init`.
type initPlanner struct {
	Planner
	o InitOptions

	have      Values // the instance's settings
	receivers int    // see needs
	created   crm.NewResource
	wanted    []conftext.Setting // what init writes to postgresql.conf
}

// Init plans what makes this node's PostgreSQL the primary of a new resource.
func Init(ctx context.Context, m local.Machine, o InitOptions) (plan.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, PlanWait)
	defer cancel()
	p := &initPlanner{o: o}
	p.Machine, p.Resource, p.requireTLS = m, cmp.Or(o.Resource, DefaultResource), o.RequireTLS
	return p.Result(p.Run(ctx, p.createCluster, p.LookAtNetwork, func(ctx context.Context) error {
		if p.FindResource(o.Resource) {
			rest := p.complete
			if p.CIB.NeedsJoin(p.Primitive) {
				rest = p.finish
			}
			return p.Run(ctx, p.checkJoined, p.TakeResourcesInstance, p.CheckPrograms, rest, p.checkTLS)
		}
		return p.Run(ctx, p.findInstance, p.CheckPrograms, p.LookAtData, p.lookAtInstance, p.checkTLS, p.CheckPort,
			p.describeResource, p.prepareInstance, p.checkStart, p.handOver)
	}))
}

func (p *initPlanner) checkTLS(context.Context) error {
	if p.requireTLS {
		p.hba().CheckTLS()
	}
	return nil
}

// chosenParameters returns the parameters that the flags ask for. The others keep the agent's defaults.
func (p *initPlanner) chosenParameters() map[string]string {
	all := map[string]string{metadata.Sync: p.o.Sync, metadata.Repair: p.o.Repair}
	for name, on := range map[string]bool{
		metadata.Sync: p.o.Sync != SyncOff, metadata.RepairInPlace: p.o.RepairInPlace, metadata.Slots: p.o.Slots,
	} {
		if !on {
			all[name] = "false"
		}
	}
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	return all
}

// describeResource describes the resource that is to be created, and checks that it can be.
func (p *initPlanner) describeResource(ctx context.Context) error {
	r := crm.NewResource{Name: p.Resource, Node: p.Node, Params: p.Layout.Parameters(), Ops: recommendedOperations()}
	maps.Copy(r.Params, p.chosenParameters())
	maps.DeleteFunc(r.Params, func(_, value string) bool { return value == "" })
	if p.o.VirtualIP.IsValid() {
		r.VirtualIP, r.IPAgent = p.checkVirtualIP(ctx, p.o.VirtualIP), p.chooseIPAgent(p.o.VirtualIP)
	}
	for _, id := range []string{r.Name, r.Clone(), r.Address()} {
		if p.CIB.HasID(id) {
			p.Checks.Fail("resource", "", "the cluster has something else that is called "+id, "a free name",
				"add --resource NAME")
		}
	}
	if record := crm.PropertyName(r.Name); p.CIB.Record(r.Name) != "" {
		p.Checks.Fail("resource", "", "the cluster has the promotion record "+record+
			" of an earlier resource of that name", "none: the record names that resource's last primary",
			"only if this node has the data that count: crm_attribute --delete --name "+shell.Word(record))
	}
	for _, other := range p.CIB.Resources {
		if other.Params[metadata.PGData] == p.Layout.DataDir || other.Params[metadata.DataDir] == p.Layout.DataDir {
			p.Checks.Fail("resource", "", p.Layout.DataDir+" belongs to the resource "+other.Name, "another instance",
				"add --pgdata DIRECTORY")
		}
	}
	if optIn, set := p.CIB.Properties["symmetric-cluster"]; set && !ocf.IsTrue(optIn) && r.VirtualIP.IsValid() {
		p.Checks.Fail(AddressCheck, "", "symmetric-cluster="+optIn+", so a new virtual IP could run nowhere", "true",
			"leave out --virtual-ip, and add the virtual IP yourself")
	}
	p.created, p.newIP = r, p.o.VirtualIP
	return nil
}

// recommendedOperations returns the operations that the agent's meta-data suggest, and Pacemaker calls.
func recommendedOperations() (ops []crm.Op) {
	for _, a := range metadata.Actions() {
		if !slices.Contains([]string{metadata.MetaData, metadata.ValidateAll, metadata.Methods}, a.Name) {
			ops = append(ops, diagnosis.RecommendedOp(a))
		}
	}
	return ops
}

// handOver appends the steps of the one restart: the service stops the instance, and Pacemaker starts it.
func (p *initPlanner) handOver(ctx context.Context) error {
	r := p.created
	p.AddValidation(r.Params)
	if p.Data.postmaster != 0 {
		p.AddCheckpoint()
		p.Downtime = "PostgreSQL is restarted once. Clients are disconnected, and cannot write for about 10 s, plus " +
			"the time that its shutdown takes."
		if p.o.Sync == metadata.SyncStrict {
			p.Downtime += " After that, commits wait until another node has joined."
		}
	}
	firstDown := len(p.Steps)
	if err := p.Host().TakeFromService(ctx); err != nil {
		return err
	}
	if p.enablesChecksums() {
		p.AddProgram("turn on data checksums", &p.Layout.User, p.Layout.Program("pg_checksums"), "--enable", "-D",
			p.Layout.DataDir)
	}
	p.addSingleUserRun()
	var followers []string
	text := "create the resource " + r.Name + " with " +
		cmp.Or(describe(p.chosenParameters()), "the default parameters")
	if r.VirtualIP.IsValid() {
		followers, text = []string{r.Address()}, text+", and the virtual IP "+r.VirtualIP.Addr().String()
	}
	if slices.ContainsFunc(p.State.Nodes, func(n crm.Node) bool { return !n.Online }) {
		p.AddAdminEpoch()
	}
	p.AddChange(text, p.CIB.Create(r))
	p.AddWaitForPrimary(r.Params, followers)
	if p.Data.postmaster != 0 {
		p.MarkDown(firstDown)
	}
	p.addRole()
	p.addLoginTrial()
	p.Remember = p.CopyBlocks
	p.Host().AdviseHolds()
	p.adviseJoin(p.others())
	return nil
}

func (p *Planner) AddCheckpoint() {
	p.Steps = append(p.Steps, plan.Step{
		Text: "make a checkpoint, so that the shutdown is short", ByHand: p.SQLByHand("CHECKPOINT"),
		Timeout: plan.ShutdownWait, Do: plan.WithoutProgress(func(ctx context.Context) error {
			return p.WithConn(ctx, func(conn *query.Conn) error { return conn.Checkpoint(ctx) })
		}),
	})
}

// addSingleUserRun appends the step that writes the new settings to pg_control. The agent starts the instance as a
// standby, and a standby refuses a pg_control that has wal_level=minimal, or a higher max_connections than its own.
func (p *initPlanner) addSingleUserRun() {
	l := p.Layout
	single := runner.Cmd{
		Path: l.Program("postgres"),
		Args: []string{"--single", "-D", l.DataDir, "-c", "config_file=" + l.ConfigFile, "postgres"}, User: &l.User,
	}
	p.Steps = append(p.Steps, plan.Step{
		Text: "record the settings in pg_control, in single-user mode", ByHand: plan.ByHand(single) + " </dev/null",
		Timeout: plan.ShutdownWait,
		Do:      plan.WithoutProgress(newdata.Of(p.DB).RunSingleUser),
	})
}

// describe lists parameters as in "repair=rewind, sync=false".
func describe(params map[string]string) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(params)) {
		all = append(all, name+"="+params[name])
	}
	return strings.Join(all, ", ")
}

func (p *initPlanner) adviseJoin(nodes []string) {
	if len(nodes) > 0 {
		p.Next = append(p.Next, "pgsqlms join, on "+console.And(nodes))
	}
}

// checkJoined checks that this node has joined an existing resource.
func (p *initPlanner) checkJoined(context.Context) error {
	if !p.IsAdmitted() {
		p.Checks.Fail("resource", "", "the cluster has the resource "+p.Resource+" already", "none",
			"to add this node to it: pgsqlms join; for a second instance: create it with a port of its own, then add "+
				"--resource NAME and --pgdata DIRECTORY")
	}
	return nil
}

// finish plans what may be left once the resource exists.
func (p *initPlanner) finish(ctx context.Context) error {
	followers := p.CIB.AddressesOf(p.Primitive).IntendedFollowers()
	p.compareOptions(ctx, followers)
	if err := p.Refresh(ctx, p.o.Password, p.o.Clients, p.o.Password != ""); err != nil || p.Refused() {
		return err
	}
	p.restoreColocation()
	p.addUpdates(p.CIB.Restorations(p.Primitive, recommendedOperations())...)
	p.addUpdates(p.CIB.AddressesOf(p.Primitive).UpdateOfOwn())
	p.addLeaseDevice(ctx, false)
	p.adviseJoin(slices.DeleteFunc(p.others(), func(node string) bool { return !p.CIB.AwaitsJoin(p.Primitive, node) }))
	primary := p.Primary()
	if primary == "" && p.Primitive.Params[metadata.RemotePrimary] != "" { // a standby site promotes no node
		return nil
	}
	if primary == "" ||
		slices.ContainsFunc(followers, func(name string) bool { _, runs := p.State.On(name, primary); return !runs }) {
		p.addCleanup(append([]string{p.Resource}, followers...)...)
		p.addFirstScore()
		p.AddWaitForPrimary(p.Primitive.Params, followers)
	}
	if err := p.finishRole(ctx, primary); err != nil {
		return err
	}
	if primary == p.Node && (len(p.Steps) > 0 || p.tryLogins(ctx) != nil) || primary == "" &&
		len(p.CIB.DatabaseNodes(p.Resource)) == 1 {
		p.addLoginTrial()
	}
	return nil
}

// compareOptions warns of options that an existing resource does not have, since init leaves that as it is.
func (p *initPlanner) compareOptions(ctx context.Context, followers []string) {
	chosen := p.chosenParameters()
	for _, name := range slices.Sorted(maps.Keys(chosen)) {
		if has := cmp.Or(p.Primitive.Params[name], metadata.Default(name)); has != chosen[name] {
			p.Ignore("resource", fmt.Sprintf("it has %s=%s, and keeps that", name, has),
				chosen[name]+", as the flags say",
				"to change it: "+diagnosis.SetParameter(p.Primitive, name, chosen[name]))
		}
	}
	if a := p.o.VirtualIP; a.IsValid() && !slices.Contains(p.CIB.Addresses(followers), a.String()) {
		p.Ignore(AddressCheck, "the resource exists without "+a.String()+", and keeps its addresses",
			"that address, as the flags say",
			`to change it: docs/nodes.md#change-the-virtual-ip`)
	}
	if dir := p.o.BinDir; dir != "" && safefile.Resolve(dir) != safefile.Resolve(p.Layout.BinDir) {
		p.Ignore("resource", "it has bindir="+p.Layout.BinDir+", and keeps that", dir+", as the flags say",
			"for another major version: docs/upgrades.md; otherwise "+
				diagnosis.SetParameter(p.Primitive, metadata.BinDir, dir))
	}
	if !p.o.Checksums {
		if control, err := p.DB.Control(ctx); err != nil || control.Checksums {
			p.Ignore("checksums", "init does not turn them off in an instance that exists",
				"off, as --no-checksums says", "leave out --no-checksums")
		}
	}
	if dir := p.o.DataDir; dir != "" && dir != p.Layout.DataDir && !strings.Contains(p.Layout.StartOpts, dir+"/") {
		p.Checks.Fail("resource", "", "the cluster has the resource "+p.Resource+" already, with the data in "+
			p.Layout.DataDir, dir, "for a second instance: add --resource NAME")
	}
}
