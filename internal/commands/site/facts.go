package site

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
)

// furtherAddresses returns the addresses of the nodes that the CIB does not have: those of Corosync's links, and those
// of this machine.
func furtherAddresses(s survey.Surveyor) ([]string, error) {
	// a connection to these two leads to this machine
	found := append(crm.LinkAddresses(s.CorosyncFile), "0.0.0.0", "::")
	local, err := names.OwnNetworks()
	if err != nil {
		return nil, fmt.Errorf("this machine's addresses cannot be listed: %w", err)
	}
	for _, a := range local.Addresses() {
		found = append(found, a.String())
	}
	return found, nil
}

// askSite queries each host of a site as this node's WAL receiver would connect to it. The agent does not know the
// addresses of a new site, so the lookups come first: a slow name service must not pass for a silent site.
func askSite(ctx context.Context, s *survey.Survey, address string) []survey.SiteAnswer {
	s.Resolved = s.Resolved.With(ctx, names.Patience, survey.SiteHosts(address))
	return s.Identified(s.AskHosts(ctx, address))
}

// askShutdown returns the end of this node's WAL if its last record is the checkpoint of a clean shutdown. It returns
// zero otherwise, and if that is unknown.
func askShutdown(ctx context.Context, s *survey.Survey) wal.LSN {
	report := s.ReportOf(s.Node)
	if report == nil || s.Instance.Instance == nil {
		return 0
	}
	ctx, cancel := runner.WithTimeout(ctx, survey.CheckWait)
	defer cancel()
	clean, err := survey.Ask(ctx, s.Instance, func(of *pg.Instance) (bool, error) {
		return of.EndsWithShutdown(ctx, report.End)
	})
	if err != nil || !clean {
		return 0
	}
	return report.End.LSN
}

// Following is what an instance says of its primary_conninfo, and of its replay.
type Following struct {
	Site       string    // the address to which the agent has led it; empty if there is none
	NamesSite  bool      // the administrator's own primary_conninfo names a host of the site in question
	Obstacle   error     // why the agent cannot lead it to another site
	LastCommit time.Time // of the last transaction that it has replayed; zero if there was none since its start
}

// askFollowing queries each instance that has answered. address is that of the site in question.
func askFollowing(ctx context.Context, s *survey.Survey, address string) map[string]maybe.Result[Following] {
	site := survey.SiteHosts(address)
	return survey.AskEachInstance(ctx, s, func(ctx context.Context, conn *query.Conn) (Following, error) {
		f, named, err := readFollowing(ctx, conn)
		resolved := s.Resolved.With(ctx, survey.SiteWait, slices.Concat(site, named))
		f.NamesSite = slices.ContainsFunc(named, func(host string) bool {
			return host != "" && resolved.Among(site, host)
		})
		return f, err
	})
}

// readFollowing also returns the hosts that the administrator has named.
func readFollowing(ctx context.Context, conn *query.Conn) (f Following, named []string, err error) {
	rows, err := conn.Rows(ctx, "SELECT pg_catalog.current_setting('primary_conninfo'), "+
		"coalesce(extract(epoch FROM pg_catalog.pg_last_xact_replay_timestamp())::bigint, 0)", 2)
	if err != nil || len(rows) == 0 {
		return f, nil, err
	}
	own := conninfo.WithoutRoute(rows[0][0])
	f.Site = conninfo.RouteOf(rows[0][0]).Primary
	values, err := libpq.Parse(own)
	if f.Obstacle = err; err == nil {
		_, f.Obstacle = pg.Route{}.Apply(own, "")
	}
	named = slices.Concat(survey.SiteHosts(values["host"]), survey.SiteHosts(values["hostaddr"]))
	seconds, err := strconv.ParseInt(rows[0][1], 10, 64)
	if seconds > 0 {
		f.LastCommit = time.Unix(seconds, 0)
	}
	return f, named, err
}

// isUnresolved reports whether the host's name has no address here.
func isUnresolved(a survey.SiteAnswer) bool { return errors.As(a.Err, new(*net.DNSError)) }
