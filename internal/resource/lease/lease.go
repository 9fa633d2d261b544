// Package lease has the terms on which a lost primary is replaced before its watchdog has reset its node.
//
// The primary asks each standby once a second, by a session of its own. It serves its clients only until a fixed time
// after the last question that one of them has answered; the kernel enforces that. So if no standby has heard a
// question for that time, the primary is silent. The commits do not depend on the lease: the votes protect them.
// docs/dev/lease.md has the argument, and package leasing the two programs.
package lease

import (
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/metadata"
)

const (
	// Interval is the time between two questions of the primary.
	Interval = time.Second

	// Margin is how much longer than the lease the standbys wait. It covers clocks of different speeds, and the answers
	// that were sent just before its end.
	Margin = 500 * time.Millisecond

	// FirstWait is how long the commands give a new primary to get its lease.
	FirstWait = 30 * time.Second

	// shortest is the least lease. A shorter one would silence the primary of a busy cluster too readily.
	shortest = 5 * time.Second

	// window is for how long after the end of a lease the standbys may still rely on it.
	window = 4 * time.Second

	// LeastNodes is the size of the smallest cluster with a lease.
	LeastNodes = 3
)

// Terms are the times of a lease, which count from the primary's last question.
type Terms struct {
	Open time.Duration // the primary serves its clients
	Shut time.Duration // until then it is silent afterwards; by then its watchdog has reset a node without a quorum
}

// TermsFor returns the terms for Corosync's time to detect a lost node, and Pacemaker's wait for a watchdog. The lease
// outlasts any outage that Corosync tolerates.
func TermsFor(detection, watchdogWait time.Duration) Terms {
	whole := func(d time.Duration) time.Duration { return (d + time.Second - 1).Truncate(time.Second) }
	open := max(shortest, whole(detection))
	return Terms{Open: open, Shut: open + window + whole(watchdogWait)}
}

// Earliest returns how long the standbys must have heard nothing before they may rely on the lease.
func (t Terms) Earliest() time.Duration { return t.Open + Margin }

// Latest returns for how long after the last question they may.
func (t Terms) Latest() time.Duration { return t.Open + window }

// SessionPrefix begins the application_name of the sessions by which a node holds a lease. A checksum stands for the
// node, whose name may be too long.
func SessionPrefix(node string) string {
	return fmt.Sprintf("pgsqlms lease %08x ", crc32.ChecksumIEEE([]byte(node)))
}

// SessionName returns that application_name. It states the terms, so that the standbys go by those that the primary
// keeps. id tells the sessions of one lease from those that an earlier one has left.
func (t Terms) SessionName(node string, id uint32) string {
	return fmt.Sprintf("%s%.0f %.0f %08x", SessionPrefix(node), t.Open.Seconds(), t.Shut.Seconds(), id)
}

// TermsIn returns the terms in such a name.
func TermsIn(name, node string) (Terms, error) {
	var open, shut time.Duration
	if _, err := fmt.Sscanf(name, SessionPrefix(node)+"%d %d", &open, &shut); err != nil {
		return Terms{}, fmt.Errorf("the terms of the lease cannot be read: %w", err)
	}
	return Terms{Open: open * time.Second, Shut: shut * time.Second}, nil
}

// Unsuitable returns why a resource can have no lease, as far as that is a matter of the configuration. With a lease,
// the old primary's node still runs during the failover. So the votes alone must protect every commit, and nothing else
// in the cluster may rely on that node being off.
func Unsuitable(cib crm.CIB, r crm.Resource) error {
	nodes := cib.DatabaseNodes(r.Name)
	own := []string{r.Name}
	for _, a := range cib.OwnAddresses(r.Name, "") {
		own = append(own, a.Resource)
	}
	others := cib.ResourcesBut(own)
	_, wait := cib.WatchdogWait()
	lacksWatchdog := func(node string) bool { return !cib.WatchdogCovers(node) }
	switch {
	case !cib.Fencing() || wait <= 0 || slices.ContainsFunc(nodes, lacksWatchdog):
		return errors.New("the nodes are not fenced by their watchdogs, with a fixed timeout")
	case cib.NoQuorumPolicy() != crm.NoQuorumStop:
		return errors.New(crm.NoQuorumProperty + " is not " + crm.NoQuorumStop)
	case len(nodes) < LeastNodes || len(nodes) != len(cib.NodeNames):
		return errors.New("the cluster has fewer than three nodes, or a node without this database")
	case len(others) > 0:
		return errors.New("the cluster also has the resource " + others[0] +
			"; the lease allows only virtual IPs with the agent " + crm.AddressType)
	}
	return unsuitableParameters(r)
}

func unsuitableParameters(r crm.Resource) error {
	p := parameters.Read(func(name string) string { return r.Params[name] })
	switch {
	case r.ByRule:
		return errors.New("a rule sets parameters of " + r.Name)
	case p.Sync != metadata.SyncAuto && p.Sync != metadata.SyncStrict || !p.SyncGuard:
		return errors.New("the parameter " + metadata.Sync + " is neither auto nor strict, or " + metadata.SyncGuard +
			" is off")
	case len(p.SyncOutsiders) > 0 || p.RemotePrimary != "":
		return errors.New("a standby outside the cluster confirms commits, or the cluster follows another site")
	case !p.PauseRestoreCommand: // the old primary archives WAL during the election
		return errors.New("the parameter " + metadata.PauseRestoreCommand + " is off")
	case !filepath.IsAbs(p.Host): // the gate would silence the monitors, too
		return errors.New("the parameter " + metadata.PGHost + " is not the directory of a socket")
	}
	return nil
}

// Unprotected returns why the votes may not protect every commit of a node's instance, by the promotion record.
func Unprotected(record *election.Record, node string, nodes []string) error {
	isOutside := func(name string) bool { return !slices.Contains(nodes, name) }
	isTooWeak := func(r election.Rule) bool {
		return r.Need == 0 || r.IsAlone() || slices.ContainsFunc(r.Of, isOutside)
	}
	switch {
	case !record.PromotedLast(node) || len(record.Next) > 0:
		return errors.New(node + " is not the primary, or its promotion is not recorded as complete")
	case record.Lowered != "":
		return errors.New("synchronous_commit is " + record.Lowered)
	case len(record.Sync) == 0 || slices.ContainsFunc(record.Sync, isTooWeak):
		return errors.New("commits do not wait for a standby of the cluster")
	}
	return nil
}

// Unconfined returns why one of the standbys could return to the old primary after its vote, by their self-tests. The
// agent prevents that by the hosts in primary_conninfo, so these have to be its own list.
func Unconfined(tests map[string]nodereport.SelfTest, standbys []string) error {
	for _, node := range standbys {
		if keeps := tests[node].KeepsHosts; keeps == nil || !*keeps {
			return errors.New("the agent does not keep the list of nodes in the primary_conninfo of " + node)
		}
	}
	return nil
}
