package crash

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// A crash recovery takes the first record that is not valid for the end of the WAL, and the primary goes on from there on the same
// timeline. If a page is damaged, that loses commits which the standbys have. So a restart in place needs a proof, as a promotion does.

// proofWait bounds reading the WAL and asking the standbys. The rest of JudgeWait is for the way that is taken then.
const proofWait = 3 * time.Second

// errWALShort says that a crash recovery would end before WAL that is known to have been flushed.
var errWALShort = errors.New("its WAL is damaged or cut short")

// restartProof is what a restart in place is decided by.
type restartProof struct {
	self       string
	guard      bool    // the parameter sync_guard
	record     string  // the cluster's, as the last monitor has seen it
	checkpoint wal.LSN // the last one's own record
	local      pg.CrashEnd
	standbys   []standbyEnd // all that Pacemaker runs
}

// standbyEnd is a standby's answer.
type standbyEnd struct {
	node       string
	flushed    wal.Position
	tornLength uint32 // of the record that is torn here, in its WAL; asked only if it has flushed into that
	err        error
}

// proveRestart says why the crashed primary must not be started in place; nil if it may. No process of the server may run.
func proveRestart(ctx context.Context, db Postgres, control pg.ControlData, p restartProof, standbys []string) error {
	ctx, cancel := context.WithTimeout(ctx, proofWait)
	defer cancel()
	local := sync.OnceValues(func() (pg.CrashEnd, error) {
		return command.Within(ctx, 0, func() (pg.CrashEnd, error) { return db.CrashEnd(ctx, control) })
	})
	conninfo := sync.OnceValues(func() (pg.Conninfo, error) {
		return command.Within(ctx, 0, func() (pg.Conninfo, error) { return db.ConfiguredConninfo(ctx) })
	})
	ask := func(node string) (s standbyEnd, err error) {
		c, err := conninfo()
		if err != nil {
			return s, err
		}
		if s.flushed, err = db.FlushedAt(ctx, c.At(node), control.SystemIdentifier); err != nil {
			return s, err
		}
		if here, _ := local(); endsInTorn(s.flushed.LSN, here) {
			s.tornLength, err = db.RecordLengthAt(ctx, c.At(node), wal.Position{Timeline: here.End.Timeline, LSN: here.Torn.Begin})
		}
		return s, err
	}
	p.checkpoint, p.standbys = control.Checkpoint, make([]standbyEnd, len(standbys))
	var asked sync.WaitGroup
	for n, node := range standbys {
		asked.Go(func() {
			s, err := command.Within(ctx, timing.PollInterval, func() (standbyEnd, error) { return ask(node) }) // a password file may hang
			s.node, s.err = node, err
			p.standbys[n] = s
		})
	}
	var err error
	p.local, err = local()
	asked.Wait()
	if err != nil {
		return fmt.Errorf("its WAL was not read to the end: %w", err)
	}
	return p.objection()
}

// objection is nil if a crash recovery keeps every acknowledged commit, and every whole record that a standby has.
func (p restartProof) objection() error {
	end := p.local.End
	if end.LSN <= p.checkpoint {
		return fmt.Errorf("%w: found its end at %s, expected it after the last checkpoint at %s", errWALShort, end.LSN, p.checkpoint)
	}
	var voters []string
	for _, s := range p.standbys {
		// Nobody was told of a commit in a record that is not whole. The length here may be damaged, so the standby's has to agree.
		torn := endsInTorn(s.flushed.LSN, p.local) && s.tornLength == p.local.Torn.Length
		switch {
		case s.err != nil:
			return fmt.Errorf("it is not known how far %s has flushed: %w", s.node, s.err)
		case s.flushed.Timeline > end.Timeline:
			return fmt.Errorf("found %s on timeline %d, expected %d at most", s.node, s.flushed.Timeline, end.Timeline)
		case s.flushed.LSN > end.LSN && !torn:
			return fmt.Errorf("%w: found its end at %s, expected %s, which %s has flushed", errWALShort, end.LSN, s.flushed.LSN, s.node)
		}
		voters = append(voters, s.node)
	}
	if !p.guard {
		return nil
	}
	return unsettled(p.record, p.self, voters)
}

// endsInTorn says that a standby has flushed beyond the last whole record here, and no further than what is here of the next one.
func endsInTorn(flushed wal.LSN, here pg.CrashEnd) bool {
	return flushed > here.End.LSN && flushed <= here.Torn.Reach
}

// unsettled says by which rule a commit may have been acknowledged that none of the voters has. The primary's own word does not
// count, since its WAL is what is in doubt. What it has acknowledged alone, no other way would save.
func unsettled(text, self string, voters []string) error {
	record, err := election.ParseRecord(text)
	if err != nil || !record.PromotedLast(self) {
		return fmt.Errorf("found the cluster's record %q, expected one of %s as the primary", text, self)
	}
	rules := record.Sync
	for _, attempt := range record.Next {
		rules = append(rules, attempt.Rule)
	}
	for _, rule := range rules {
		only := election.Record{Sync: []election.Rule{rule}}
		if rule.Need > 0 && !rule.Same(election.AloneRule(self)) && !only.SettledBy(voters) {
			return fmt.Errorf("found the standbys %v, expected enough to hold every commit where %s", voters, rule)
		}
	}
	return nil
}

// runningStandbys are the other nodes on which Pacemaker has an instance, or starts one.
func runningStandbys(s crm.State, resource, self string) (nodes []string) {
	for _, i := range s.Instances {
		if i.Resource == resource && i.Node != "" && i.Node != self && (i.Role != crm.RoleStopped || i.UnderWay()) {
			nodes = append(nodes, i.Node)
		}
	}
	slices.Sort(nodes)
	return nodes
}
