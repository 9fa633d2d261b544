package virtualip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/runner"
)

// working returns an interface, with an error unless it is up and has a carrier.
func working(index int, ip netip.Addr) (*net.Interface, error) {
	link, err := net.InterfaceByIndex(index)
	switch {
	case err != nil:
	case link.Flags&net.FlagUp == 0:
		err = &ocf.Error{
			Code: ocf.ErrGeneric, Text: fmt.Sprintf("interface %s of %s is down, expected up", link.Name, ip),
			Help: "bring the interface up",
		}
	case link.Flags&net.FlagRunning == 0:
		err = &ocf.Error{
			Code: ocf.ErrGeneric, Text: fmt.Sprintf("interface %s of %s has no carrier, expected one", link.Name, ip),
			Help: "check its cable and switch",
		}
	}
	return link, err
}

// HasLink reports whether the interface for an address works: the one of that name, or else the one in its network.
func HasLink(ctx context.Context, ip netip.Addr, name string) (bool, error) {
	if name, _, _ = strings.Cut(name, ":"); name != "" { // IPaddr2 takes eth0:1 for eth0 with a label
		links, err := net.Interfaces()
		return slices.ContainsFunc(links, func(l net.Interface) bool {
			return l.Name == name && l.Flags&net.FlagRunning != 0
		}), err
	}
	if !ip.IsValid() { // the start reports that
		return true, nil
	}
	_, _, err := place(ctx, ip)
	if refusal := new(*ocf.Error); errors.As(err, refusal) {
		return false, nil
	}
	return err == nil, err
}

// InterfaceFor returns the name of the working interface in an address's network, or "" if there is none.
func InterfaceFor(ctx context.Context, ip netip.Addr) string {
	link, _, err := place(ctx, ip)
	if err != nil {
		return ""
	}
	return link.Name
}

// A monitor waits this long for a lost link. A switch that all nodes have lost must not fail the address on the
// primary's node before Pacemaker knows of the others; see crm.LinkDelay. Pacemaker does not wait for a recurring
// monitor, and ends it before a stop.
const (
	linkWait = 15 * time.Second
	linkPoll = 200 * time.Millisecond
)

// awaitLink returns when the address's network has a link, after linkWait, or after three quarters of the action's
// timeout.
//
// The wait lets the rule about the link act first. The monitor's failure after it covers a node with PAF, which
// publishes no link, and a setup without the rule. A start never waits for a link, because a failover would wait
// with it.
func awaitLink(ctx context.Context, ip netip.Addr, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, min(linkWait, timeout*3/4))
	defer cancel()
	for {
		if up, _ := HasLink(ctx, ip, ""); up || runner.Pause(ctx, linkPoll) != nil {
			return
		}
	}
}
