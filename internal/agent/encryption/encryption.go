// Package encryption makes the nodes that have ssl=on require TLS from each other.
//
// The server enforces that, by lines at the top of its pg_hba.conf. So it holds for the WAL receiver, pg_rewind,
// pg_basebackup and the connections of pgsqlms alike, and primary_conninfo stays the administrator's.
//
// A line is written only for a login that another node has made with TLS, and has published. So no working connection
// is lost to PAF, an unusable certificate or a node with ssl=off. The line then stays, until either node has
// ssl=off, or the other one's primary_conninfo avoids TLS. A file that admits that login only with TLS gets no line.
//
// The lines also refuse libpq's second try, which hides a failure of TLS on any other server. So the package keeps the
// WAL receiver from files in ~/.postgresql that make TLS fail, and owns pg.Route.Ignores.
package encryption

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/resource/topology"
)

// Enforcer keeps those lines, and publishes this node's logins. No failure here fails an action.
type Enforcer struct {
	action.Env
	State      state.Section[State]
	Attributes *attribute.Publisher
	Settings   *server.SettingsKeeper
}

// State is the Enforcer's part of the state file. It survives a start and a change of role.
type State struct {
	TLSUsed  bool `json:"tlsUsed,omitempty"`  // ssl has been on, so other nodes may require TLS of this one
	TLSEnded bool `json:"tlsEnded,omitempty"` // ssl is off, and nothing is left to undo

	TLSReloadDue bool `json:"tlsReloadDue,omitempty"` // an action may have been killed between the write and the reload

	// When pg_hba.conf was last checked, and a checksum of the demand and the last reload at that time.
	TLSCheckedAt  time.Time `json:"tlsChecked,omitzero"`
	TLSCheckedSum uint32    `json:"tlsCheckedSum,omitempty"`

	// When the files in ~/.postgresql were last tried, and the unrelated ones that the WAL receiver still takes.
	TLSFilesTriedAt time.Time    `json:"tlsFilesTried,omitzero"`
	TLSHinderedBy   pg.UserFiles `json:"tlsHinderedBy,omitzero"`
}

const (
	loginInterval = 30 * time.Second
	// loginTimeout is used up if a node is down. No notification begins on this node meanwhile.
	loginTimeout = 700 * time.Millisecond
	// filePause is how long pg_hba.conf is left alone while the demand stays the same, and nobody reloads.
	filePause = time.Minute
)

// Monitor costs nothing while ssl is off, apart from reading the file once after a boot.
func (e *Enforcer) Monitor(ctx context.Context, status query.Status, nodes topology.Topology) {
	switch {
	case status.Closed != datadir.NotClosed || e.Req.Node() == "":
	case !status.SSL:
		e.end(ctx, status.HBAFile)
	case status.InRecovery && !status.Streams(): // a failover must not wait, but the cause may be a new sslmode
		e.publishLogins(ctx, nil)
	default:
		e.State.Update(func(s *State) { s.TLSUsed, s.TLSEnded = true, false })
		others, due := e.others(nodes), e.Attributes.Due(attribute.TLS, loginInterval)
		if due {
			e.publishLogins(ctx, others)
		}
		// Reading the attributes costs a process. A standby that is missing may be waiting for its exemption.
		reloaded := !status.LoadedAt().Before(e.State.Get().TLSCheckedAt)
		if due || reloaded || !status.InRecovery && lacksStandby(status, nodes, others) {
			e.demand(ctx, status)
		}
	}
}

// lacksStandby reports whether one of the other nodes is meant to stream from this primary, and does not.
func lacksStandby(status query.Status, nodes topology.Topology, others []string) bool {
	return slices.ContainsFunc(others, func(name string) bool {
		isConnected := slices.ContainsFunc(status.Standbys, func(s query.Standby) bool {
			return s.ApplicationName == name
		})
		return !isConnected && nodes.Node(name).Upstream == ""
	})
}

// BeforeReload removes the lines if the reload turns ssl off, since they would then reject every node.
func (e *Enforcer) BeforeReload(ctx context.Context) {
	if st := e.State.Get(); st.TLSUsed && !st.TLSEnded {
		_, err := e.write(ctx, settings.TLSDemand{})
		e.warnOf(err)
	}
}

func (e *Enforcer) others(nodes topology.Topology) (names []string) {
	for _, n := range nodes {
		if n.Name != e.Req.Node() && n.HasDatabase() {
			names = append(names, n.Name)
		}
	}
	return names
}

func (e *Enforcer) publishLogins(ctx context.Context, nodes []string) {
	trying, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	logins, err := e.logins(trying, nodes)
	if err == nil && len(nodes)+len(logins.Exempt) > 0 {
		err = e.publish(ctx, logins)
	}
	if err != nil {
		e.Log.Debugf("the logins with TLS are not published: %v", err)
	}
}

func (e *Enforcer) logins(ctx context.Context, nodes []string) (remote.TLSLogins, error) {
	if e.State.Get().TLSHinderedBy != (pg.UserFiles{}) {
		return remote.Exemption()
	}
	return e.DB.TryTLSLogins(ctx, nodes)
}

func (e *Enforcer) publish(ctx context.Context, logins remote.TLSLogins) error {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	return e.Attributes.Publish(ctx, attribute.TLS, nodereport.TLS{TLSLogins: logins}.String())
}

// demand brings the lines up to date with what the nodes have published, and with the rules of the last reload.
func (e *Enforcer) demand(ctx context.Context, status query.Status) {
	d, err := e.readDemand(ctx)
	if err != nil {
		e.Log.Debugf("the other nodes' logins with TLS are not known: %v", err)
		return
	}
	d.File = status.HBAFile
	sum := crc32.ChecksumIEEE(fmt.Append(nil, d, status.ConfigLoaded))
	last := e.State.Get()
	if last.TLSCheckedSum == sum && system.Within(e.Host, last.TLSCheckedAt, filePause) {
		return
	}
	e.State.Update(func(s *State) { s.TLSCheckedAt, s.TLSCheckedSum = e.Host.Now(), sum })
	e.warnOf(e.writeAndReload(ctx, d))
}

func (e *Enforcer) readDemand(ctx context.Context) (d settings.TLSDemand, err error) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	values, err := e.CRM.PrivateOfAll(ctx, e.Req.Attribute(attribute.TLS.Name))
	if err != nil {
		return d, err
	}
	reports, err := nodereport.Decode[nodereport.TLS](values)
	for _, node := range slices.Sorted(maps.Keys(reports)) {
		d.Add = append(d.Add, reports[node].Proven[e.Req.Node()]...)
		d.Exempt = append(d.Exempt, reports[node].Exempt...)
	}
	own, _ := remote.Exemption() // a clone brings a line for this node, which might reject its agent
	d.Exempt = append(d.Exempt, own.Exempt...)
	return d, err
}

// end removes the lines, and has the other nodes remove theirs for this one.
func (e *Enforcer) end(ctx context.Context, file string) {
	if st := e.State.Get(); st.TLSEnded || file == "" && !st.TLSUsed {
		return
	}
	err := e.writeAndReload(ctx, settings.TLSDemand{File: file, End: true})
	if !e.State.Get().TLSUsed { // probably there never was a line
		e.State.Update(func(s *State) { s.TLSEnded = !query.IsTimeout(err) })
		return
	}
	if err == nil {
		exemption, _ := remote.Exemption() // without addresses it only withdraws the logins
		err = e.publish(ctx, exemption)
	}
	e.State.Update(func(s *State) { *s = State{TLSUsed: true, TLSEnded: err == nil, TLSReloadDue: s.TLSReloadDue} })
	e.warnOf(err)
}

func (e *Enforcer) writeAndReload(ctx context.Context, d settings.TLSDemand) error {
	wasDue := e.State.Get().TLSReloadDue
	e.State.Save(func(s *State) { s.TLSReloadDue = true })
	written, err := e.write(ctx, d)
	due := written || wasDue
	if due {
		unloaded := e.Settings.Reload(ctx)
		due, err = unloaded != nil, errors.Join(err, unloaded)
	}
	e.State.Update(func(s *State) { s.TLSReloadDue = due })
	return err
}

func (e *Enforcer) write(ctx context.Context, d settings.TLSDemand) (written bool, err error) {
	ctx, cancel := e.Settings.ForChange(ctx)
	defer cancel()
	change, err := e.DB.DemandTLS(ctx, d, e.Settings.NodeNames(ctx))
	if change.Written {
		e.State.Update(func(s *State) { s.TLSUsed = true })
		e.Log.Infof("pg_hba.conf now has %d lines that require TLS from the other nodes", change.Lines)
	}
	return change.Written, err
}

func (e *Enforcer) warnOf(err error) {
	if err != nil {
		e.Log.Warnf("the lines of pg_hba.conf that require TLS from the nodes are not changed: %v", err)
	}
}
