package newdata

import (
	"context"
	"time"
)

// CloneTrial finds out whether a primary would give pg_basebackup all that it needs. It runs just before data are
// removed.
type CloneTrial struct {
	Connect     func(context.Context) error // see remote.Client.TryBackup
	ConnectWait time.Duration

	// Files has the primary open its files, see Trial. tried is false if the role may not do that.
	Files func(context.Context) (all []Obstacle, tried bool, err error)

	// Backup reads a whole base backup if the files were not tried. That takes as long as the clone, so it runs only
	// with HasData.
	Backup  func(context.Context) error
	HasData bool // a failed clone would cost usable data
}

// Run returns the files on which pg_basebackup would fail, or any other reason for which it would.
func (t CloneTrial) Run(ctx context.Context) ([]Obstacle, error) {
	bounded, cancel := context.WithTimeout(ctx, t.ConnectWait)
	defer cancel()
	if err := t.Connect(bounded); err != nil {
		return nil, err
	}
	all, tried, err := t.Files(ctx)
	if err == nil && !tried && t.HasData {
		err = t.Backup(ctx)
	}
	return AgainstClone(all), err
}
