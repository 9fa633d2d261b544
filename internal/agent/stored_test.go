package agent

import (
	"cmp"
	"context"
	"sync"

	"pgsqlms/internal/election"
	"pgsqlms/internal/recordfile"
)

// fakeDisk is a node's file in memory.
type fakeDisk struct {
	mu      sync.Mutex
	stored  election.Stored
	failing error
}

func (d *fakeDisk) Read() (election.Stored, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stored, nil
}

func (d *fakeDisk) IsCopied() bool { return true }

func (d *fakeDisk) Replace(_ context.Context, _, after string) (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failing == nil {
		d.stored, err = recordfile.Decode([]byte(after))
	}
	return cmp.Or(d.failing, err)
}
