// Package virtualip is the resource agent ocf:heartbeat:pgsqlms-ip, which manages one IPv4 or IPv6 address. Clients
// wait for its start, so it asks the kernel directly, where IPaddr2 starts dozens of processes.
package virtualip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"sync"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// Agent runs one action.
type Agent struct {
	Req     ocf.Request
	Log     *ocf.Logger
	Stdout  io.Writer
	Stderr  io.Writer
	Version string
	Cluster interface {
		PrivateOfAll(ctx context.Context, name string) (map[string]string, error)
	}
	Environ []string // of the action, for its background process
}

// achieved has the meaning of success for each action that needs the resource's address.
var achieved = map[string]string{
	metadata.Start:       "this node has the address",
	metadata.Stop:        errAbsent.Error(),
	metadata.Monitor:     "this node has the address, on an interface that works",
	metadata.MigrateTo:   "this node keeps the address until its stop",
	metadata.MigrateFrom: "this node has the address",
	metadata.ValidateAll: "the parameters have passed the checks",

	string(background.AnnounceAddress): "the address is announced",
}

// Run runs the action, and returns its exit code. It logs no success: Pacemaker does, and a line costs a process.
func (a Agent) Run(ctx context.Context) ocf.ExitCode {
	why, onAddress := achieved[a.Req.Action]
	if !a.Req.HasResource && onAddress {
		return a.Req.RefuseTyped(a.Stderr, metadata.AddressAgent, "pcs resource status shows where the virtual IP "+
			"is; it moves with the primary, by pgsqlms switchover")
	}
	deadline := a.Req.Deadline
	if a.Req.Action == string(background.AnnounceAddress) {
		deadline = deadline.Add(resetFor)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	tracing := onAddress && a.Log.Debugging()
	if tracing {
		a.trace(ctx)
	}
	err := a.act(ctx)
	code := ocf.CodeOf(err)
	if errors.Is(err, errAbsent) {
		code = ocf.NotRunning
	}
	if err != nil {
		why = err.Error()
	}
	if tracing {
		a.Log.Result(a.Req, code, why)
	}
	if err != nil && code != ocf.NotRunning {
		a.Log.ExitReason(ocf.Explain(err))
	}
	return code
}

// trace logs what the kernel has of the address before the action.
func (a Agent) trace(ctx context.Context) {
	ip, _, _ := a.parameters()
	if !ip.IsValid() {
		a.Log.Debugf("the parameter %s has no unicast address", metadata.AddressIP)
		return
	}
	if link, bits, err := place(ctx, ip); err != nil {
		a.Log.Debugf("network of %s: %v", ip, err)
	} else {
		a.Log.Debugf("network of %s: prefix /%d on interface %s, which is up and has a carrier", ip, bits, link.Name)
	}
	if link, err := holder(ctx, ip); err != nil {
		a.Log.Debugf("address %s: %v", ip, err)
	} else {
		a.Log.Debugf("address %s: on interface %s", ip, link.Name)
	}
}

// act runs the action. Only a start and a validation refuse a wrong parameter, because a failed stop has the node
// fenced.
func (a Agent) act(ctx context.Context) error {
	ip, bits, wrong := a.parameters()
	switch a.Req.Action {
	case metadata.MetaData:
		fmt.Fprint(a.Stdout, metadata.AddressXML(a.Version))
		return nil
	case metadata.ValidateAll:
		_, network, _ := place(ctx, ip) // a node may lack the network for now
		return cmp.Or(wrong, checkBits(bits, network))
	case metadata.MigrateTo: // until the next node announces the address, this one refuses connections at once
		return nil
	case metadata.Start, metadata.MigrateFrom:
		if wrong != nil {
			return wrong
		}
		return a.start(ctx, ip, bits)
	case metadata.Stop:
		return remove(ctx, ip)
	case metadata.Monitor:
		if a.Req.Recurring() {
			awaitLink(ctx, ip, a.Req.Timeout)
		}
		_, err := holder(ctx, ip)
		return err
	case string(background.AnnounceAddress):
		return a.afterStart(ctx, ip)
	}
	return &ocf.Error{
		Code: ocf.ErrUnimplemented,
		Text: fmt.Sprintf("unknown action %q, expected one of start, stop, monitor, migrate_to, migrate_from, "+
			"meta-data, validate-all", a.Req.Action),
	}
}

// parameters returns the address, which is zero if it is wrong, and the length of its prefix, which is 0 if it is not
// set.
func (a Agent) parameters() (ip netip.Addr, bits int, err error) {
	text, _ := a.Req.Param(metadata.AddressIP)
	if ip, err = netip.ParseAddr(text); err != nil || !ip.IsGlobalUnicast() || ip.Zone() != "" || ip.Is4In6() {
		return netip.Addr{}, 0,
			wrongParameter(metadata.AddressIP, text, "a unicast address such as 192.0.2.10 or 2001:db8::10")
	}
	text, set := a.Req.Param(metadata.AddressBits)
	if !set {
		return ip, 0, nil
	}
	length := text
	if mask, err := netip.ParseAddr(text); err == nil && mask.Is4() && ip.Is4() {
		ones, _ := net.IPMask(mask.AsSlice()).Size() // 0 if it is no mask
		length = strconv.Itoa(ones)
	}
	prefix, err := netip.ParsePrefix(ip.String() + "/" + length)
	if err != nil || prefix.Bits() == 0 {
		return ip, 0, wrongParameter(metadata.AddressBits, text, fmt.Sprintf("a number from 1 to %d", ip.BitLen()))
	}
	return ip, prefix.Bits(), nil
}

// checkBits compares the parameter with the length of the network's prefix. Either is 0 if there is none.
func checkBits(bits, network int) error {
	if bits == 0 || network == 0 || bits == network {
		return nil
	}
	return wrongParameter(metadata.AddressBits, strconv.Itoa(bits),
		fmt.Sprintf("%d, as in the address's network", network))
}

func wrongParameter(name, found, expected string) error {
	return &ocf.Error{
		Code: ocf.ErrConfigured, Text: fmt.Sprintf("parameter %s: found %q, expected %s", name, found, expected),
		Help: "correct it with pcs resource update",
	}
}

// start adds the address unless this node has it, and announces it. Without an announcement the neighbors find it
// later, so that is no failure.
func (a Agent) start(ctx context.Context, ip netip.Addr, bits int) error {
	link, err := holder(ctx, ip)
	if errors.Is(err, errAbsent) {
		link, err = a.assign(ctx, ip, bits)
	}
	if err != nil {
		return err
	}
	self, _ := background.Self() // Start reports that error
	options := runner.Cmd{Env: a.Environ}
	if err := errors.Join(announce(link, ip), self.Start(ctx, background.AnnounceAddress, options)); err != nil {
		a.Log.Warnf("the virtual IP may not be announced on %s: %v", link.Name, err)
	}
	return nil
}

// afterStart is the background process of a start.
func (a Agent) afterStart(ctx context.Context, ip netip.Addr) error {
	var resetting sync.WaitGroup
	defer resetting.Wait()
	resetting.Go(func() { a.resetClients(ctx, ip) })
	return repeatAnnouncement(ctx, ip)
}

// assign adds the address with the prefix of its network: with another, the kernel would route the node's own traffic
// differently. A parameter that differs is only reported, because a refusal would leave the clients without the address
// in a failover.
func (a Agent) assign(ctx context.Context, ip netip.Addr, bits int) (*net.Interface, error) {
	link, network, err := place(ctx, ip)
	if err != nil {
		return nil, err
	}
	if wrong := checkBits(bits, network); wrong != nil {
		a.Log.Warnf("the virtual IP gets the prefix of its network: %v", wrong)
	}
	return link, add(link, ip, network)
}
