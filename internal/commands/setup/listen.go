package setup

import (
	"context"
	"net/netip"
	"slices"

	"pgsqlms/internal/commands/setup/hba"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/text/shell"
)

// A server listens where it did before, on the cluster's network and on the virtual IP. pg_hba.conf cannot stand in for
// that, because its rules do not know at which address a connection has arrived.
//
// PostgreSQL reads listen_addresses only at a start, so with a list, each new address costs a restart. That is why '*'
// is written where it reaches no further than the list.

const listenSetting = "listen_addresses"

// virtualIPs returns the addresses that follow the primary, or will.
func (p *Planner) virtualIPs() []netip.Addr {
	if p.newIP.IsValid() {
		return []netip.Addr{p.newIP}
	}
	if p.Primitive.Name == "" {
		return nil
	}
	return p.CIB.VirtualIPs(p.Primitive)
}

// listening returns the listen_addresses for an instance that has listened at these.
func (p *Planner) listening(ctx context.Context, before remote.Listened, clients []netip.Prefix) remote.Listened {
	rules, _ := p.hba().RulesOutsideBlocks() // a new instance has no file; CheckRuleOrder reports other errors
	open := p.admitsOtherNetworks(rules)
	if before.IsOnlyLoopback() && !open && !p.hasOtherNetworks() {
		return remote.Listened{"*"}
	}
	if !open { // only the rules for those clients decide there
		before = before.With(ctx, p.network.OwnNear(clients)...)
	}
	return p.withCluster(ctx, before)
}

func (p *Planner) hasOtherNetworks() bool {
	inside := p.network.OfCluster(p.virtualIPs())
	return slices.ContainsFunc(p.network.Own, func(own netip.Prefix) bool {
		return own.Addr().IsGlobalUnicast() && !slices.Contains(inside, own.Masked())
	})
}

// admitsOtherNetworks reports whether a rule of the administrator's may admit a client from outside the cluster's
// networks, as through an interface that is added later.
func (p *Planner) admitsOtherNetworks(rules []conftext.Entry) bool {
	return slices.ContainsFunc(rules, func(e conftext.Entry) bool {
		from, _ := e.Network()
		return e.Allows() && !blocks.IsLoopback(e.Rule) && !slices.ContainsFunc(p.network.OfCluster(p.virtualIPs()),
			func(inside netip.Prefix) bool { return blocks.IsWithin(from, inside) })
	})
}

// withCluster adds the virtual IPs to a list, and this node's addresses unless it has one of them. The name of a node
// may lead to the loopback on that node itself.
func (p *Planner) withCluster(ctx context.Context, l remote.Listened) remote.Listened {
	own := p.network.OwnInCluster(p.Node)
	if len(own) == 0 && len(p.network.Of) > 0 && l.IsOnlyLoopback() {
		p.Checks.Fail("names", "", "it is not known at which address of this machine the others reach "+p.Node,
			"a name that resolves to an address of this machine", "correct the name in DNS or /etc/hosts")
	}
	if !slices.ContainsFunc(own, func(a netip.Addr) bool { return l.Covers(ctx, a) }) {
		l = l.With(ctx, own...)
	}
	loopback := slices.DeleteFunc(remote.AddressesOf(ctx, p.Node), func(a netip.Addr) bool { return !a.IsLoopback() })
	return l.With(ctx, append(loopback, p.virtualIPs()...)...)
}

// planListening returns the setting that makes an instance listen at wanted, unless it has that value. It appends the
// steps after which PostgreSQL can, and names the clients who are left out.
func (p *Planner) planListening(
	ctx context.Context, have string, wanted remote.Listened, clients []netip.Prefix,
) []conftext.Setting {
	p.Host().AllowBinding(slices.DeleteFunc(p.virtualIPs(), wanted.HasWildcardFor))
	for _, a := range p.network.OwnNear(clients) {
		if !wanted.Covers(ctx, a) {
			p.Ignore("access", "PostgreSQL does not listen at "+a.String()+", which is in a network of --clients",
				"clients who use one of "+wanted.String(), "if all that pg_hba.conf admits may connect there, add it "+
					"to listen_addresses; then pgsqlms restart "+shell.Word(p.Node))
		}
	}
	if slices.Equal(remote.ParseListened(have), wanted) {
		return nil
	}
	return []conftext.Setting{{Name: listenSetting, Value: wanted.String()}}
}

// ownListening is planListening for an instance that keeps its configuration.
func (p *Planner) ownListening(ctx context.Context, have Values, clients []netip.Prefix) []conftext.Setting {
	before := have[listenSetting]
	return p.planListening(ctx, before, p.listening(ctx, remote.ParseListened(before), clients), clients)
}

// clonesListening is planListening for a copy of the primary's configuration. An address of the primary's gives way to
// this node's in the same network. A wildcard was meant for another machine, so in a further network it stays only if
// it is the administrator's, and no rule admits a client from there.
func (p *joinPlanner) clonesListening(ctx context.Context) []conftext.Setting {
	theirs, config := p.source.settings[listenSetting], p.source.config
	if loaded, err := config.load(); err == nil && loaded.Settings[listenSetting].Value != "" {
		theirs = loaded.Settings[listenSetting].Value // it may wait for a restart
	}
	block, _ := conftext.Cluster.Find(config.files[config.roots.Config])
	entries, clients := remote.ParseListened(theirs), hba.ClientNetworks(config.hba(), p.o.Clients)
	isInits := theirs == "*" && conftext.ValueIn(block.Lines, listenSetting) == "*"
	rules, unknown := blocks.RulesOutside(config.files, config.roots)
	if p.hasOtherNetworks() && (isInits || unknown != nil || p.admitsOtherNetworks(rules)) {
		entries = p.withoutWildcards(ctx, entries, clients)
	}
	var wanted remote.Listened
	for _, entry := range entries {
		addresses := remote.AddressesOf(ctx, entry)
		if entry == "*" || slices.ContainsFunc(addresses, func(a netip.Addr) bool {
			return !a.IsGlobalUnicast() || slices.Contains(p.virtualIPs(), a)
		}) {
			wanted = append(wanted, entry)
		} else {
			wanted = wanted.With(ctx, p.network.OwnBeside(addresses)...)
		}
	}
	wanted = p.withCluster(ctx, wanted)
	if !isInits && slices.ContainsFunc(remote.ParseListened(theirs), remote.IsWildcard) &&
		!slices.ContainsFunc(wanted, remote.IsWildcard) {
		p.Checks.Warn("access", "", "PostgreSQL will listen only at "+wanted.String()+", because the primary's "+
			theirs+" could open a further network of this machine", "clients who use one of these addresses",
			"if all that pg_hba.conf admits may connect at another one, add it to listen_addresses; then "+
				"pgsqlms restart "+shell.Word(p.Node))
	}
	return p.planListening(ctx, theirs, wanted, p.o.Clients)
}

// withoutWildcards replaces the wildcards of a list with the loopback, and this node's addresses near the clients.
func (p *Planner) withoutWildcards(ctx context.Context, l remote.Listened, clients []netip.Prefix) remote.Listened {
	named := slices.DeleteFunc(slices.Clone(l), remote.IsWildcard)
	if len(named) == len(l) {
		return l
	}
	return append(named, "localhost").With(ctx, p.network.OwnNear(clients)...)
}

// refreshListening appends the steps after which the list of a node that has joined has its address, and each virtual
// IP. restored are the lines of a block that an earlier step restores. A list outside the block is the administrator's.
func (p *Planner) refreshListening(ctx context.Context, restored []string, clients []netip.Prefix) {
	text, _ := p.Read(plan.Edit{Path: p.Layout.ConfigFile}) // the edit of that file reports these errors
	block, _ := conftext.Cluster.Find(text)
	have := conftext.ValueIn(append(block.Lines, restored...), listenSetting)
	if have == "" {
		return
	}
	changed := p.planListening(ctx, have, p.withCluster(ctx, remote.ParseListened(have)), clients)
	if len(changed) > 0 && p.AddEdit(p.SettingsEdit(changed)) {
		p.Next = append(p.Next, "pgsqlms restart --pending, once all nodes have their new "+listenSetting)
	}
}
