package settings

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
)

// controlLabels are the settings that must be at least as high on a standby as on its primary, with pg_controldata's label for the
// primary's value.
var controlLabels = List{
	"max_connections":           "max_connections setting",
	"max_worker_processes":      "max_worker_processes setting",
	"max_wal_senders":           "max_wal_senders setting",
	"max_prepared_transactions": "max_prepared_xacts setting",
	"max_locks_per_transaction": "max_locks_per_xact setting",
}

// ApplyBeforeStart is Apply for an instance that is about to start as a standby. PostgreSQL refuses that with less than the primary
// had where its WAL ends (CheckRequiredParameterValues in xlogrecovery.c). So a setting such as max_connections gets at least that
// value, and Apply has to follow once the server runs. The lower value then waits for a restart.
func ApplyBeforeStart(ctx context.Context, c pg.Config, wanted List) (Change, error) {
	before, err := readAutoConf(c)
	if err != nil {
		return Change{}, err
	}
	limited := slices.DeleteFunc(Names(wanted, before.notes().Applied), func(name string) bool { return controlLabels[name] == "" })
	if len(limited) == 0 {
		return Apply(ctx, c, wanted)
	}
	least, err := primaryValues(ctx, c, limited)
	if err != nil {
		return Change{}, err
	}
	change, err := Apply(ctx, c, wanted)
	if err != nil {
		return change, err
	}
	values, err := pg.New(c).Settings(ctx, limited...)
	if err != nil {
		return change, err
	}
	raised := List{}
	for name, value := range values {
		if n, _ := strconv.Atoi(value); n < least[name] {
			raised[name] = strconv.Itoa(least[name])
		}
	}
	if len(raised) > 0 {
		_, err = Apply(ctx, c, wanted.With(raised))
	}
	return change, err
}

// primaryValues returns the values that pg_control has of the primary's settings.
func primaryValues(ctx context.Context, c pg.Config, names []string) (map[string]int, error) {
	out, err := command.Run(ctx, command.Cmd{Path: c.Program("pg_controldata"), Args: []string{c.DataDir}, User: &c.User})
	if err != nil {
		return nil, err
	}
	values := map[string]int{}
	for _, name := range names {
		_, rest, _ := strings.Cut(out.Stdout, "\n"+controlLabels[name]+":")
		if values[name], err = strconv.Atoi(strings.TrimSpace(command.FirstLine(rest))); err != nil {
			return nil, fmt.Errorf("pg_controldata has printed no number for %q", controlLabels[name])
		}
	}
	return values, nil
}
