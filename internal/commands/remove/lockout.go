package remove

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/text/console"
)

// A removed machine keeps the password of the nodes' role, and can derive it again from Corosync's key. A new password
// would not reach a node that is down. So every node rejects that role from the machine's addresses, by rules in the
// resource's parameter settings. `pgsqlms join` on a machine with such an address drops its rule.

const passwordPage = "docs/security.md#rotate-the-replication-password"

// access is what is known of the machine's way into the databases.
type access struct {
	lockOuts []conftext.LockOut // the rules that close it
	isOpen   bool               // some of them are not known to be in force
	unknown  error              // why there are none
}

func (r *remover) lookAtAccess(ctx context.Context) (a access) {
	role, err := r.last.nodesRole(ctx)
	if err != nil {
		return access{unknown: err}
	}
	of := r.s.Cluster.LinkReader()(ctx)
	known := names.Default.Known(ctx, r.last.CIB.NodeNames)
	for _, from := range r.last.ownAddresses(func(node string) []netip.Addr {
		return slices.Concat(known[node].Addresses, of[node], r.last.Topology.Node(node).Addresses)
	}) {
		a.lockOuts = append(a.lockOuts, conftext.LockOut{Role: role, From: from})
	}
	if len(a.lockOuts) == 0 {
		return access{unknown: errors.New("neither its name nor Corosync gives an address that only it has")}
	}
	a.isOpen = !r.last.hasStored(a.lockOuts) || r.last.stillAdmitted(ctx, a.lockOuts, false) != nil
	return a
}

// nodesRole returns the role as which the nodes log in to each other.
func (r removal) nodesRole(ctx context.Context) (string, error) {
	own, err := r.PrimaryConninfo(ctx)
	return cmp.Or(own.Value("user"), r.Instance.User.Name), err
}

// ownAddresses returns the node's addresses, without any that another node may use, such as a virtual IP.
func (r removal) ownAddresses(of func(node string) []netip.Addr) (own []netip.Addr) {
	plain := func(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }
	taken := r.CIB.ResourceIPs()
	for _, node := range r.others() {
		for _, a := range of(node) {
			taken = append(taken, plain(a))
		}
	}
	for _, a := range of(r.node) {
		if a = plain(a); a.IsValid() && !a.IsLoopback() && !slices.Contains(taken, a) {
			own, taken = append(own, a), append(taken, a)
		}
	}
	return own
}

func (r removal) hasStored(lockOuts []conftext.LockOut) bool {
	list, _ := settings.Parse(survey.Parameters(r.Resource).Settings) // ChangeLockOuts reports the error
	stored := list.LockOuts()
	return !slices.ContainsFunc(lockOuts, func(l conftext.LockOut) bool { return !slices.Contains(stored, l) })
}

// stillAdmitted returns an error unless each other instance is stopped, or has the rules and no session from the
// machine. With end, it ends such sessions.
func (r removal) stillAdmitted(ctx context.Context, lockOuts []conftext.LockOut, end bool) error {
	// An agent may have written the file, and not reloaded it yet. A primary is shown again after its next monitor.
	if len(r.State.UnderWay(r.Resource.Name)) > 0 || r.Primary == "" || r.PrimaryAwaitingMonitor() != "" {
		return errors.New("no node is the primary, or an action is pending")
	}
	answers := survey.AskEachInstance(ctx, &r.Survey, func(ctx context.Context, conn *query.Conn) (any, error) {
		return nil, checkLockedOut(ctx, conn, lockOuts, end)
	})
	for _, node := range r.others() {
		answer, asked := answers[node]
		if _, err := answer.Get(); asked && err != nil {
			return fmt.Errorf("on %s: %w", node, err)
		}
		if !asked && !r.isOffline(node) && !r.State.IsStopped(r.Resource.Name, node) {
			return errors.New("PostgreSQL on " + node + " does not answer")
		}
	}
	return nil
}

func checkLockedOut(ctx context.Context, conn *query.Conn, lockOuts []conftext.LockOut, end bool) error {
	rules, err := settings.ReadRules(ctx, conn)
	if query.IsNoPrivilege(err) { // a role that was made by hand; the agent reports rules that it cannot apply
		rules, err = nil, nil
	}
	if err != nil {
		return err
	}
	for _, l := range lockOuts {
		listed := func(r settings.Rule) bool { return r.Listed() == conftext.ListedAs(l.Line()) }
		if len(rules) > 0 && !slices.ContainsFunc(rules, listed) {
			return fmt.Errorf("pg_hba.conf does not reject %s yet", l.From)
		}
		if found, err := conn.SessionsFrom(ctx, l.Role, l.From, end); err != nil || found {
			return cmp.Or(err, fmt.Errorf("%s still has a session", l.From))
		}
	}
	return nil
}

func (p *planner) planLockOut() {
	a := p.host.access
	if a.unknown != nil {
		p.plan.Checks.Warn("access", p.node, "it cannot be shut out: "+console.FirstLine(a.unknown),
			"that a removed machine cannot read the database", "change the password: "+passwordPage)
	}
	if !a.isOpen {
		return
	}
	var addresses []string
	for _, l := range a.lockOuts {
		addresses = append(addresses, l.From.String())
	}
	p.plan.Steps = append(p.plan.Steps, fmt.Sprintf("every node rejects the role %s from %s, and ends those sessions; "+
		"pgsqlms join there undoes that", a.lockOuts[0].Role, console.And(addresses)))
}

// lockOut has every node reject the machine. A node whose PostgreSQL is down does so from its next start on.
func (r *remover) lockOut(ctx context.Context) error {
	lockOuts := r.access.lockOuts
	if !r.access.isOpen {
		return nil
	}
	r.Say("waits until every running node rejects %s", r.v.Node)
	if !r.last.hasStored(lockOuts) {
		err := procedure.Change(ctx, func(ctx context.Context) error {
			return setup.ChangeLockOuts(ctx, r.s.Cluster, r.last.Resource.Name, lockOuts, nil)
		})
		if err != nil {
			return err
		}
	}
	return r.AwaitCluster(ctx, r.s, procedure.StreamWait, r.v.Node+" may still read the database",
		func(ctx context.Context, d *diagnosis.Diagnosis) (missing, fatal error) {
			return removal{d, r.v.Node}.stillAdmitted(ctx, lockOuts, true), nil
		})
}
