package slots

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// stallTime is how long a standby that lacks WAL may flush nothing before it no longer counts as following. The
// walsender of a lost node stays until wal_sender_timeout, a minute by default.
const stallTime = 5 * time.Second

// flush is how far a standby has flushed, and since when.
type flush struct {
	LSN   wal.LSN   `json:"lsn"`
	Since time.Time `json:"since"`
}

// MonitorPrimary has the consumers wait for the right standbys. It must come before the monitor's work on the record.
func (k *ConsumerKeeper) MonitorPrimary(ctx context.Context, status query.Status) {
	k.run(ctx, status, func(ctx context.Context, s *consumerSession) error {
		s.noteCopied()
		s.setFailover(ctx, status)
		if !s.isNeeded() {
			return s.release(ctx)
		}
		rule, err := s.commitRule(status)
		if err != nil {
			return err
		}
		all := withFollowers(s.others, s.found.Slots, k.streaming(status))
		slots, stuck := awaited(rule, all)
		switch {
		case !stuck:
		case rule.Need == 0 && s.found.Setting == "": // consumers are ahead of all standbys already
			return nil
		default:
			k.markAway(ctx, all)
			if slots, _ = awaited(rule, all); rule.Need == 0 && len(slots) > 0 {
				k.markNotStreaming(ctx, all)
				slots, _ = awaited(rule, all)
			}
		}
		return s.await(ctx, slots)
	})
}

// commitRule returns the rule by which commits wait now.
func (s *consumerSession) commitRule(status query.Status) (election.Rule, error) {
	var names []string
	for _, other := range s.others {
		names = append(names, other.name)
	}
	rule, err := election.RuleFor(status.SynchronousStandbyNames, s.self, names, status.Synchronous())
	if err != nil {
		return rule, fmt.Errorf("synchronous_standby_names: %w", err)
	}
	return rule, nil
}

// streaming returns the names of the receivers that have caught up and have not stalled, and notes where the others
// stand.
func (k *ConsumerKeeper) streaming(status query.Status) (names []string) {
	before, behind := k.State.Get().ConsumersBehind, map[string]flush{}
	for _, row := range status.Standbys {
		if row.State != "streaming" || row.Flush == nil {
			continue
		}
		last := flush{*row.Flush, k.Host.Now()}
		if seen, found := before[row.ApplicationName]; found && seen.LSN == last.LSN {
			last = seen
		}
		lacks := last.LSN < status.Current.LSN
		if lacks {
			behind[row.ApplicationName] = last
		}
		if !lacks || system.Within(k.Host, last.Since, stallTime) {
			names = append(names, row.ApplicationName)
		}
	}
	k.State.Update(func(st *ConsumersState) { st.ConsumersBehind = behind })
	return names
}

// withFollowers returns the nodes, each with the slot by which it streams, and then the outsiders that stream by one.
func withFollowers(nodes []standby, slots []logical.Slot, streaming []string) []standby {
	all := slices.Clone(nodes)
	for _, slot := range slots {
		if !slot.Physical || !slot.Valid || !slices.Contains(streaming, slot.Client) {
			continue
		}
		if n := slices.IndexFunc(all, func(s standby) bool { return strings.EqualFold(s.name, slot.Client) }); n >= 0 {
			all[n].slot, all[n].follows = slot.Name, true
		} else {
			all = append(all, standby{name: slot.Client, slot: slot.Name, outsider: true, follows: true})
		}
	}
	return all
}

// markAway asks Pacemaker which nodes are away. Without an answer none is. A node that runs only Corosync counts as
// away, although Pacemaker shows it as pending.
func (k *ConsumerKeeper) markAway(ctx context.Context, all []standby) {
	ctx, cancel := timing.Part(ctx, pacemakerShare)
	defer cancel()
	s, err := k.CRM.State(ctx)
	if err != nil {
		k.Log.Infof("it is not known for which standbys the consumers of logical slots need not wait: %v", err)
		return
	}
	for _, node := range s.Nodes {
		if n := slices.IndexFunc(all, func(s standby) bool { return s.name == node.Name }); n >= 0 {
			all[n].away = !node.Unclean && (!node.Online || s.IsStopped(k.Req.Instance, node.Name))
		}
	}
}

// markNotStreaming reads which standbys have shown that they do not stream. Without an answer none has. Such a standby
// may need a person, and consumers would receive nothing until then.
func (k *ConsumerKeeper) markNotStreaming(ctx context.Context, all []standby) {
	ctx, cancel := timing.Part(ctx, pacemakerShare)
	defer cancel()
	cib, err := k.CRM.CIB(ctx)
	if err != nil {
		k.Log.Infof("it is not known which standbys cannot stream: %v", err)
		return
	}
	for n := range all {
		all[n].notStreaming = election.ShowsNoStreaming(cib.Status(all[n].name, k.Req.Instance))
	}
}
