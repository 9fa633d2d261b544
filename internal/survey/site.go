package survey

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/libpq"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/probe"
)

// SiteWait is how long a survey waits for another site, which is further away than a node.
const SiteWait = 2 * time.Second

// SiteAnswer is what answers at another site's address.
type SiteAnswer struct {
	Host string // of a list, the one that says most; empty if none was asked
	Answer
}

// IsPrimary reports whether a primary of this cluster's data has answered.
func (a SiteAnswer) IsPrimary() bool { return a.Host != "" && a.OK() && !a.Report.InRecovery }

// IsSilent reports whether no server was reached. One that refuses the login, or is starting, is not silent.
func (a SiteAnswer) IsSilent() bool {
	return pg.IsTransient(a.Err) && !pg.IsStartingUp(a.Err) && !pg.IsTooManyConnections(a.Err)
}

// rank orders the answers of a site's hosts by how much they suggest a primary there.
func (a SiteAnswer) rank() int {
	switch {
	case a.IsPrimary():
		return 4
	case a.OK() && a.Report.Receiver != nil:
		return 3
	case a.IsSilent():
		return 0
	case !a.OK():
		return 2
	}
	return 1
}

// FollowedSite returns the other site's address if this cluster is a standby site, and "" otherwise.
func (s *Survey) FollowedSite() string { return s.CIB.FollowedSite(s.Resource) }

// PrimaryReport returns the report of the primary on a node or, without a node, at the site that this cluster follows. It is nil
// if that has not answered.
func (s *Survey) PrimaryReport(node string) *pg.Report {
	if node == "" && s.Site.IsPrimary() {
		return &s.Site.Report
	}
	return s.ReportOf(node)
}

// SiteHosts returns the hosts in a site's address.
func SiteHosts(address string) []string { return strings.Split(address, ",") }

// AskSite queries each host of a site as this node's WAL receiver would connect to it, for as long as ctx allows.
func (s *Survey) AskSite(ctx context.Context, address string) SiteAnswer {
	hosts := SiteHosts(address)
	if s.Instance.Instance == nil {
		return SiteAnswer{hosts[0], Answer{Err: s.Local.Err}}
	}
	own, err := s.conninfo(ctx)
	if err != nil {
		return SiteAnswer{hosts[0], Answer{Err: err}}
	}
	answers := ofEach(hosts, func(host string) SiteAnswer { return SiteAnswer{host, s.Ask(ctx, own.At(host))} })
	return answers[slices.MaxFunc(hosts, func(a, b string) int { return answers[a].rank() - answers[b].rank() })]
}

// Following is what an instance says of its primary_conninfo, and of its replay.
type Following struct {
	Site       string    // the address to which the agent has led it; empty if there is none
	OwnHosts   []string  // those that the administrator has named
	Obstacle   error     // why the agent cannot lead it to another site
	LastCommit time.Time // of the last transaction that it has replayed; zero if there was none since its start
}

// Names reports whether the administrator's primary_conninfo names a host of a site.
func (f Following) Names(address string) bool {
	return slices.ContainsFunc(SiteHosts(address), func(host string) bool { return slices.Contains(f.OwnHosts, host) })
}

// AskFollowing queries each instance that has answered.
func (s *Survey) AskFollowing(ctx context.Context) map[string]probe.Result[Following] {
	return askEachInstance(ctx, s, readFollowing)
}

func readFollowing(ctx context.Context, conn *pg.Conn) (f Following, err error) {
	rows, err := conn.Rows(ctx, "SELECT pg_catalog.current_setting('primary_conninfo'), "+
		"coalesce(extract(epoch FROM pg_catalog.pg_last_xact_replay_timestamp())::bigint, 0)", 2)
	if err != nil || len(rows) == 0 {
		return f, err
	}
	own := conninfo.WithoutRoute(rows[0][0])
	f.Site = conninfo.RouteOf(rows[0][0]).Primary
	values, err := libpq.Parse(own)
	if f.Obstacle = err; err == nil {
		_, f.Obstacle = pg.Route{}.Apply(own, "")
	}
	f.OwnHosts = slices.Concat(SiteHosts(values["host"]), SiteHosts(values["hostaddr"]))
	seconds, err := strconv.ParseInt(rows[0][1], 10, 64)
	if seconds > 0 {
		f.LastCommit = time.Unix(seconds, 0)
	}
	return f, err
}
