package survey

import (
	"context"
	"fmt"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// Instance is this node's instance of a resource. pg.Instance is not embedded, so that all queries go through
// hanging.go, which guards against hung storage.
type Instance struct {
	Instance  *pg.Instance // nil if the resource's parameters are wrong
	User      runner.User
	DataDir   string
	BinDir    string
	StartOpts string
	Hanging   *Hanging // shared with the Surveyor
}

// Parameters returns the resource's parameters, with the agent's defaults for those that are not set.
func Parameters(r crm.Resource) parameters.Parameters {
	return parameters.Read(func(name string) string { return r.Params[name] })
}

// OpenError means that the resource's parameters do not identify an instance, so nothing was queried and nothing is
// known.
type OpenError struct {
	Parameter string // the unusable parameter; empty if a rule leaves the values undecided
	Err       error
}

func (e OpenError) Error() string { return e.Err.Error() }
func (e OpenError) Unwrap() error { return e.Err }

func wrongParameter(r crm.Resource, name string, why error) error {
	return OpenError{Parameter: name, Err: fmt.Errorf("parameter %s of %s: %w", name, r.Name, why)}
}

// OpenInstance builds the local instance from the resource's parameters. It does not query it yet.
func OpenInstance(ctx context.Context, r crm.Resource) (Instance, error) {
	if err := undecided(r); err != nil {
		return Instance{}, OpenError{Err: err}
	}
	p := Parameters(r)
	for _, w := range p.Wrong {
		if slices.Contains(locatingParameters, w.Name) {
			return Instance{},
				wrongParameter(r, w.Name, fmt.Errorf("found %q, expected %s", w.Value, parameters.Expected(w.Name)))
		}
	}
	ctx, cancel := runner.WithTimeout(ctx, LookWait)
	defer cancel()
	user, err := runner.LookupUser(ctx, p.SystemUser)
	if err != nil {
		return Instance{}, wrongParameter(r, metadata.SystemUser, err)
	}
	if user.UID == 0 {
		return Instance{}, wrongParameter(r, metadata.SystemUser,
			fmt.Errorf("found %q, which is root: expected the owner of the data, with whose rights they are read",
				user.Name))
	}
	instance := pg.New(pg.Config{
		BinDir: p.BinDir, PGData: p.PGData, DataDir: p.DataDir, Host: p.Host, Port: p.Port,
		StartOpts: p.StartOpts, User: user, Superuser: p.Superuser,
	})
	return Instance{Instance: instance, User: user, DataDir: p.DataDir, BinDir: p.BinDir, StartOpts: p.StartOpts}, nil
}

// locatingParameters are the parameters that locate an instance.
var locatingParameters = []string{metadata.BinDir, metadata.PGData, metadata.DataDir, metadata.PGPort}
