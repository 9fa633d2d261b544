// Package gate silences a TCP port and some addresses when a time has run out. The kernel keeps that time, so the gate
// shuts even if every process of the machine stands still.
//
// The gate is a table of nftables with two timers. While the guard runs and the opening does not, the table drops what
// the machine sends from the port and the addresses. When the guard has run out too, the gate is gone: a process that
// dies cannot silence a server for good.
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
	"strings"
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

// Shape is what a gate is installed with.
type Shape struct {
	Addresses []netip.Addr
	Longest   time.Duration // opening
	Guard     time.Duration // how long the gate lasts after each call of Open
}

func (g Gate) table() string { return fmt.Sprintf("inet pgsqlms_%d", g.Port) }

// Install creates the table, or replaces its rules. Timers that run go on.
func (g Gate) Install(ctx context.Context, s Shape) error {
	const key = "meta mark & 0" // a constant: each set has at most one element
	const udpHeader = 8
	const isGuarded = key + " @guard"
	const isShut = isGuarded + " " + key + " != @open"
	var text strings.Builder
	add := func(kind, format string, args ...any) {
		fmt.Fprintf(&text, "%s %s %s\n", kind, g.table(), fmt.Sprintf(format, args...))
	}
	order := func(length int, rule string) { add("add rule", "orders udp length %d %s drop", udpHeader+length, rule) }
	timer := func(set string, d time.Duration) string {
		return fmt.Sprintf("update @%s { %s timeout %dms }", set, key, d.Milliseconds())
	}

	add("add table", "")
	for _, set := range []string{"open", "guard"} {
		add("add set", "%s { type mark; flags dynamic, timeout; size 256; }", set)
	}
	add("add chain", "output { type filter hook output priority -400; }") // before any firewall could drop an order
	add("add chain", "orders")
	add("add chain", "shut")
	for _, chain := range []string{"output", "orders", "shut"} {
		add("flush chain", "%s", chain)
	}
	add("add rule", "output oif lo meta skuid 0 udp dport %d jump orders", g.Port)
	add("add rule", "output %s jump shut", isShut)

	order(askInstalled, "")
	order(askGuarded, isGuarded)
	order(askShut, isShut)
	order(lift, "delete @guard { "+key+" }")
	order(open, timer("guard", s.Guard)+" delete @open { "+key+" }")
	for steps := 1; steps <= int(s.Longest/Step); steps++ {
		order(open+steps, timer("open", time.Duration(steps)*Step)+" "+timer("guard", s.Guard))
	}

	add("add rule", "shut tcp flags & rst == rst accept") // a reset tells a client nothing but to try again
	add("add rule", "shut tcp sport %d drop", g.Port)
	for _, a := range s.Addresses {
		add("add rule", "shut %s saddr %s drop", map[bool]string{true: "ip", false: "ip6"}[a.Is4()], a)
	}
	return run(ctx, text.String())
}

// Remove deletes the table.
func (g Gate) Remove(ctx context.Context) error { return run(ctx, "delete table "+g.table()) }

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
	loopback := &syscall.SockaddrInet4{Port: g.Port, Addr: [4]byte{127, 0, 0, 1}}
	return errors.Is(syscall.Sendto(socket, make([]byte, order), 0, loopback), os.ErrPermission)
}
