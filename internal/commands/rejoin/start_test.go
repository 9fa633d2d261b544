package rejoin

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
)

// Pacemaker's probe overlaps a rewind in place, unless it would start the repair process beside a person's rejoin.
func TestRewindInPlaceClearsFailuresEarly(t *testing.T) {
	for name, c := range map[string]struct {
		repair           string
		automatic, early bool
	}{
		"a person":               {metadata.RepairOff, false, true},
		"a person, repair is on": {metadata.RepairRewind, false, false},
		"the repair process":     {metadata.RepairRewind, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newNoCopyFixture(t)
			w.r.automatic, w.r.found.Resource.Params[metadata.Repair] = c.automatic, c.repair
			w.r.found.Disk.State = datadir.StateInProduction
			w.r.plan = planRejoin(w.r.found, rejoinOptions{inPlace: true})
			w.setRewindScript(`touch "$d/rewinds"; echo "pg_rewind: error: could not connect to server" >&2; exit 1`)
			// until its timeout
			w.Tool("crm_resource", `until [ -e "$d/rewinds" ]; do sleep 0.01; done; touch "$d/cleaned"`)
			_, err := w.r.execute(t.Context(), nil)
			require.NoError(t, err)
			before, _, cleared := strings.Cut(w.Calls(), "crm_resource --cleanup --resource pgsqld --node n1\n")
			require.Equal(t, c.early, cleared, w.out.String())
			if cleared {
				require.Contains(t, before, "cibadmin --create")
				require.Contains(t, before, "postgres --single")
				require.FileExists(t, filepath.Join(w.Dir, "cleaned"), "pg_rewind does not wait for it")
			}
		})
	}
}

func TestRejoinWaitsWhileACloneReplays(t *testing.T) {
	for replay, waits := range map[time.Duration]time.Duration{time.Hour: time.Hour, 30 * time.Hour: 24 * time.Hour} {
		commandtest.InBubble(t, func(t *testing.T) {
			w := newRejoinFixture(t)
			began := time.Now()
			w.r.askSelf = func(context.Context) (query.Report, error) {
				return query.Report{}, &pgconn.PgError{Code: "57P03"}
			}
			w.r.askReplay = func(context.Context) (string, error) {
				return fmt.Sprintf("%024X", int64(min(time.Since(began), replay)/time.Minute)), nil
			}
			w.r.found.Restore, w.r.Every, w.r.crm = "false", 2*time.Minute, silentCluster{w.r.crm}
			w.r.askPrimary = func(context.Context, assess.Facts) survey.Answer { return commandtest.NoAnswer(io.EOF) }
			require.ErrorContains(t, w.r.awaitStreaming(t.Context()), "not within")
			require.Greater(t, time.Since(began), waits)
			require.Less(t, time.Since(began), waits+time.Hour)
		})
	}
}

// silentCluster does not tell its state.
type silentCluster struct{ Cluster }

func (silentCluster) State(context.Context) (crm.State, error) { return crm.State{}, io.EOF }
