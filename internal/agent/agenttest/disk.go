package agenttest

import (
	"cmp"
	"context"
	"sync"

	"pgsqlms/internal/election"
	"pgsqlms/internal/store/recordfile"
)

// FakeDisk is a record file in memory.
type FakeDisk struct {
	mu      sync.Mutex
	stored  election.Stored
	failing error
}

func (d *FakeDisk) Read() (election.Stored, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stored, nil
}

func (d *FakeDisk) IsCopied() bool { return true }

func (d *FakeDisk) Replace(_ context.Context, _, after string) (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failing == nil {
		d.stored, err = recordfile.Decode([]byte(after))
	}
	return cmp.Or(d.failing, err)
}

// Fail makes all further writes fail with err, unless that is nil.
func (d *FakeDisk) Fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failing = err
}
