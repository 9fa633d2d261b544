package lab

import (
	"context"
	"fmt"
)

// A second site is a lab with Config.StandbyOf: a cluster of its own, whose switch has a cable to the first lab's. Its
// nodes are b1, b2, ..., and each has a copy of the first lab's primary. None of them is promoted, so Up does not wait
// for that.

// secondSiteVIP is the address that follows the promoted role at a second site.
const secondSiteVIP = netPrefix + "110"

func (c Config) vip() string {
	if c.StandbyOf != "" {
		return secondSiteVIP
	}
	if c.ClientNetwork {
		return clientNetVIP
	}
	return vipAddr
}

// secondSiteNodes have other names, ids and addresses than those of any first lab.
func secondSiteNodes(n int) []Node {
	nodes := make([]Node, n)
	for i := range nodes {
		nodes[i] = Node{Name: fmt.Sprintf("b%d", i+1), ID: 21 + i, Addr: fmt.Sprintf("%s%d", netPrefix, 31+i)}
	}
	return nodes
}

// copyFirstSite gives each node a copy of the first lab's primary, which was run once and is shut down.
func (l *Lab) copyFirstSite(ctx context.Context) error {
	return l.eachNode(func(n Node) error {
		if err := l.baseBackupFrom(ctx, vipAddr, n.Name); err != nil {
			return err
		}
		return l.runOnce(ctx, n.Name)
	})
}

// CutSites interrupts the cable between this second site and the first one. Neither can tell from a carrier.
func (l *Lab) CutSites(ctx context.Context) error {
	return network{l.plan.Config.Name}.isolate(ctx, siteLink)
}

// HealSites ends CutSites.
func (l *Lab) HealSites(ctx context.Context) error {
	return network{l.plan.Config.Name}.join(ctx, siteLink)
}
