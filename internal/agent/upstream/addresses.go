package upstream

import (
	"context"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
)

// AddressKeeper keeps the address book, and owns pg.Route.ByAddress. No failure here fails an action.
//
// A WAL receiver looks its hosts up each time it connects, and heeds no signal meanwhile. So it gets the addresses as
// soon as the name service fails, even if it streams: after a crash of the primary it would be in a lookup at once, and
// a promotion would wait for it. It also gets them while a node's name has a wrong address. While the name service
// works, primary_conninfo is as the administrator has written it.
type AddressKeeper struct {
	action.Env
	State    state.Section[AddressesState]
	Launcher *background.Launcher
	Dir      *state.Dir
	Nodes    *peers.TopologyReader
}

// AddressesState is the AddressKeeper's part of the state file. It survives a start and a change of role.
type AddressesState struct {
	// Names are those that belong in the book.
	Names []string `json:"names,omitempty"`

	NamesCheckedAt time.Time `json:"namesChecked,omitzero"`
	NamesFailedAt  time.Time `json:"namesFailed,omitzero"`
}

const (
	// LockSuffix names the file that the process which writes the book locks.
	LockSuffix = ".names"

	// LookupTimeout bounds that process.
	LookupTimeout = names.Patience + 15*time.Second

	// namesInterval is the time between two checks of the name service. Each costs a local connection.
	namesInterval = 10 * time.Second

	// byAddressFor is how long the addresses stay after the last failure. Each change ends the WAL receiver's
	// connection, and a name service may come and go.
	byAddressFor = 5 * time.Minute
)

// Monitor checks the name service if that is due. The WAL receiver must not be halted. A primary gets the addresses,
// too, because it may be a standby next.
func (k *AddressKeeper) Monitor(ctx context.Context, status query.Status) {
	due := k.State.Due(k.Host, namesInterval, func(st *AddressesState) *time.Time { return &st.NamesCheckedAt })
	if due {
		k.noteNames(ctx)
	}
	if due || status.InRecovery && !status.Streams() {
		k.BeforeConnect(ctx)
	}
	if due && (status.Streams() || len(status.Standbys) > 0) { // a write to the CIB would disturb an election
		k.publishOwn(ctx)
	}
}

// publishOwn tells `pgsqlms remove` which addresses to shut out, also when this machine is lost by then. Its name and
// Corosync give only those in the cluster's networks, and the nodes admit every network that they share.
func (k *AddressKeeper) publishOwn(ctx context.Context) {
	networks, err := k.Host.Networks()
	own := networks.Reachable(k.Nodes.ResourceIPs())
	if len(own) == 1 {
		own = nil
	}
	nodes := k.Nodes.Last()
	if err != nil || len(nodes) == 0 || slices.Equal(own, nodes.Node(k.Req.Node()).Addresses) {
		return
	}
	var texts []string
	for _, a := range own {
		texts = append(texts, a.String())
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	if err := k.Nodes.Publish(ctx, topology.Addresses, strings.Join(texts, " ")); err != nil {
		k.Log.Debugf("this machine's addresses are not published yet: %v", err)
	}
}

// noteNames finds out which names belong in the book. Without an answer the last one holds.
func (k *AddressKeeper) noteNames(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	var nodes []string
	for _, n := range k.Nodes.Last() {
		nodes = append(nodes, n.Name)
	}
	if len(nodes) == 0 {
		return
	}
	if hosts, err := k.DB.HostNames(ctx, nodes); err == nil {
		k.State.Update(func(st *AddressesState) { st.Names = hosts })
	}
}

// BeforeConnect checks the name service, and gives the WAL receiver the addresses or takes them away. Clients may wait
// for it: while the name service works, it costs one lookup of each name.
//
// It comes before any other change of primary_conninfo. That would start a WAL receiver which is in a lookup when the
// addresses arrive.
func (k *AddressKeeper) BeforeConnect(ctx context.Context) {
	wasFailing := k.isFailing()
	found := k.Host.AddressBook(k.Req.Instance).Compare(ctx, k.State.Get().Names)
	if len(found.Failing)+len(found.Wrong) > 0 {
		k.State.Update(func(st *AddressesState) { st.NamesFailedAt = k.Host.Now() })
	}
	err := k.setRoute(ctx, k.isFailing())
	switch failing := strings.Join(found.Failing, ", "); {
	case err != nil && wasFailing:
		k.Log.Debugf("the addresses in primary_conninfo are not changed: %v", err)
	case err != nil:
		k.Log.Warnf("the addresses in primary_conninfo are not changed: %v", err)
	case failing != "" && !wasFailing:
		k.Log.Warnf("the name service is slow or fails for %s, so the last known addresses are used", failing)
	case len(found.Wrong) > 0 && !wasFailing:
		k.Log.Warnf("the name service lacks the address that Corosync has for %s, so that one is used; to do: correct "+
			"DNS or /etc/hosts", strings.Join(found.Wrong, ", "))
	}
	if found.Outdated {
		if err := k.Launcher.Start(ctx, background.LookUpNames); err != nil {
			k.Log.Debugf("the address book is not updated: %v", err)
		}
	}
}

func (k *AddressKeeper) isFailing() bool {
	return system.Within(k.Host, k.State.Get().NamesFailedAt, byAddressFor)
}

// setRoute also renews a route with addresses, which hides changes of them and of the administrator's primary_conninfo.
func (k *AddressKeeper) setRoute(ctx context.Context, byAddress bool) error {
	ctx, cancel := runner.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	route, err := k.DB.Route(ctx)
	if err != nil || !route.ByAddress && !byAddress {
		return nil // PostgreSQL cannot read that file either, and says so
	}
	route.ByAddress = byAddress
	return k.DB.SetRoute(ctx, route)
}

// LookUp is the body of the background process that writes the book. It has the time that a slow name service needs,
// which no action has, and it may wait for the disk.
func (k *AddressKeeper) LookUp(ctx context.Context) (ocf.ExitCode, error) {
	lock, err := k.Host.TryLock(k.Dir.Path(LockSuffix))
	if err != nil {
		return ocf.Success, nil // another such process is running
	}
	defer lock.Close()
	if err := k.Host.AddressBook(k.Req.Instance).Update(ctx, k.State.Get().Names); err != nil {
		k.Log.Debugf("the address book is not stored: %v", err)
	}
	return ocf.Success, nil
}
