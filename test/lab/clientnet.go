package lab

import (
	"context"
	"errors"
	"fmt"
)

// With Config.ClientNetwork, each node and the client have a second interface, on a switch of its own. The virtual IP
// is in that network. Corosync and the nodes' names stay in the first one.

// ClientInterface is that interface.
const ClientInterface = "eth1"

const (
	clientNetPrefix = "10.77.1."
	clientNetVIP    = clientNetPrefix + "100"
	clientBridge    = "br1"
)

func (c Config) validateClientNetwork() error {
	if c.ClientNetwork && (!c.Init || c.HostList) {
		return errors.New("a network for the clients needs a cluster made by init, with a virtual IP")
	}
	return nil
}

// inClientNetwork returns the second address of the machine that has addr.
func inClientNetwork(addr string) string { return clientNetPrefix + addr[len(netPrefix):] }

// clientPort is the switch's end of a machine's second cable.
func clientPort(machine string) string { return machine + "-c" }

// makeClientNetwork makes the second switch, and connects the client to it.
func (n network) makeClientNetwork(ctx context.Context) error {
	err := ipBatch(ctx, n.switchNS(), "link add "+clientBridge+" up type bridge stp_state 0 forward_delay 0")
	if err == nil {
		err = n.plugIntoClientNetwork(ctx, Client, clientAddr, 200)
	}
	if err != nil {
		return err
	}
	return ipBatch(ctx, n.switchNS(), "link set "+clientPort(Client)+" master "+clientBridge+" up")
}

// plugIntoClientNetwork gives a machine its second cable. The port stays down.
func (n network) plugIntoClientNetwork(ctx context.Context, machine, addr string, id int) error {
	err := ipBatch(ctx, n.switchNS(),
		fmt.Sprintf("link add %s type veth peer name %s address 02:00:00:00:01:%02x netns %s", clientPort(machine),
			ClientInterface, id, n.ns(machine)))
	if err != nil {
		return err
	}
	return ipBatch(ctx, n.ns(machine),
		fmt.Sprintf("addr add %s/%d brd + dev %s", inClientNetwork(addr), netBits, ClientInterface),
		"link set "+ClientInterface+" up")
}

// setClientPort gives the second cable of a machine with power the state that it is to have. What cuts a node off
// applies to both cables.
func (m *machine) setClientPort(ctx context.Context) error {
	if !m.clientNetwork || !m.power {
		return nil
	}
	master, state := "master "+clientBridge, "up"
	if m.cut == "silent" {
		master = "nomaster"
	}
	if m.cut == "cut" || m.unlinked {
		state = "down"
	}
	return ipBatch(ctx, m.net.switchNS(), "link set "+clientPort(m.node.Name)+" "+master+" "+state)
}

func (m *machine) setUnlinked(ctx context.Context, unlinked bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.clientNetwork {
		return errors.New("this lab has no network for the clients")
	}
	m.unlinked = unlinked
	return m.setClientPort(ctx)
}

// CutClientLink pulls a node's cable to the clients' network: the interface of the virtual IP loses its carrier. That
// lasts over a power cycle.
func (l *Lab) CutClientLink(ctx context.Context, node string) error {
	return l.powerOp(ctx, "unlink", node)
}

// HealClientLink undoes CutClientLink.
func (l *Lab) HealClientLink(ctx context.Context, node string) error {
	return l.powerOp(ctx, "relink", node)
}

// RemoveVIP takes the virtual IP from a node's interface, as a network service does at its restart. It is an error if
// the node does not have it.
func (l *Lab) RemoveVIP(ctx context.Context, node string) error {
	device := "eth0"
	if l.plan.Config.ClientNetwork {
		device = ClientInterface
	}
	return ipBatch(ctx, network{l.plan.Config.Name}.ns(node),
		fmt.Sprintf("addr del %s/%d dev %s", l.VIP(), netBits, device))
}
