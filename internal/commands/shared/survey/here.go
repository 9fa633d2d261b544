package survey

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
)

// Here returns the part of a survey that concerns only this node. It queries Pacemaker once, or twice if node is empty,
// and no database.
func (s Surveyor) Here(ctx context.Context, node string) (Survey, error) {
	ctx, cancel := runner.WithTimeout(ctx, ToolWait)
	defer cancel()
	f := Survey{Taken: time.Now(), Node: node, StateErr: ErrNotAsked}
	var err error
	if node == "" {
		if f.Node, err = s.Cluster.NodeName(ctx); err != nil {
			return f, err
		}
	}
	if f.CIB, f.cibErr = s.Cluster.CIB(ctx); f.cibErr != nil {
		return f, f.cibErr
	}
	if f.Resource, err = s.choose(f); err != nil {
		return f, err
	}
	s.askParameters(ctx, &f)
	return f, nil
}

// Open returns this node's instance of a known resource.
func (s Surveyor) Open(ctx context.Context, r crm.Resource) (Instance, error) {
	i, err := OpenInstance(ctx, r)
	i.Hanging = s.Hanging
	return i, err
}
