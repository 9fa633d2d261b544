// Package readiness finds out whether an instance could serve as the primary, and follow another one. A standby that streams proves
// neither: it opens no database, loads no library, and has logged in long ago.
package readiness

import (
	"context"
	"errors"
	"math/bits"
	"slices"
	"sync"

	"pgsqlms/internal/pg"
)

// SelfTest is what can only be found out on an instance's own node. Agents publish its JSON.
type SelfTest struct {
	LowSpace  []pg.Space                 `json:"lowSpace,omitempty"`  // with rounded numbers, so that it seldom changes
	Libraries []string                   `json:"libraries,omitempty"` // nil if the server has not answered
	Refusals  map[string]pg.LoginRefusal `json:"refusals,omitempty"`  // by the node that would refuse this one as its standby
}

// Test tests the instance, and its login at other nodes. With an error it returns what it has found. Of a login that stays open only a
// timeout is an error: a server that is down is reported as that.
func Test(ctx context.Context, i *pg.Instance, nodes []string) (t SelfTest, err error) {
	spaces, spaceErr := i.Space()
	for _, s := range spaces {
		if s.IsLow() && !slices.ContainsFunc(t.LowSpace, func(known pg.Space) bool { return known.Device == s.Device }) {
			s.Free, s.FreeFiles = roundDown(s.Free), roundDown(s.FreeFiles)
			t.LowSpace = append(t.LowSpace, s)
		}
	}
	if t.Libraries, err = installedLibraries(ctx, i); err == nil && len(nodes) > 0 {
		t.Refusals, err = tryLogins(ctx, i, nodes)
	}
	return t, errors.Join(spaceErr, err)
}

// roundDown keeps the five highest bits of a number, which is exact to about 6 %.
func roundDown(n uint64) uint64 {
	dropped := max(bits.Len64(n)-5, 0)
	return n >> dropped << dropped
}

func tryLogins(ctx context.Context, i *pg.Instance, nodes []string) (map[string]pg.LoginRefusal, error) {
	conninfo, err := i.Conninfo(ctx)
	if err != nil || conninfo.Empty() {
		return nil, err
	}
	found, errs := make([]pg.LoginRefusal, len(nodes)), make([]error, len(nodes))
	var tried sync.WaitGroup
	for n, node := range nodes {
		tried.Go(func() { found[n], errs[n] = i.TryStandbyLogin(ctx, conninfo, node) })
	}
	tried.Wait()
	refusals := map[string]pg.LoginRefusal{}
	for n, node := range nodes {
		if found[n].Cause != "" {
			refusals[node] = found[n]
		}
		if pg.IsTimeout(errs[n]) {
			err = errs[n]
		}
	}
	return refusals, err
}
