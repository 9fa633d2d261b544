package setup

import (
	"context"
	"fmt"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
)

// checkSourceFiles refuses a primary with files on which pg_basebackup would fail.
func (p *joinPlanner) checkSourceFiles(ctx context.Context) error {
	node, user := p.source.node, p.Layout.User.Name
	all, _, err := p.trySourceFiles(ctx)
	if len(all) > 0 {
		p.Checks.Fail("files", "", diagnosis.SourceObstaclesText(all, node, user),
			"files that PostgreSQL can read: pg_basebackup would fail halfway",
			diagnosis.SourceObstacleToDo(all[0], node, user))
	}
	return err
}

// trySourceFiles returns the primary's files on which pg_basebackup would fail. tried is false if the role may not open
// them.
func (p *joinPlanner) trySourceFiles(ctx context.Context) (all []newdata.Obstacle, tried bool, err error) {
	s := &p.source
	bounded, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	rights, err := p.DB.AskRewindSource(bounded, s.sql)
	if err == nil && rights.Allowed {
		all, err = s.trial.Run(ctx, p.DB, s.sql)
	}
	if err != nil && !query.IsNoPrivilege(err) {
		return nil, false, fmt.Errorf("the files of %s could not be tried: %w", s.node, err)
	}
	return newdata.AgainstClone(all), err == nil && rights.Allowed, nil
}

// verifySource returns an error unless the primary would give a base backup. It runs just before the old contents are
// removed.
func (p *joinPlanner) verifySource(ctx context.Context, clone newdata.Clone) error {
	s := &p.source
	all, err := newdata.CloneTrial{
		Connect: func(ctx context.Context) error { return p.DB.TryBackup(ctx, s.at) }, ConnectWait: connectWait,
		Files: p.trySourceFiles,
		Backup: func(ctx context.Context) error {
			_, err := clone.Trial().Run(ctx, p.DB.Client, s.at)
			return err
		},
		HasData: !p.Data.IsVacant(),
	}.Run(ctx)
	if len(all) > 0 {
		return fmt.Errorf("%s, and nothing was removed", diagnosis.SourceObstaclesText(all, s.node, p.Layout.User.Name))
	}
	if err != nil {
		return fmt.Errorf("%s would not give pg_basebackup what it needs, and nothing was removed: %w", s.node, err)
	}
	return p.verifyTLSFiles(ctx)
}
