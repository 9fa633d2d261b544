// Package gate silences a TCP port and some addresses when a time has run out. The kernel keeps that time, so the gate
// shuts even if every process of the machine stands still.
//
// The gate is a table of nftables with two timers. While the guard runs and the opening does not, the table drops what
// the machine sends from the port and the addresses, and ARP requests for the addresses.
//
// When the guard has run out too, the gate is gone: a process that dies cannot silence a server for good.
//
// A change of nftables takes milliseconds, and writes an audit record. So the timers are set by the table's own rules,
// for UDP packets that root sends to the loopback. A packet's length is the order, and a rule that has obeyed drops the
// packet, which the sender sees as EPERM.
package gate

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"
	"time"

	"pgsqlms/internal/sys/runner"
)

// Program is the tool that loads the table.
const Program = "/usr/sbin/nft"

// Step is the precision of an opening.
const Step = 250 * time.Millisecond

// The orders.
const (
	askInstalled = iota
	askGuarded
	askShut
	lift
	open // for no time; each further byte is one more Step
)

// Gate is the gate of the server at one port.
type Gate struct{ Port int }

// Address is one that the gate silences.
type Address struct {
	IP        netip.Addr
	Interface string // on which neighbors ask for it; empty if there is none
}

// Shape is what a gate is installed with.
type Shape struct {
	Addresses []Address
	Longest   time.Duration // opening
	Guard     time.Duration // how long the gate lasts after each call of Open
}

// The orders go to these addresses. A table for IP does not see ARP, so that has a table of its own, with the same
// timers. Its orders are not answered.
var (
	forIP  = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	forARP = netip.AddrFrom4([4]byte{127, 0, 0, 2})
)

// rootsMark shows that an order for ARP is root's, since only root can mark a packet.
const rootsMark = 0x70670000

func (g Gate) tables() (ip, arp *table) {
	return &table{name: fmt.Sprintf("inet pgsqlms_%d", g.Port)}, &table{name: fmt.Sprintf("netdev pgsqlms_%d", g.Port)}
}

// Install creates the tables, or replaces their rules. Timers that run go on.
func (g Gate) Install(ctx context.Context, s Shape) error {
	ip, arp := g.tables()
	ip.addTimers(s)
	ip.addChain("shut", "", "tcp flags & rst == rst accept", fmt.Sprintf("tcp sport %d drop", g.Port))
	ip.addChain("output", "hook output", // the priority is before any firewall's, which could drop an order
		fmt.Sprintf("meta skuid 0 ip daddr %s udp dport %d jump orders", forIP, g.Port), isShut+" jump shut")

	arp.addTimers(s)
	arp.addChain("loopback", "hook ingress device lo",
		fmt.Sprintf("meta mark %d ip daddr %s udp dport %d jump orders", rootsMark, forARP, g.Port))
	for n, a := range s.Addresses {
		if a.IP.Is6() { // a neighbor advertisement comes from the address
			ip.add("add rule", "shut ip6 saddr %s drop", a.IP)
			continue
		}
		ip.add("add rule", "shut ip saddr %s drop", a.IP)
		if a.Interface != "" {
			name := fmt.Sprintf("address_%d_%x", n, a.Interface)
			hook := fmt.Sprintf("hook ingress device %q", a.Interface)
			arp.addChain(name, hook, fmt.Sprintf("arp daddr ip %s %s drop", a.IP, isShut))
		}
	}
	return run(ctx, ip.String()+arp.String())
}

// Remove deletes the tables.
func (g Gate) Remove(ctx context.Context) error {
	ip, arp := g.tables()
	return run(ctx, "delete table "+ip.name+"\ndelete table "+arp.name)
}

// run loads commands in one transaction.
func run(ctx context.Context, commands string) error {
	out, err := runner.Run(ctx, runner.Cmd{Path: Program, Args: []string{commands}})
	if err == nil && out.Code != 0 {
		err = errors.New("nft: " + runner.FirstLine(out.Stderr))
	}
	return err
}

// IsInstalled reports whether the table is there. A firewall's reload may delete it.
func (g Gate) IsInstalled() bool { return g.obeys(askInstalled) }

// IsGuarded reports whether the gate is shut, or will be when its opening has run out.
func (g Gate) IsGuarded() bool { return g.obeys(askGuarded) }

// IsShut reports whether the gate drops packets.
func (g Gate) IsShut() bool { return g.obeys(askShut) }

// Open has the gate shut after at most d, which may be zero or less, and starts the guard anew. It reports whether
// that has worked.
func (g Gate) Open(d time.Duration) bool { return g.obeys(open + int(max(d, 0)/Step)) }

// Lift ends the guard, so that the gate neither is shut nor will be.
func (g Gate) Lift() { g.obeys(lift) }

func (g Gate) obeys(order int) bool {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(socket)
	send := func(to netip.Addr) error {
		return syscall.Sendto(socket, make([]byte, order), 0, &syscall.SockaddrInet4{Port: g.Port, Addr: to.As4()})
	}
	obeyed := errors.Is(send(forIP), os.ErrPermission)
	if obeyed && order >= lift && syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_MARK, rootsMark) == nil {
		_ = send(forARP)
	}
	return obeyed
}
