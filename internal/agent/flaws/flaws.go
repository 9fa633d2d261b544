// Package flaws publishes what speaks against the promotion of this node, as a permanent node attribute. The topology
// turns that into priorities, so the scores, the elections and the commands all go by it, also after the loss of the
// primary. A flaw only changes the order of the nodes. It forbids no promotion, and no failure here fails an action.
//
// A standby compares its self-test with the others. It reads them only if its own has changed, or the topology was read
// anew. So a primary whose libraries or failover slots change writes a checksum to the CIB, and so does a standby
// when the nodes that refuse its login change.
package flaws

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/resource/topology"
)

// State is the package's part of the state file.
type State struct {
	Inventory  string     `json:"inventory,omitempty"` // the checksum of this node's libraries and failover slots
	RefusedBy  string     `json:"refusedBy,omitempty"` // the nodes that refused this standby, as last announced
	Comparison comparison `json:"comparison,omitzero"`
}

// comparison is what this node lacks: libraries of any other node, slots of the primary, and access for standbys.
type comparison struct {
	Of        string   `json:"of"` // while this is the same, the result holds
	Libraries []string `json:"libraries,omitempty"`
	Slots     int      `json:"slots,omitempty"`
	Refused   int      `json:"refused,omitempty"`
}

// Publisher keeps this node's flaws up to date.
type Publisher struct {
	action.Env
	State    state.Section[State]
	Nodes    *peers.TopologyReader
	Records  *record.Recorder
	Settings *server.SettingsKeeper
}

// needsTimeout bounds the search of the databases. No notification begins on this node meanwhile.
const needsTimeout = 1500 * time.Millisecond

// Monitor judges a self-test, which is nil if none was due. A standby that does not stream keeps its flaws, because an
// election may be under way.
func (p *Publisher) Monitor(ctx context.Context, status query.Status, test *nodereport.SelfTest) {
	if test == nil {
		return
	}
	if status.InRecovery && !status.Streams() {
		if p.State.Get().RefusedBy != "" { // this test has tried no login, and a node may take that for a repair
			p.State.Update(func(s *State) { s.RefusedBy = "unknown" })
		}
		return
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	if err := p.update(ctx, status.InRecovery, *test); err != nil {
		p.Log.Debugf("this node's flaws may be out of date until the next self-test: %v", err)
	}
}

// update leaves each kind of flaw as it is, unless it has found out about it.
func (p *Publisher) update(ctx context.Context, isStandby bool, test nodereport.SelfTest) error {
	nodes, err := p.Nodes.Recent(ctx)
	if err != nil {
		return err
	}
	published := nodes.Node(p.Req.Node()).Flaws
	found := published
	found[topology.FullVolume] = oneIf(slices.ContainsFunc(test.LowSpace, datadir.Space.IsFull))
	found[topology.NearlyFullVolume] = oneIf(slices.ContainsFunc(test.LowSpace, datadir.Space.IsNearlyFull))
	found[topology.UnfollowedConfiguration] = oneIf(len(test.Unfollowed) > 0 || p.Settings.LacksRules())
	if test.Libraries != nil { // the server has answered
		found[topology.MissingLocale] = len(test.Locales.Missing)
		if isStandby {
			err = errors.Join(p.countLacking(ctx, test.SelfTest, &found), p.noteRefusals(ctx, test.SelfTest))
		} else {
			found[topology.MissingLibrary], found[topology.MissingSlot], found[topology.RefusedStandby] = 0, 0, 0
		}
		err = errors.Join(err, p.noteInventory(ctx, isStandby, inventoryOf(test.SelfTest)))
	}
	if found == published {
		return err
	}
	if unwritten := p.Nodes.Publish(ctx, topology.KnownFlaws, found.String()); unwritten != nil {
		return errors.Join(err, unwritten)
	}
	if found == (topology.Flaws{}) {
		p.Log.Infof("nothing speaks against the promotion of this node any longer")
	} else {
		p.Log.Infof("a failover prefers other nodes, because this one has %s", strings.Join(found.Texts(), ", "))
	}
	return err
}

func oneIf(is bool) int {
	if is {
		return 1
	}
	return 0
}

func inventoryOf(test readiness.SelfTest) string { return checksum(test.Libraries, test.Slots) }

func checksum(of ...any) string {
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE(fmt.Append(nil, of...))), 10)
}

// noteInventory remembers the checksum. If a primary's has changed, it makes the standbys compare again.
func (p *Publisher) noteInventory(ctx context.Context, isStandby bool, inventory string) error {
	if last := p.State.Get().Inventory; !isStandby && last != "" && last != inventory {
		if err := p.Nodes.Publish(ctx, topology.Inventory, inventory); err != nil {
			return err
		}
	}
	p.State.Update(func(s *State) { s.Inventory = inventory })
	return nil
}

// noteRefusals makes the other standbys compare again, if the nodes that refuse this one have changed.
func (p *Publisher) noteRefusals(ctx context.Context, own readiness.SelfTest) error {
	refusedBy := strings.Join(own.RefusedBy(), " ")
	if refusedBy == p.State.Get().RefusedBy {
		return nil
	}
	if err := p.Nodes.Publish(ctx, topology.Inventory, checksum(refusedBy, p.Host.Now())); err != nil {
		return err
	}
	p.State.Update(func(s *State) { s.RefusedBy = refusedBy })
	return nil
}

// countLacking counts the flaws that a comparison shows. It opens databases only if this standby lacks a library.
func (p *Publisher) countLacking(ctx context.Context, own readiness.SelfTest, found *topology.Flaws) error {
	lacks, err := p.compare(ctx, own)
	if err != nil {
		return err
	}
	found[topology.MissingSlot], found[topology.RefusedStandby] = lacks.Slots, lacks.Refused
	var needs readiness.Needs
	if len(lacks.Libraries) > 0 {
		ctx, cancel := context.WithTimeout(ctx, needsTimeout)
		defer cancel()
		needs, err = p.DB.Needs(ctx)
	}
	used := slices.DeleteFunc(slices.Clone(lacks.Libraries), func(name string) bool {
		return len(needs.Libraries[name]) == 0
	})
	if err == nil || len(used) > found[topology.MissingLibrary] { // an incomplete search clears no node
		found[topology.MissingLibrary] = len(used)
	}
	return err
}

// compare starts no process while the last comparison holds.
func (p *Publisher) compare(ctx context.Context, own readiness.SelfTest) (comparison, error) {
	seen, err := election.ParseRecord(p.Records.LastSeen().Record)
	if err != nil {
		return comparison{}, err
	}
	of := fmt.Sprint(seen.Node, " ", inventoryOf(own), " ", p.Nodes.ReadAt().UnixNano())
	if last := p.State.Get().Comparison; last.Of == of {
		return last, nil
	}
	values, err := p.CRM.PrivateOfAll(ctx, nodereport.SelfTestAttribute(p.Req.Instance))
	if err != nil {
		return comparison{}, err
	}
	tests, err := nodereport.Decode[nodereport.SelfTest](values)
	if err != nil {
		return comparison{}, err
	}
	primary := tests[seen.Node]
	if primary.Libraries == nil || seen.Node == p.Req.Node() {
		return comparison{}, errors.New("the primary has not published a self-test")
	}
	found := comparison{
		Of: of, Libraries: nodereport.LibrariesLacking(own, tests),
		Slots: len(action.Without(primary.Slots, own.Slots...)),
	}
	for node, test := range tests {
		if node != seen.Node && slices.Contains(test.RefusedBy(), p.Req.Node()) { // a lost primary need not log in
			found.Refused++
		}
	}
	p.State.Update(func(s *State) { s.Comparison = found })
	return found, nil
}
