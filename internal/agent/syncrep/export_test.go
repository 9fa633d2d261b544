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

func (c *Changer) EnoughHaveStored(
	ctx context.Context, record election.Record, have election.Rule, want election.Rule,
) (bool, error) {
	return c.enoughHaveStored(ctx, record, have, want)
}

func (c *Changer) InForceSince(ctx context.Context, record election.Record, have election.Rule) wal.LSN {
	return c.inForceSince(ctx, record, have)
}

// KeepList is keepList for the primary that the record names.
func (c *Changer) KeepList(ctx context.Context, status query.Status, record *election.Record) error {
	return c.keepList(ctx, record.Node, status, record.History, record, nil)
}

func (c *Changer) MakeDurable(ctx context.Context, proposed election.Record) error {
	return c.makeDurable(ctx, proposed)
}

func (c *Changer) MayChangeList(ctx context.Context, have election.Rule) bool {
	return c.mayChangeList(ctx, have)
}

// ContinueProposed continues a change whose record is written and published.
func (c *Changer) ContinueProposed(
	ctx context.Context, record election.Record, have, want election.Rule,
) (Stage, error) {
	return c.runChange(ctx, Proposed, &plan{Have: have, Want: want, record: record})
}

func (c *Changer) WantedRule(
	ctx context.Context, self string, status query.Status, record *election.Record, have election.Rule,
	stopped []string,
) (election.Rule, error) {
	return c.wantedRule(ctx, self, status, record, have, stopped)
}

func (c *Changer) Cascading(ctx context.Context, have election.Rule, streams ...string) []string {
	return c.cascading(ctx, have, streams)
}

func (c *Changer) NeedsReorder(setting string, want election.Rule) bool {
	return c.needsReorder(setting, want)
}

func (c *Changer) KeepMajority(ctx context.Context, record *election.Record) bool {
	return c.keepMajority(ctx, record, query.Status{})
}
