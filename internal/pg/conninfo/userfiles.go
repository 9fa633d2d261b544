package conninfo

import (
	"context"
	"slices"
	"sync"

	"pgsqlms/internal/pg/libpq"
)

// UserFiles are files in the system user's ~/.postgresql. libpq takes them for the nodes, too, although they may be
// meant for a database elsewhere.
type UserFiles = libpq.UserFiles

// UserFiles returns those that exist, and that c does not ask for.
func (cl Client) UserFiles(ctx context.Context, c Conninfo) (UserFiles, error) {
	return cl.libpqClient(ctx).UserFiles(c.values)
}

// Unrelated returns the UserFiles that libpq must ignore to log in with TLS at the servers of c. ignored is the choice
// so far. That changes only if a server refuses a login by it, and accepts one by another choice. So a client
// certificate that a server needs is kept. Without such files, no server is asked.
func (cl Client) Unrelated(ctx context.Context, c Conninfo, ignored UserFiles) (UserFiles, error) {
	found, err := cl.UserFiles(ctx, c)
	if err != nil || found == (UserFiles{}) || c.AvoidsTLS() {
		return UserFiles{}, err
	}
	servers, err := c.values.Servers()
	if err != nil {
		return UserFiles{}, err
	}
	choices := choicesAfter(ignored, found)
	needed := make([]int, len(servers))
	ctx, enough := context.WithCancel(ctx) // another server may be down
	defer enough()
	var tried sync.WaitGroup
	for server := range servers {
		tried.Go(func() {
			works := func(choice UserFiles) bool { return cl.logsIn(ctx, c.RequiringTLS(), server, choice) }
			if needed[server] = max(0, slices.IndexFunc(choices, works)); needed[server] > 0 {
				enough()
			}
		})
	}
	tried.Wait()
	return choices[slices.Max(needed)], nil
}

// choicesAfter returns the choices among the files that were found. The present one is first, and small changes come
// next. A root certificate is never taken back, because no server needs it.
func choicesAfter(present, found UserFiles) (choices []UserFiles) {
	for _, identity := range []bool{present.Identity, !present.Identity} {
		for _, roots := range []bool{present.Roots, true} {
			if choice := found.And(UserFiles{Roots: roots, Identity: identity}); !slices.Contains(choices, choice) {
				choices = append(choices, choice)
			}
		}
	}
	return choices
}

// logsIn reports whether one of the servers of c accepts a replication connection.
func (cl Client) logsIn(ctx context.Context, c Conninfo, server int, ignored UserFiles) bool {
	configs, err := cl.primaryConfigs(ctx, c, ignored)
	if err != nil {
		return false
	}
	conn, err := Open(ctx, configs[server])
	if err == nil {
		_ = conn.Close(ctx) // the login has succeeded
	}
	return err == nil
}
