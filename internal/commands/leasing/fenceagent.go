package leasing

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/metadata"
)

// confirmTimeout bounds a call of the fence agent. The watchdog's time begins only after it.
const confirmTimeout = longestWait + 2*time.Second

// FenceAgent is the program under the name crm.LeaseAgent. Pacemaker's fencer gives it lines of NAME=VALUE, and pcs the
// arguments -o ACTION. It returns the exit code.
func FenceAgent(
	ctx context.Context, cluster *crm.Cluster, args []string, stdin io.Reader, stdout, stderr io.Writer,
) int {
	options := map[string]string{}
	if len(args) == 2 && args[0] == "-o" {
		options["action"] = args[1]
	} else {
		for lines := bufio.NewScanner(stdin); len(args) == 0 && lines.Scan(); {
			name, value, _ := strings.Cut(strings.TrimSpace(lines.Text()), "=")
			options[name] = value
		}
	}
	switch action, target := options["action"], cmp.Or(options["port"], options["nodename"]); action {
	case "metadata":
		fmt.Fprint(stdout, metadata.FenceAgentXML(crm.LeaseAgent))
	case "monitor", "validate-all":
	case "reboot", "off":
		ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
		defer cancel()
		if err := confirmLoss(ctx, cluster, target); err != nil {
			fmt.Fprintf(stderr, "the fencing of %s is left to its watchdog: %v\n", target, err)
			return 1
		}
	default:
		fmt.Fprintf(stderr, "found the action %q, expected reboot, off, monitor, validate-all or metadata\n", action)
		return 1
	}
	return 0
}

// confirmLoss returns nil if the target is the lost primary, its lease has run out, and that is enough.
func confirmLoss(ctx context.Context, cluster *crm.Cluster, target string) error {
	cib, err := cluster.CIB(ctx)
	if err != nil {
		return err
	}
	r, err := coveredResource(cib, target)
	if err != nil {
		return err
	}
	// A node that is a member keeps its quorum, so its watchdog would never reset it.
	if members, err := cluster.Members(ctx); err != nil || slices.Contains(members, target) {
		return cmp.Or(err, errors.New("it is a member of the cluster"))
	}
	if err := unconfined(ctx, cluster, r.Name, others(cib.NodeNames, target)); err != nil {
		return err
	}
	self, err := cluster.NodeName(ctx)
	if err != nil {
		return err
	}
	instance, err := survey.OpenInstance(ctx, r)
	if err != nil {
		return err
	}
	standbys, err := connectAll(ctx, instance.Instance, self, others(cib.NodeNames, target))
	defer standbys.close()
	if err != nil {
		return err
	}
	_, watchdogWait := cib.WatchdogWait()
	return confirm(ctx, standbys, target, watchdogWait)
}

// coveredResource returns the resource whose lease may stand for the reset of a node.
func coveredResource(cib crm.CIB, target string) (crm.Resource, error) {
	if !cib.Quorum {
		return crm.Resource{}, crm.ErrNoQuorum
	}
	if len(cib.Resources) != 1 {
		return crm.Resource{}, fmt.Errorf("found %d resources of pgsqlms, expected one", len(cib.Resources))
	}
	r := cib.Resources[0]
	record, err := election.ParseRecord(cib.Record(r.Name))
	return r, cmp.Or(lease.Unsuitable(cib, r), err, lease.Unprotected(&record, target, cib.NodeNames))
}

func unconfined(ctx context.Context, cluster *crm.Cluster, resource string, standbys []string) error {
	values, err := cluster.PrivateOfAll(ctx, nodereport.SelfTestAttribute(resource))
	if err != nil {
		return err
	}
	tests, err := nodereport.Decode[nodereport.SelfTest](values)
	return cmp.Or(err, lease.Unconfined(tests, standbys))
}

func others(nodes []string, but string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node == but })
}

// connections are sessions on the standbys, by node.
type connections map[string]*query.Conn

func (all connections) close() {
	for _, conn := range all {
		conn.Close()
	}
}
