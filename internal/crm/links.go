package crm

import (
	"context"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/pattern"
)

const (
	// linksWait bounds the question to Corosync, which a lookup of a name waits for.
	linksWait = 250 * time.Millisecond
	// linksLast is how long a process goes by one answer.
	linksLast = time.Minute
)

// LinkReader returns a function for names.Resolver.Links.
func (c *Cluster) LinkReader() func(context.Context) names.Links {
	var (
		mu     sync.Mutex
		links  names.Links
		readAt time.Time
	)
	return func(ctx context.Context) names.Links {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(readAt) > linksLast {
			links, readAt = c.nodeLinks(ctx, linksWait), time.Now()
		}
		return links
	}
}

// nodeLinks returns the links of the nodes in corosync.conf; none if that cannot be read. pcs writes names there, for
// which the running Corosync has the addresses that it has found at its start.
func (c *Cluster) nodeLinks(ctx context.Context, wait time.Duration) names.Links {
	ctx, cancel := runner.WithTimeout(ctx, wait)
	defer cancel()
	text, _ := os.ReadFile(c.corosyncFile)
	running := sync.OnceValue(func() map[int][]netip.Addr { return c.runningLinks(ctx) })
	links := names.Links{}
	for _, node := range ListedNodes(string(text)) {
		own := addressesOf(node.Addresses)
		if slices.Contains(own, netip.Addr{}) && len(running()[node.ID]) == len(own) {
			own = running()[node.ID]
		}
		links[node.Name] = own
	}
	delete(links, "") // such a node is named by its first link
	return links
}

// addressesOf has the zero value for each name.
func addressesOf(hosts []string) (addresses []netip.Addr) {
	for _, host := range hosts {
		address, _ := netip.ParseAddr(host)
		addresses = append(addresses, address)
	}
	return addresses
}

// memberLinks matches a key such as: runtime.members.2.ip (str) = r(0) ip(192.0.2.2) r(1) ip(198.51.100.2)
var memberLinks = pattern.New(`^runtime\.members\.(\d+)\.ip \(str\) = (.*)`)

// runningLinks returns the addresses of each node that has been a member since Corosync's start, by its ID.
func (c *Cluster) runningLinks(ctx context.Context) map[int][]netip.Addr {
	out, _ := c.run(ctx, "corosync-cmapctl", "runtime.members.") // only root may ask
	links := map[int][]netip.Addr{}
	for line := range strings.Lines(out) {
		found := memberLinks.FindStringSubmatch(line)
		if found == nil {
			continue
		}
		var hosts []string
		for field := range strings.FieldsSeq(found[2]) {
			if host, isLink := strings.CutPrefix(field, "ip("); isLink {
				hosts = append(hosts, strings.TrimSuffix(host, ")"))
			}
		}
		links[number(found[1])] = addressesOf(hosts)
	}
	return links
}
