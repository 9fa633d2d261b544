package crash

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// proofTimeout bounds reading the WAL and querying the standbys. The rest of claim.WatcherTimeout is for the recovery
// itself.
const proofTimeout = 3 * time.Second

// errWALDamaged means that crash recovery would end before WAL that is known to have been flushed.
var errWALDamaged = errors.New("its WAL is damaged or cut short")

// restartProof holds the evidence that a restart in place loses nothing.
type restartProof struct {
	self       string
	guard      bool    // the parameter sync_guard
	record     string  // the cluster's record, as the last monitor saw it
	flushed    wal.LSN // how far that monitor found the WAL flushed
	checkpoint wal.LSN // the location of the last checkpoint record
	local      pg.CrashEnd
	standbys   []standbyEnd // every standby that Pacemaker runs
}

// standbyEnd is where a standby's WAL ends.
type standbyEnd struct {
	node       string
	flushed    wal.Position
	tornLength uint32 // its length of the record that is torn on the primary; read only if it has flushed part of that
	err        error
}

// proveRestart returns why the crashed primary must not be restarted in place, or nil if it may be. No process of the
// server may be running.
//
// Crash recovery takes the first invalid record for the end of the WAL, and the primary continues from there on the
// same timeline. If a page is damaged, that loses commits which the standbys have. So a restart in place needs a proof,
// as a promotion does.
func proveRestart(
	ctx context.Context, db system.Postgres, control datadir.ControlData, p restartProof, standbys []string,
) error {
	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()
	local := sync.OnceValues(func() (pg.CrashEnd, error) {
		return runner.Within(ctx, 0, func() (pg.CrashEnd, error) { return db.CrashEnd(ctx, control) })
	})
	conninfo := sync.OnceValues(func() (pg.Conninfo, error) {
		return runner.Within(ctx, 0, func() (pg.Conninfo, error) { return db.ConfiguredConninfo(ctx) })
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
			s.tornLength, err = db.RecordLengthAt(ctx, c.At(node), wal.Position{
				Timeline: here.End.Timeline, LSN: here.Torn.Begin,
			})
		}
		return s, err
	}
	p.checkpoint, p.standbys = control.Checkpoint, make([]standbyEnd, len(standbys))
	var asked sync.WaitGroup
	for n, node := range standbys {
		asked.Go(func() {
			// Reading a password file may hang.
			s, err := runner.Within(ctx, timing.PollInterval, func() (standbyEnd, error) { return ask(node) })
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

// objection returns nil if crash recovery keeps every acknowledged commit, and every complete record that a standby
// has.
//
// That takes all of the following:
//   - The local WAL reaches the LSN that the last monitor found flushed. A stopped standby may have what is missing.
//   - Every standby that Pacemaker runs has answered, after its WAL receiver has ended. A standby that was restarted
//     must have replayed its own WAL, because until then it does not know how much that is.
//   - The last complete local record ends at or after what each standby has flushed. A primary flushes whole pages, so
//     a standby may also have a part of the next record. That part must be here, too.
//   - By the record's rules, one of these standbys has each acknowledged commit. sync_guard=false leaves this out.
//
// If the WAL is too short and the standbys are enough, one of them takes over. After any other objection, and after
// proofTimeout, the crash is left to Pacemaker.
func (p restartProof) objection() error {
	end := p.local.End
	switch {
	case end.LSN <= p.checkpoint:
		return fmt.Errorf("%w: found its end at %s, expected it after the last checkpoint at %s",
			errWALDamaged, end.LSN, p.checkpoint)
	case end.LSN < p.flushed && p.flushed != election.FlushedLSNUnknown: // a standby that is stopped may have the rest
		return fmt.Errorf("%w: found its end at %s, expected %s, which a monitor has found flushed", errWALDamaged,
			end.LSN, p.flushed)
	}
	var voters []string
	for _, s := range p.standbys {
		// No commit in an incomplete record was acknowledged. The local length may be damaged, so the standby's must
		// agree.
		torn := endsInTorn(s.flushed.LSN, p.local) && s.tornLength == p.local.Torn.Length
		switch {
		case s.err != nil:
			return fmt.Errorf("it is not known how far %s has flushed: %w", s.node, s.err)
		case s.flushed.Timeline > end.Timeline:
			return fmt.Errorf("found %s on timeline %d, expected %d at most", s.node, s.flushed.Timeline, end.Timeline)
		case s.flushed.LSN > end.LSN && !torn:
			return fmt.Errorf("%w: found its end at %s, expected %s, which %s has flushed",
				errWALDamaged, end.LSN, s.flushed.LSN, s.node)
		}
		voters = append(voters, s.node)
	}
	if !p.guard {
		return nil
	}
	return checkSyncRules(p.record, p.self, voters)
}

// endsInTorn reports whether a standby has flushed beyond the last complete local record, but not beyond the local part
// of the next one.
func endsInTorn(flushed wal.LSN, here pg.CrashEnd) bool {
	return flushed > here.End.LSN && flushed <= here.Torn.Reach
}

// checkSyncRules returns an error if some rule of the record allows an acknowledged commit that none of the voters has.
// The primary does not count as a voter, because its WAL is what is in doubt. Commits that it acknowledged alone are
// ignored: no other recovery would save them.
func checkSyncRules(text, self string, voters []string) error {
	record, err := election.ParseRecord(text)
	if err != nil || !record.PromotedLast(self) {
		return fmt.Errorf("found the promotion record %q, expected one of %s as the primary", text, self)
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

// runningStandbys returns the other nodes on which Pacemaker runs or is starting an instance.
func runningStandbys(s crm.State, resource, self string) (nodes []string) {
	for _, i := range s.Instances {
		if i.Resource == resource && i.Node != "" && i.Node != self && (i.Role != crm.RoleStopped || i.UnderWay()) {
			nodes = append(nodes, i.Node)
		}
	}
	slices.Sort(nodes)
	return nodes
}
