package survey

import (
	"context"
	"fmt"
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
)

// The parameters that locate this node's instance must be those that the agent gets here. Otherwise the commands would
// look at another data directory, and rejoin would rebuild that one.

// askParameters sets the resource's parameters to those for this node. It asks Pacemaker if a rule affects them, or if
// Certain is set.
func (s Surveyor) askParameters(ctx context.Context, f *Survey) {
	f.Resource = f.CIB.On(f.Node, f.Resource)
	if f.FromDisk || f.Node == "" || !f.Resource.ByRule && !s.Certain {
		return
	}
	ctx, cancel := runner.WithTimeout(ctx, ToolWait)
	defer cancel()
	if given, err := s.Cluster.Parameters(ctx, f.Resource.Name, f.Node); err == nil {
		f.Resource.Params, f.Resource.Undecided = given, nil
	}
}

// undecided returns an error if a rule leaves a parameter's value unknown.
func undecided(r crm.Resource) error {
	if len(r.Undecided) == 0 {
		return nil
	}
	return fmt.Errorf("%s of %s on this node is not known: a rule decides it, and Pacemaker does not say how; to do: "+
		"start Pacemaker here, or, where it is older than 2.1, set it without a rule",
		strings.Join(r.Undecided, ", "), r.Name)
}
