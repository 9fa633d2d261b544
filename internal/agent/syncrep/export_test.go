package syncrep

import (
	"context"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

const (
	ProbeInterval = probeInterval
)

func (sy *Keeper) EnoughHaveStored(
	ctx context.Context, record election.Record, have election.Rule, want election.Rule,
) (bool, error) {
	return sy.enoughHaveStored(ctx, record, have, want)
}

func (sy *Keeper) InForceSince(ctx context.Context, record election.Record, have election.Rule) wal.LSN {
	return sy.inForceSince(ctx, record, have)
}

// KeepList is keepList for the primary that the record names.
func (sy *Keeper) KeepList(ctx context.Context, status query.Status, record *election.Record) error {
	return sy.keepList(ctx, record.Node, status, record.History, record, nil)
}

func (sy *Keeper) MakeDurable(ctx context.Context, proposed election.Record) error {
	return sy.makeDurable(ctx, proposed)
}

func (sy *Keeper) MayChangeList(ctx context.Context, have election.Rule) bool {
	return sy.mayChangeList(ctx, have)
}

// ContinueProposed continues a change whose record is written and published.
func (sy *Keeper) ContinueProposed(
	ctx context.Context, record election.Record, have, want election.Rule,
) (Stage, error) {
	return sy.runChange(ctx, Proposed, &plan{Change: Change{Have: have, Want: want}, record: record})
}

func (sy *Keeper) WantedRule(
	ctx context.Context, self string, status query.Status, record *election.Record, have election.Rule,
	stopped []string,
) (election.Rule, error) {
	return sy.wantedRule(ctx, self, status, record, have, stopped)
}

func (sy *Keeper) Cascading(ctx context.Context, have election.Rule, streams ...string) []string {
	return sy.cascading(ctx, have, streams)
}

func (sy *Keeper) NeedsReorder(setting string, want election.Rule) bool {
	return sy.needsReorder(setting, want)
}

func (sy *Keeper) KeepMajority(ctx context.Context, record *election.Record) bool {
	return sy.keepMajority(ctx, record, query.Status{})
}
