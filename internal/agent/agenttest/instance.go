package agenttest

import (
	"context"
	"os"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/hostlist"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/pg/wal"
)

// FakeInstance is a standby that answers the queries of an election.
type FakeInstance struct {
	system.Postgres
	OnEndsWithShutdown func(context.Context, wal.Position) (bool, error)

	IsPrimary bool   // it is no standby after all
	PrimaryOn string // another node whose server is a primary
}

func (f *FakeInstance) EndsWithShutdown(ctx context.Context, end wal.Position) (bool, error) {
	return f.OnEndsWithShutdown(ctx, end)
}

func (f *FakeInstance) StandbySignal() (bool, error) { return !f.IsPrimary, nil }

func (f *FakeInstance) KeptUnlogged(context.Context) (unlogged.Kept, error) {
	return unlogged.Kept{}, nil
}

func (*FakeInstance) MarkSetting(context.Context, string, string) error { return nil }

func (*FakeInstance) IsMarked(context.Context, string) (bool, error) { return false, nil }

// WALSpace finds plenty.
func (*FakeInstance) WALSpace(context.Context) (volumes.Space, error) {
	return volumes.Space{Size: 1 << 40, Free: 1 << 40}, nil
}

func (f *FakeInstance) IsRejoined() bool { return false }

func (*FakeInstance) HasGap(context.Context, datadir.ControlData) bool { return false }

func (*FakeInstance) EndsInCutRecord(context.Context) bool { return false }

func (f *FakeInstance) NewestTimeline() (wal.Timeline, error) { return 1, nil }

func (f *FakeInstance) Route(context.Context) (pg.Route, error) { return pg.Route{}, nil }

func (f *FakeInstance) Hosts(context.Context) (hostlist.List, error) { return hostlist.List{}, nil }

func (f *FakeInstance) Control(context.Context) (datadir.ControlData, error) {
	return datadir.ControlData{}, nil
}

func (f *FakeInstance) ConfiguredConninfo(ctx context.Context) (pg.Conninfo, error) {
	return pg.New(pg.Config{PGData: os.DevNull, User: testUser}).ReadConninfo(ctx, "host=vip")
}

func (f *FakeInstance) IsPrimaryAt(_ context.Context, c pg.Conninfo, _ string) bool {
	return c.Host() == f.PrimaryOn
}

func (f *FakeInstance) SelfTest(context.Context, []string) (readiness.SelfTest, error) {
	return readiness.SelfTest{}, nil
}

// DemandTLS finds no line to remove.
func (*FakeInstance) DemandTLS(context.Context, settings.TLSDemand, settings.Nodes) (settings.TLSChange, error) {
	return settings.TLSChange{}, nil
}

// UnrelatedFiles finds none.
func (*FakeInstance) UnrelatedFiles(context.Context, pg.UserFiles) (pg.UserFiles, error) {
	return pg.UserFiles{}, nil
}

func (*FakeInstance) TablespacesToReplay(context.Context) ([]string, error) { return nil, nil }

// KeepBlocks finds no block.
func (*FakeInstance) KeepBlocks(context.Context, blocks.Member) (blocks.Change, error) {
	return blocks.Change{}, nil
}

// Follow finds no change.
func (*FakeInstance) Follow(context.Context, follow.Member) (follow.Result, error) {
	return follow.Result{}, nil
}

func (*FakeInstance) AlteredAt(context.Context) time.Time { return time.Time{} }

// ClearReplay finds no reader.
func (*FakeInstance) ClearReplay(context.Context, func() bool) (int, error) { return 0, nil }

func (f *FakeInstance) HostNames(context.Context, []string) ([]string, error) { return nil, nil }
