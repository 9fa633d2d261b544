// Package readiness finds out whether an instance could serve as the primary, and follow another one. A standby that
// streams proves neither: it opens no database, loads no library, and has logged in long ago.
package readiness

import (
	"context"
	"errors"
	"math/bits"
	"slices"
	"sync"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

// SelfTest is what can only be found out on an instance's own node. Agents publish its JSON.
type SelfTest struct {
	// with rounded numbers, so that it seldom changes
	LowSpace  []datadir.Space `json:"lowSpace,omitempty"`
	Libraries []string        `json:"libraries,omitempty"` // nil if the server has not answered
	Locales   Locales         `json:"locales,omitzero"`    // for a command that cannot ask the server
	Slots     []string        `json:"slots,omitempty"`     // the failover slots that are ready for use
	// by the node that would refuse this one as its standby
	Refusals map[string]remote.LoginRefusal `json:"refusals,omitempty"`

	Fatal string `json:"fatal,omitempty"` // if the server has not answered: the error with which it has crashed, if any
}

// RefusedBy returns the sorted nodes that refuse the login for a reason of their own. No answer is no refusal, since
// each restart of a node causes that.
func (t *SelfTest) RefusedBy() (nodes []string) {
	for node, refusal := range t.Refusals {
		if refusal.Cause != remote.LoginUnanswered && !refusal.Cause.OfAllNodes() {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// Test tests the instance, and its login at other nodes. With an error it returns what it has found.
func Test(ctx context.Context, i *pg.Instance, nodes []string) (t SelfTest, err error) {
	spaces, spaceErr := i.Space()
	for _, s := range spaces {
		if s.IsLow() && !slices.ContainsFunc(t.LowSpace, func(known datadir.Space) bool {
			return known.Device == s.Device
		}) {
			s.Free, s.FreeFiles = roundDown(s.Free), roundDown(s.FreeFiles)
			t.LowSpace = append(t.LowSpace, s)
		}
	}
	err = t.askServers(ctx, i, nodes)
	return t, errors.Join(spaceErr, err)
}

func (t *SelfTest) askServers(ctx context.Context, i *pg.Instance, nodes []string) error {
	major, err := i.Version()
	if err != nil {
		return err
	}
	conn, err := i.Connect(ctx)
	if err != nil {
		t.Fatal = i.CrashReason()
		return err
	}
	defer conn.Close()
	locales, err := ReadLocales(ctx, conn, major)
	if err != nil {
		return err
	}
	t.Locales = locales
	if t.Slots, err = readySlots(ctx, conn, major); err != nil {
		return err
	}
	if t.Libraries, err = installedLibraries(ctx, conn); err != nil || len(nodes) == 0 {
		return err
	}
	readConninfo := i.Conninfo
	if major < pg.ReloadsConninfoMajor { // a corrected one waits for the restart, which must not be refused
		readConninfo = i.ConfiguredConninfo
	}
	conninfo, err := readConninfo(ctx)
	if err == nil && !conninfo.Empty() {
		t.Refusals = tryLogins(ctx, i, conninfo, nodes)
	}
	return err
}

// readySlotsSQL leaves out a former primary's own slots, which have stood still since.
const readySlotsSQL = `
SELECT slot_name FROM pg_replication_slots
WHERE failover AND NOT temporary AND invalidation_reason IS NULL AND (synced OR NOT pg_is_in_recovery()) ORDER BY 1`

func readySlots(ctx context.Context, conn *query.Conn, major int) (names []string, err error) {
	if major < query.SlotSyncMajor {
		return nil, nil
	}
	found, err := conn.Rows(ctx, readySlotsSQL, 1)
	for _, r := range found {
		names = append(names, r[0])
	}
	return names, err
}

// roundDown keeps the five highest bits of a number, which is exact to about 6 %.
func roundDown(n uint64) uint64 {
	dropped := max(bits.Len64(n)-5, 0)
	return n >> dropped << dropped
}

func tryLogins(
	ctx context.Context, i *pg.Instance, conninfo pg.Conninfo, nodes []string,
) map[string]remote.LoginRefusal {
	found := make([]remote.LoginRefusal, len(nodes))
	var tried sync.WaitGroup
	for n, node := range nodes {
		tried.Go(func() { found[n] = i.TryStandbyLogin(ctx, conninfo, node) })
	}
	tried.Wait()
	refusals := map[string]remote.LoginRefusal{}
	for n, node := range nodes {
		if found[n].Cause != "" {
			refusals[node] = found[n]
		}
	}
	return refusals
}
