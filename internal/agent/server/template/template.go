// Package template keeps the lines of init and join in force when a template has removed them; see package blocks.
package template

import (
	"context"
	"errors"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/sys/runner"
)

// Keeper keeps those lines. No failure here fails an action.
type Keeper struct {
	action.Env
	State state.Section[State]
	Nodes *peers.TopologyReader
}

// State is this package's part of the state file.
type State struct {
	// When a monitor has last failed to keep the blocks in force, and whether the server has yet to read a change.
	BlocksFailedAt  time.Time `json:"blocksFailed,omitzero"`
	BlocksReloadDue bool      `json:"blocksReloadDue,omitempty"`
}

// Settings is a server.SettingsKeeper, which documents the methods.
type Settings interface {
	RewriteRules(ctx context.Context)
	Reload(ctx context.Context) error
}

// blocksShare is the part of an action's remaining time that the blocks may take.
const blocksShare = 1.0 / 3

// blocksPause is how long monitors leave the blocks alone after a failure, since a new attempt may start postgres.
const blocksPause = 10 * time.Second

// Keep puts the lines in force for the next start or reload.
func (k *Keeper) Keep(ctx context.Context) {
	if _, err := k.keepBlocks(ctx); err != nil {
		k.warnOfBlocks(err)
	}
}

// Monitor is Keep for a running server.
//
// It may run during a vote. It never ends a WAL receiver that has the block's primary_conninfo, and a hold stops the
// startup process of a standby that has none.
func (k *Keeper) Monitor(ctx context.Context, settings Settings) {
	last := k.State.Get()
	if system.Within(k.Host, last.BlocksFailedAt, blocksPause) {
		return
	}
	change, err := k.keepBlocks(ctx)
	if change.Rules { // the rules for all nodes are lost too, and may have forbidden a reload
		settings.RewriteRules(ctx)
	}
	reloadDue := last.BlocksReloadDue || change.NeedsReload()
	if reloadDue {
		reloadDue = settings.Reload(ctx) != nil
	}
	k.State.Update(func(s *State) {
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

// HasFailed reports whether the last attempt of a monitor has failed.
func (k *Keeper) HasFailed() bool { return !k.State.Get().BlocksFailedAt.IsZero() }

// ValueOf returns the value that the block of postgresql.conf has, or had, for a setting; empty if none is known.
func (k *Keeper) ValueOf(name string) string {
	c, _ := blocks.ReadCopy(k.Host.BlockCopy(k.Req.Instance), k.Conf.DataDir) // Monitor reports that error
	return c.ValueOf(name)
}

func (k *Keeper) warnOfBlocks(err error) {
	k.Log.Warnf("the lines of init and join may not be in force here: %v", err)
}

func (k *Keeper) keepBlocks(ctx context.Context) (blocks.Change, error) {
	if k.Req.Node() == "" {
		return blocks.Change{}, nil
	}
	ctx, cancel := timing.Part(ctx, blocksShare)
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

func (k *Keeper) otherNodes(ctx context.Context) (others []string, err error) {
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
