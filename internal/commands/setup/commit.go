package setup

import (
	"context"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
)

// refuseLowered refuses a node's synchronous_commit if its commits would not wait for a standby's flush, and reports
// whether it has.
func (p *Planner) refuseLowered(node, value, todo string) bool {
	risk := settings.Caution(query.CommitSetting, value)
	if risk != "" {
		p.Checks.Fail("synchronous", node, risk, diagnosis.ExpectedCommit, todo)
	}
	return risk != ""
}

// raiseCommit is the remedy for an instance that the cluster does not run yet.
const raiseCommit = "set " + query.CommitSetting + " = on in this node's configuration, and lower it only for the " +
	"roles whose commits may be lost"

// checkCommit checks the instance that init takes, unless replication is to be asynchronous.
func (p *initPlanner) checkCommit() {
	async := "add --sync off"
	if p.have[query.StandbyNamesSetting] != "" {
		async += ", and empty " + query.StandbyNamesSetting
	} else if p.o.Sync == SyncOff {
		return
	}
	p.refuseLowered("", p.have[query.CommitSetting], raiseCommit+"; or, for asynchronous replication, "+async)
}

// isSynchronous reports whether the commits of the cluster that this node joins are meant to wait for a standby.
func (p *joinPlanner) isSynchronous() bool {
	record, _ := p.PromotionRecord() // without one, the primary's list decides
	return record.Synchronous() || p.source.report.SynchronousStandbyNames != ""
}

// checkSourceCommit checks the values that the primary has, and that a clone would get. A rebuild is not refused: no
// person attends it, and the primary needs its standbys.
func (p *joinPlanner) checkSourceCommit(inFiles string) {
	if p.o.Rebuild || !p.isSynchronous() {
		return
	}
	running, todo := p.source.config.running.Settings[query.CommitSetting].Value, diagnosis.CommitToDo(p.Primitive)
	if !p.refuseLowered(p.source.node, running, todo) {
		p.refuseLowered(p.source.node, inFiles, todo)
	}
}

// checkOwnCommit checks a standby that keeps its configuration.
func (p *joinPlanner) checkOwnCommit(ctx context.Context) error {
	if !p.isSynchronous() {
		return nil
	}
	value, err := p.DB.Setting(ctx, query.CommitSetting)
	p.refuseLowered(p.Node, value, raiseCommit+"; or "+diagnosis.AsynchronousToDo(p.Primitive))
	return err
}
