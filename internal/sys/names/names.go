// Package names looks up host names for the agent and the commands, so that none of their timeouts depends on DNS.
//
// The name service is always asked, so an address that changes is followed. If it fails or does not answer promptly,
// the addresses that it gave last are used: to this process, or to the agent, which keeps them in a Book. A wrong
// address for a node gives way to the one that Corosync has.
package names

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/sys/runner"
)

const (
	// Prompt is how long a name server may take before the remembered addresses are used. One that works needs
	// milliseconds; a resolver waits 5 s for one that is dead.
	Prompt = 250 * time.Millisecond

	// promptShare is the most that this wait takes of a caller's time, as a divisor.
	promptShare = 4

	// Patience bounds a lookup. By default, a resolver gives up on three dead name servers after 30 s.
	Patience = 45 * time.Second
)

// Resolver looks up names, and remembers their addresses.
type Resolver struct {
	// Books has patterns for the paths of the books of all resources. They are read only if the name service fails.
	Books Book

	// Links returns what Corosync knows of the nodes. It may be nil.
	Links func(context.Context) Links

	// Own stands for the networks of this machine, if it is set. Tests set it.
	Own Networks

	// NameServer is asked in place of those in resolv.conf, if it is set. Tests set it.
	NameServer string

	mutex   sync.Mutex
	running map[string]*lookup
	last    map[string][]netip.Addr
}

// Default is the resolver of this process.
var Default = &Resolver{}

// Answer is the result of a lookup.
type Answer struct {
	Addresses []netip.Addr

	// Remembered means that the name service has not given the addresses in time, so libpq would not get them either.
	Remembered bool

	// Corrected means that the first address is Corosync's, which libpq would not get.
	Corrected bool
}

// lookup is one question to the name service. All callers share it, and it outlasts them, so only the first one waits
// for a dead name server, and a late answer serves the next one.
type lookup struct {
	asked   chan struct{} // closed when a name server is asked; /etc/hosts needs none, and is never late
	askedAt time.Time
	done    chan struct{}
	found   []netip.Addr
	err     error
}

func (r *Resolver) start(host string) *lookup {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if l := r.running[host]; l != nil {
		return l
	}
	if r.running == nil {
		r.running, r.last = map[string]*lookup{}, map[string][]netip.Addr{}
	}
	l := &lookup{asked: make(chan struct{}), done: make(chan struct{})}
	r.running[host] = l
	go r.run(l, host)
	return l
}

func (r *Resolver) run(l *lookup, host string) {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	noteAsked := sync.OnceFunc(func() { l.askedAt = time.Now(); close(l.asked) })
	service := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, server string) (net.Conn, error) {
		noteAsked()
		if r.NameServer != "" {
			server = r.NameServer
		}
		return new(net.Dialer).DialContext(ctx, network, server)
	}}
	l.found, l.err = service.LookupNetIP(ctx, "ip", host)
	l.found = inFixedOrder(l.found)
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if delete(r.running, host); l.err == nil {
		r.last[host] = l.found
	}
	close(l.done)
}

// inFixedOrder sorts addresses, which a name server may rotate. The family that the resolver prefers stays first.
func inFixedOrder(found []netip.Addr) []netip.Addr {
	var preferred, others []netip.Addr
	for _, a := range found {
		if a = a.Unmap(); a.Is4() == found[0].Unmap().Is4() {
			preferred = append(preferred, a)
		} else {
			others = append(others, a)
		}
	}
	slices.SortFunc(preferred, netip.Addr.Compare)
	slices.SortFunc(others, netip.Addr.Compare)
	return slices.Compact(slices.Concat(preferred, others))
}

// endsPromptly waits for the lookup while it is prompt, and reports whether it has ended.
func (l *lookup) endsPromptly(ctx context.Context) bool {
	wait := Prompt
	if end, bounded := ctx.Deadline(); bounded {
		wait = min(wait, time.Until(end)/promptShare)
	}
	select {
	case <-l.done:
	case <-ctx.Done():
	case <-l.asked:
		late, cancel := context.WithDeadline(ctx, l.askedAt.Add(wait))
		defer cancel()
		return l.ends(late)
	}
	return l.hasEnded()
}

// ends waits for the lookup, and reports whether it has ended.
func (l *lookup) ends(ctx context.Context) bool {
	select {
	case <-l.done:
	case <-ctx.Done():
	}
	return l.hasEnded()
}

func (l *lookup) hasEnded() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// result waits for the name service's own answer.
func (l *lookup) result(ctx context.Context, host string) ([]netip.Addr, error) {
	if !l.ends(ctx) {
		return nil, &net.DNSError{Err: "no answer in time", UnwrapErr: ctx.Err(), Name: host, IsTimeout: true}
	}
	return slices.Clone(l.found), l.err
}

// Fresh returns the name service's own answer, however long that takes.
func (r *Resolver) Fresh(ctx context.Context, host string) ([]netip.Addr, error) {
	return r.start(host).result(ctx, host)
}

// Lookup returns the addresses of a host. It waits for a slow name service only if none are remembered.
func (r *Resolver) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	l := r.start(host)
	if a := r.known(ctx, l, host); len(a.Addresses) > 0 {
		return a.Addresses, nil
	}
	return l.result(ctx, host)
}

// LookupHost is Lookup in the form that pgconn takes.
func (r *Resolver) LookupHost(ctx context.Context, host string) (addresses []string, err error) {
	found, err := r.Lookup(ctx, host)
	for _, a := range found {
		addresses = append(addresses, a.String())
	}
	return addresses, err
}

// Known returns what is known of these hosts after a prompt lookup of all at once. An answer may have no addresses.
func (r *Resolver) Known(ctx context.Context, hosts []string) map[string]Answer {
	answers := map[string]Answer{}
	for host, l := range r.startAll(hosts) {
		answers[host] = r.known(ctx, l, host)
	}
	return answers
}

func (r *Resolver) startAll(hosts []string) map[string]*lookup {
	all := map[string]*lookup{}
	for _, host := range hosts {
		all[host] = r.start(host)
	}
	return all
}

func (r *Resolver) known(ctx context.Context, l *lookup, host string) Answer {
	return r.corrected(ctx, host, r.answer(ctx, l, host))
}

// answer also distrusts the answer that there is no such name. A second name server that lacks the cluster's zone gives
// that answer as soon as the first one is dead.
func (r *Resolver) answer(ctx context.Context, l *lookup, host string) Answer {
	if l.endsPromptly(ctx) && l.err == nil {
		return Answer{Addresses: slices.Clone(l.found)}
	}
	return r.remembered(ctx, host)
}

func (r *Resolver) remembered(ctx context.Context, host string) Answer {
	ctx, cancel := context.WithTimeout(ctx, diskWait)
	defer cancel()
	last, _ := runner.Within(ctx, 0, func() ([]netip.Addr, error) { return r.Books.find(host), nil })
	if len(last) == 0 { // the books come first, because this process may have run for months
		r.mutex.Lock()
		defer r.mutex.Unlock()
		last = slices.Clone(r.last[host])
	}
	return Answer{Addresses: last, Remembered: len(last) > 0}
}

// Dial is the dialer's DialContext for TCP, with the addresses of Lookup.
func (r *Resolver) Dial(ctx context.Context, d *net.Dialer, network, address string) (conn net.Conn, err error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	addresses, err := r.LookupHost(ctx, host)
	for _, a := range addresses {
		if conn, err = d.DialContext(ctx, network, net.JoinHostPort(a, port)); err == nil {
			break
		}
	}
	return conn, err
}

// Among returns the hosts that need a lookup, sorted: no IP addresses, and no directories of sockets.
func Among(hosts ...string) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(hosts))), func(host string) bool {
		_, err := netip.ParseAddr(host)
		return err == nil || host == "" || host[0] == '/' || host[0] == '@'
	})
}
