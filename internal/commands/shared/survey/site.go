package survey

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// SiteWait is how long a survey waits for another site, which is further away than a node.
const SiteWait = 2 * time.Second

// ErrOwnServer means that an address of another site leads to an instance of this cluster.
var ErrOwnServer = errors.New("the server there belongs to this cluster")

// SiteAnswer is what answers at another site's address.
type SiteAnswer struct {
	Host string // of a list, the one that says most; empty if none was asked
	Answer
}

// IsPrimary reports whether a primary of this cluster's data has answered.
func (a SiteAnswer) IsPrimary() bool { return a.Host != "" && a.OK() && !a.Report.InRecovery }

// IsSilent reports whether no server was reached. One that refuses the login, or is starting, is not silent.
func (a SiteAnswer) IsSilent() bool {
	return query.IsTransient(a.Err) && !query.IsStartingUp(a.Err) && !query.IsTooManyConnections(a.Err)
}

// IsAstray reports whether the host leads to a server that is not the other site's.
func (a SiteAnswer) IsAstray() bool {
	return errors.Is(a.Err, ErrOtherCluster) || errors.Is(a.Err, ErrOwnServer)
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

// SiteHosts returns the hosts in a site's address.
func SiteHosts(address string) []string { return strings.Split(address, ",") }

// AskHosts queries each host of a site. Their timeout begins after this node has answered, so that its slowness does
// not shorten it.
func (s *Survey) AskHosts(ctx context.Context, address string) (all []SiteAnswer) {
	own, err := pg.Conninfo{}, s.Local.Err
	if s.Instance.Instance != nil {
		own, err = Bounded(ctx, SiteWait, s.PrimaryConninfo)
	}
	ctx, cancel := runner.WithTimeout(ctx, SiteWait)
	defer cancel()
	hosts := SiteHosts(address)
	answers := OfEach(hosts, func(host string) Answer {
		if err != nil {
			return Answer{Err: hideLocalTimeout(err)}
		}
		return s.Ask(ctx, own.At(host))
	})
	for _, host := range hosts {
		all = append(all, SiteAnswer{host, answers[host]})
	}
	return all
}

// Identified compares each answer with those of the nodes. Both sites have the same system identifier, but the
// postmaster's start time, in microseconds, tells one server from another by whatever way it is reached.
func (s *Survey) Identified(answers []SiteAnswer) []SiteAnswer {
	for n := range answers {
		a := &answers[n]
		for _, node := range s.NodeNames() {
			switch own := s.ReportOf(node); {
			case own == nil, a.Report.Started.IsZero():
			case own.System != a.Report.System && a.OK():
				a.Err = fmt.Errorf("%w: its system identifier is %s, that of %s is %s", ErrOtherCluster,
					a.Report.System, node, own.System)
			case own.System == a.Report.System && own.Started.Equal(a.Report.Started):
				a.Err = fmt.Errorf("%w: it is the instance on %s", ErrOwnServer, node)
			}
		}
	}
	return answers
}

// MostTelling returns the answer of a site's hosts that most suggests a primary there.
func MostTelling(answers []SiteAnswer) SiteAnswer {
	if len(answers) == 0 {
		return SiteAnswer{}
	}
	return slices.MaxFunc(answers, func(a, b SiteAnswer) int { return a.rank() - b.rank() })
}
