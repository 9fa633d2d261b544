package postgres

import (
	"context"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/hostlist"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

const primaryConninfo = "primary_conninfo"

// route returns the route that is in force, or without a postmaster the one in the files.
func (n *node) route() pg.Route {
	if n.postmaster != nil {
		return conninfo.RouteOf(n.postmaster.settings[primaryConninfo])
	}
	return conninfo.RouteOf(n.data.autoConf[primaryConninfo])
}

// primaryHosts returns the hosts at which the node looks for the primary.
func (n *node) primaryHosts() []string {
	if hosts := n.route().Primary; hosts != "" {
		return strings.Split(hosts, ",")
	}
	return n.hosts
}

// receiverHosts returns the hosts that a WAL receiver tries, and whether it passes over a standby.
func (n *node) receiverHosts() (hosts []string, onlyPrimary bool) {
	if upstream := n.route().Upstream; upstream != "" {
		return []string{upstream}, false
	}
	return n.primaryHosts(), n.cluster.usesHostList()
}

func (i *instance) Route(context.Context) (pg.Route, error) {
	return look(i, "Route", func() pg.Route { return conninfo.RouteOf(i.data.autoConf[primaryConninfo]) })
}

func (i *instance) SetRoute(ctx context.Context, r pg.Route) error {
	value, err := r.Apply(i.data.conf[primaryConninfo], port)
	if err != nil {
		return err
	}
	if conninfo.RouteOf(i.data.autoConf[primaryConninfo]) != r {
		if err := i.caller.Call(ctx, machine.DataIO, "WriteRoute", r.Primary+" "+r.Upstream); err != nil {
			return err
		}
		if i.data.autoConf[primaryConninfo] = value; r == (pg.Route{}) {
			delete(i.data.autoConf, primaryConninfo)
		}
	}
	if err := i.caller.Call(ctx, machine.Syscall, "ReloadRoute", ""); err != nil || i.node.postmaster == nil {
		return err
	}
	i.node.postmaster.reload()
	_, _ = i.connect(ctx, "RouteInEffect")
	return nil
}

func (i *instance) AskUpstream(ctx context.Context, r pg.Route, end wal.Position) (remote.Source, error) {
	values, err := i.Settings(ctx, primaryConninfo, slotName)
	if err != nil {
		return remote.Source{}, err
	}
	s, err := i.dial(ctx, "AskUpstream", r.Upstream)
	if err != nil {
		return remote.Source{}, err
	}
	return i.describe(s, values[slotName], end, end), nil
}

func (i *instance) Conninfo(ctx context.Context) (pg.Conninfo, error) {
	return i.ReadConninfo(ctx, "host="+strings.Join(i.node.primaryHosts(), ","))
}

func (i *instance) Hosts(context.Context) (hostlist.List, error) {
	if !i.node.cluster.config.KeptHosts {
		return hostlist.List{}, nil
	}
	return look(i, "Hosts", func() hostlist.List { return hostlist.List{Hosts: slices.Clone(i.node.hosts)} })
}

func (i *instance) SetHosts(ctx context.Context, hosts []string) error {
	if err := i.caller.Call(ctx, machine.DataIO, "WriteHosts", strings.Join(hosts, ",")); err != nil {
		return err
	}
	i.node.hosts = hosts
	i.data.conf[primaryConninfo] = i.node.conninfo()
	return i.SetRoute(ctx, conninfo.RouteOf(i.data.autoConf[primaryConninfo]))
}

// describe is remote.Client.AskSource for a server that has answered.
func (i *instance) describe(s *server, slot string, replayed, end wal.Position) remote.Source {
	found := remote.Source{
		System: s.data.system, Major: majorVersion, Standby: s.inRecovery(),
		End: wal.Position{Timeline: s.timeline, LSN: s.sendable()}, History: s.data.history(s.timeline),
	}
	if end.IsZero() {
		return found
	}
	found.Divergence, found.Compared = i.data.divergence(
		follower{Replayed: replayed, End: end, Complete: true}, s)
	if found.Divergence == nil {
		found.Refusal, found.Cause = s.refuseStreaming(slot, found.History.Onward(end))
	}
	return found
}

// HostNames returns none, because the model has no name service.
func (i *instance) HostNames(context.Context, []string) ([]string, error) { return nil, nil }

// KeepBlocks changes nothing: no simulated file has a block.
func (*instance) KeepBlocks(context.Context, blocks.Member) (blocks.Change, error) {
	return blocks.Change{}, nil
}

// TablespacesToReplay returns none, because the model has no tablespaces.
func (*instance) TablespacesToReplay(context.Context) ([]string, error) { return nil, nil }

func (*instance) MakeTablespace(context.Context, string) (bool, error) { return false, nil }

// Follow finds no change: the model has no configuration files.
func (*instance) Follow(context.Context, follow.Member) (follow.Result, error) {
	return follow.Result{}, nil
}

func (*instance) TryChanges(context.Context, follow.Member) error { return nil }

func (*instance) AlteredAt(context.Context) time.Time { return time.Time{} }
