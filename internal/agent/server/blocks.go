package server

import (
	"context"
	"errors"
	"strings"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/sys/runner"
)

// blocksPause is how long monitors leave the blocks alone after a failure, since a new attempt may start postgres.
const blocksPause = 10 * time.Second

// KeepBlocks puts the lines of init and join in force for the next start, if a template has removed them.
func (k *SettingsKeeper) KeepBlocks(ctx context.Context) {
	if _, err := k.keepBlocks(ctx); err != nil {
		k.warnOfBlocks(err)
	}
}

// MonitorBlocks is KeepBlocks for a running server.
//
// It may run during a vote. It never ends a WAL receiver that has the block's primary_conninfo, and a hold stops the
// startup process of a standby that has none.
func (k *SettingsKeeper) MonitorBlocks(ctx context.Context) {
	last := k.State.Get()
	if system.Within(k.Host, last.BlocksFailedAt, blocksPause) {
		return
	}
	change, err := k.keepBlocks(ctx)
	if change.Rules { // the rules for all nodes are lost too, and may have forbidden a reload
		k.State.Update(func(s *SettingsState) { s.RulesCheckedAt = time.Time{} })
		k.Write(ctx)
	}
	reloadDue := last.BlocksReloadDue || change.NeedsReload()
	if reloadDue {
		reloadDue = k.Reload(ctx) != nil
	}
	k.State.Update(func(s *SettingsState) {
		// a change that has taken too long may have been made
		s.BlocksReloadDue = reloadDue || errors.Is(err, runner.ErrGivenUp)
		if s.BlocksFailedAt = (time.Time{}); err != nil {
			s.BlocksFailedAt = k.Host.Now()
		}
	})
	if err != nil && last.BlocksFailedAt.IsZero() {
		k.warnOfBlocks(err)
	}
}

func (k *SettingsKeeper) warnOfBlocks(err error) {
	k.Log.Warnf("the lines of init and join may not be in force here: %v", err)
}

func (k *SettingsKeeper) keepBlocks(ctx context.Context) (blocks.Change, error) {
	if k.Req.Node() == "" {
		return blocks.Change{}, nil
	}
	ctx, cancel := timing.Part(ctx, 1.0/settingsShare)
	defer cancel()
	change, err := k.DB.KeepBlocks(ctx, blocks.Member{
		Name: k.Req.Node(), CopyPath: k.Host.BlockCopy(k.Req.Instance),
		Others: func() ([]string, error) { return k.otherNodes(ctx) },
		System: func() (string, error) {
			stored, err := k.Host.RecordFile(k.Req.Instance).Read()
			return stored.System, err
		},
	})
	if len(change.Added) > 0 {
		k.Log.Warnf("postgresql.conf has lost the block of init and join, so postgresql.auto.conf now sets %s",
			strings.Join(change.Added, ", "))
	}
	if len(change.Removed) > 0 {
		k.Log.Infof("postgresql.auto.conf no longer sets %s for the block of init and join",
			strings.Join(change.Removed, ", "))
	}
	if change.Rules {
		k.Log.Warnf("pg_hba.conf had lost the rules of init and join, and has got them back; to do: add them to the " +
			"template of that file")
	}
	return change, err
}

func (k *SettingsKeeper) otherNodes(ctx context.Context) (others []string, err error) {
	nodes, err := k.Nodes.Recent(ctx)
	if len(nodes) == 0 { // otherwise the last answer holds
		return nil, err
	}
	for _, n := range nodes {
		if n.Name != k.Req.Node() {
			others = append(others, n.Name)
		}
	}
	return others, nil
}
