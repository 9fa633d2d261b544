package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// ChangeLockOuts adds and drops rules in a resource's parameter settings, which each agent applies before it starts
// PostgreSQL. It raises admin_epoch first, or the CIB of a node that returns could undo the change.
func ChangeLockOuts(ctx context.Context, cluster *crm.Cluster, resource string, add, drop []conftext.LockOut) error {
	if err := cluster.RaiseAdminEpoch(ctx); err != nil {
		return err
	}
	cib, err := cluster.CIB(ctx)
	if err != nil {
		return err
	}
	r, _ := cib.Resource(resource) // without it, the write fails
	list, err := settings.Parse(ParametersOf(r.Params).Settings)
	if err == nil {
		list, err = list.WithLockOuts(add, drop)
	}
	if err != nil {
		return fmt.Errorf("parameter %s: %w", metadata.Settings, err)
	}
	return cluster.SetParameter(ctx, resource, metadata.Settings, list.String())
}

// ownLockOuts returns the rules by which `pgsqlms remove` has shut out an address that this machine has.
func (p *joinPlanner) ownLockOuts() []conftext.LockOut {
	list, _ := settings.Parse(ParametersOf(p.Primitive.Params).Settings) // no node applies unreadable rules
	return slices.DeleteFunc(list.LockOuts(), func(l conftext.LockOut) bool {
		return !names.Networks(p.network.Own).HasAny(l.From)
	})
}

// letInAgain plans the step that drops those rules. The rest of the join depends on the primary's answers.
func (p *joinPlanner) letInAgain(own []conftext.LockOut) {
	var byHand []string
	for _, l := range own {
		byHand = append(byHand, shell.Line("pgsqlms", "config", "hba", "remove", "--resource", p.Resource, l.Line()))
	}
	p.Add("let the nodes admit this machine again, which pgsqlms remove has shut out", strings.Join(byHand, "\n"),
		func(ctx context.Context) error { return ChangeLockOuts(ctx, p.Cluster, p.Resource, nil, own) })
	if p.source.node = p.Primary(); p.source.node != p.Node {
		p.Steps[len(p.Steps)-1].Until = p.isRejected
	}
	p.Preparing, p.OpenEnded = len(p.Steps), true
	deleted := "an instance without user data is replaced by a clone"
	if p.o.DiscardData {
		deleted = "everything in " + p.Layout.DataDir + " is deleted, as --discard-data asks"
	}
	p.Steps = append(p.Steps, plan.Step{
		Text: "ask the primary, and join by the steps that are shown then: " + deleted, ByHand: "pgsqlms join",
	})
}

// isRejected is the condition that the primary's pg_hba.conf does not reject this node. The next plan reports any other
// error. After the reload, Pacemaker shows no primary until its next monitor.
func (p *joinPlanner) isRejected(ctx context.Context) (missing, fatal error) {
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	conn, err := p.connectToPrimary(ctx)
	if err == nil {
		conn.Close()
	}
	if query.IsAuth(err) && query.SQLState(err) != query.CodeInvalidPassword {
		return err, nil
	}
	now, err := p.Cluster.State(ctx)
	if err != nil || len(now.UnderWay(p.Resource)) > 0 || len(now.Promoted(p.Resource)) != 1 {
		return cmp.Or(err, errors.New("no node is the only primary, or an action is pending")), nil
	}
	return nil, nil
}
