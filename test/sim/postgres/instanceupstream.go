package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

// arpWait is when the kernel gives up on an address that nobody has.
const arpWait = 3 * time.Second

// errSlow is the timeout of a server that has accepted the connection.
var errSlow = fmt.Errorf("no answer: %w", context.DeadlineExceeded)

// dial connects to the server at a host. The question that follows is answered in the same moment.
func (i *instance) dial(ctx context.Context, name, host string) (*server, error) {
	err := i.caller.Call(ctx, machine.Query, name, host)
	reached := i.node.reach(host) != nil
	if err == nil {
		err = i.awaitRoute(ctx, host)
	}
	var s *server
	if err == nil {
		other := i.node.reach(host)
		s, err = i.enter(ctx, other, func() bool { return other.postmaster != nil && other.postmaster.stopped })
	}
	if reached && query.IsTimeout(err) {
		err = errSlow
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addressOf(host), err)
	}
	return s, nil
}

// awaitRoute sends the first packet to a host, and repeats it as the kernel does, until the host can be reached.
func (i *instance) awaitRoute(ctx context.Context, host string) error {
	if timeout, limited := remote.DialTimeout(ctx); limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	for waited := time.Duration(0); i.node.reach(host) == nil; waited += waited + time.Second {
		if waited >= arpWait {
			return syscall.EHOSTUNREACH
		}
		if err := i.caller.Sleep(ctx, waited+time.Second); err != nil {
			return err
		}
	}
	return nil
}

// dialShare is dial within a host's share of the time, if so many hosts are left to try.
func (i *instance) dialShare(ctx context.Context, name, host string, left int) (*server, error) {
	if end, bounded := ctx.Deadline(); bounded && left > 1 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, end.Sub(i.node.World.Now())/time.Duration(left))
		defer cancel()
	}
	return i.dial(ctx, name, host)
}

// dialPrimary connects to the first server that primary_conninfo accepts.
func (i *instance) dialPrimary(
	ctx context.Context, name string, hosts []string,
) (s *server, address string, err error) {
	var errs []error
	for n, host := range hosts {
		s, err := i.dialShare(ctx, name, host, len(hosts)-n)
		if err == nil && i.node.rejectsItself(host) {
			return nil, addressOf(host), errRejected
		}
		if err == nil && s.inRecovery() && i.node.cluster.usesHostList() {
			err = fmt.Errorf("%s: target_session_attrs=read-write, and the server is of the other kind",
				addressOf(host))
		}
		if err == nil {
			return s, addressOf(host), nil
		}
		errs = append(errs, err)
	}
	joined := errs[0]
	for _, err := range errs[1:] {
		joined = fmt.Errorf("%w; %w", joined, err)
	}
	return nil, "", joined
}

func (i *instance) FirstServer(ctx context.Context) (remote.Server, error) {
	if _, err := i.Settings(ctx, "primary_conninfo"); err != nil {
		return remote.Server{}, fmt.Errorf("%w: %s", pg.ErrConninfo, err.Error())
	}
	s, address, err := i.dialPrimary(ctx, "FirstServer", i.node.primaryHosts())
	if err != nil {
		return remote.Server{Address: address}, err
	}
	return remote.Server{Address: address, System: s.data.system, Timeline: s.timeline, End: s.sendable(),
		Primary: !s.inRecovery()}, nil
}

func (i *instance) SenderIsStandby(ctx context.Context, address string) (bool, error) {
	hosts, _ := i.node.receiverHosts()
	for n, host := range hosts {
		if addressOf(host) != address {
			continue
		}
		if s, err := i.dialShare(ctx, "SenderIsStandby", host, len(hosts)-n); err == nil {
			if i.node.rejectsItself(host) {
				return false, errRejected
			}
			return s.inRecovery(), nil
		}
	}
	return false, fmt.Errorf("nothing answers at %s", address)
}

func (i *instance) FlushedAt(ctx context.Context, c pg.Conninfo, _ string) (wal.Position, error) {
	s, err := i.dial(ctx, "FlushedAt", c.Host())
	for err == nil && s.inRecovery() && s.recovery.isConnected() && s.node.route().Upstream == "" {
		if err = i.caller.Sleep(ctx, 25*time.Millisecond); err != nil {
			return wal.Position{}, fmt.Errorf("its WAL receiver is still connected: %w", err)
		}
		s, err = i.dial(ctx, "FlushedAt", c.Host())
	}
	switch {
	case err != nil:
		return wal.Position{}, err
	case !s.inRecovery():
		return wal.Position{}, remote.ErrPrimary
	case !s.standing().Complete:
		return wal.Position{}, errors.New("it has not yet replayed the WAL that it was started with")
	}
	return wal.Position{Timeline: s.data.control().LatestTimeline(), LSN: s.standing().End.LSN}, nil
}

func (i *instance) IsPrimaryAt(ctx context.Context, c pg.Conninfo, _ string) bool {
	s, err := i.dial(ctx, "FlushedAt", c.Host()) // under this name the saved plans keep their timing
	return err == nil && !s.inRecovery()
}

func (i *instance) RecordLengthAt(ctx context.Context, c pg.Conninfo, begin wal.Position) (uint32, error) {
	s, err := i.dial(ctx, "RecordLengthAt", c.Host())
	if err != nil {
		return 0, err
	}
	if r := s.data.wal.recordAt(s.data.wal.after(begin.LSN)); r != nil {
		return uint32(r.end - r.begin), nil
	}
	return 0, errors.New("requested starting point is ahead of the WAL flush position of this server")
}

// follower is what a standby compares with a primary.
type follower struct {
	datadir.WALPosition
	slot    string
	needs   wal.Position // where it requests WAL, if not at Replayed
	started time.Time    // zero for one that is known by its files only
	host    string       // that is asked in place of those in primary_conninfo
	hurried bool
	delayed bool
}

func (i *instance) follower(ctx context.Context) (follower, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	s, err := i.connect(ctx, "AskPrimary")
	switch {
	case err != nil:
		return follower{}, err
	case !s.inRecovery():
		return follower{}, errors.New("this instance is a primary and has no primary to ask")
	}
	return follower{WALPosition: s.standing(), slot: s.postmaster.settings[slotName], started: s.postmaster.started,
		delayed: s.recovery.awaitsDelay()}, nil
}

// offline returns a follower that will have replayed all its WAL before it connects.
func offline(held datadir.WALPosition) follower {
	return follower{End: held.End, Replayed: held.End, Complete: held.Read}
}

func (i *instance) followerAnyway(ctx context.Context) (follower, error) {
	if f, err := i.follower(ctx); err == nil {
		return f, nil
	}
	held, err := i.WALPositionOnDisk(ctx)
	return offline(held), err
}

func (i *instance) AskPrimary(ctx context.Context) (remote.Upstream, error) {
	f, err := i.follower(ctx)
	if err != nil {
		return remote.Upstream{}, err
	}
	return i.ask(ctx, f)
}

func (i *instance) AskPrimaryOrUseFiles(ctx context.Context) (remote.Upstream, error) {
	f, err := i.followerAnyway(ctx)
	if err != nil {
		return remote.Upstream{}, err
	}
	return i.ask(ctx, f)
}

func (i *instance) AskPrimaryOffline(ctx context.Context, held datadir.WALPosition) (remote.Upstream, error) {
	if _, err := i.Settings(ctx, "primary_conninfo"); err != nil {
		return remote.Upstream{}, err
	}
	return i.ask(ctx, offline(held))
}

func (i *instance) AwaitPrimary(ctx context.Context, host string) (remote.Upstream, bool, error) {
	const dialEvery, askEvery = 50 * time.Millisecond, 100 * time.Millisecond
	f, err := i.followerAnyway(ctx)
	if err != nil {
		return remote.Upstream{}, false, err
	}
	f.hurried, f.host = true, host
	var timeout remote.PrimaryTimeout
	for {
		pause := dialEvery
		if i.anyListens(i.hostsAskedBy(f)) {
			u, err := timeout.Ask(ctx, func(ctx context.Context) (remote.Upstream, error) { return i.ask(ctx, f) })
			if err == nil && u.IsNewPrimaryFor(f.End.Timeline) {
				return u, true, nil
			}
			pause = askEvery
		}
		if i.caller.Sleep(ctx, pause) != nil {
			return remote.Upstream{}, false, nil
		}
	}
}

func (i *instance) hostsAskedBy(f follower) []string {
	if f.host != "" {
		return []string{f.host}
	}
	return i.node.primaryHosts()
}

func (i *instance) anyListens(hosts []string) bool {
	for _, host := range hosts {
		if other := i.node.reach(host); other != nil && other.postmaster.listens() {
			return true
		}
	}
	return false
}

// ask puts a WAL receiver's questions to the primary.
func (i *instance) ask(ctx context.Context, f follower) (remote.Upstream, error) {
	s, address, err := i.dialPrimary(ctx, "AskPrimary", i.hostsAskedBy(f))
	if errors.Is(err, errRejected) {
		return remote.Upstream{Address: address, Refusal: err.Error()}, nil
	}
	if err != nil {
		return remote.Upstream{Absent: !errors.Is(err, errSlow)}, err
	}
	if s.data.system != i.data.system {
		return remote.Upstream{Address: address, Foreign: true,
			Refusal: "database system identifier differs between the primary and standby"}, nil
	}
	u := remote.Upstream{
		Address: address, Timeline: s.timeline, End: s.sendable(), History: s.data.history(s.timeline),
		Replaying: !f.Complete, Behind: s.timeline < f.Replayed.Timeline,
	}
	u.Divergence, u.Compared = i.data.divergence(f, s)
	i.data.examineForks(&u, f.Replayed)
	switch {
	case f.started.IsZero():
	case u.Behind:
		u.Refusal = fmt.Sprintf("highest timeline %d of the primary is behind recovery timeline %d", s.timeline,
			f.Replayed.Timeline)
	case f.delayed:
		u.Delayed = true
	default:
		u.StaleTargetTimeline = i.data.staleTarget(f, u.History)
		from := cmp.Or(f.needs, f.Replayed)
		if !f.hurried {
			from = u.History.Onward(from)
		}
		u.Refusal, u.Cause = s.refuseStreaming(f.slot, from)
	}
	return u, nil
}

// staleTarget applies the product's own rule to the history files of the model.
func (d *dataDir) staleTarget(f follower, theirs wal.History) wal.Timeline {
	if !f.Complete {
		return 0
	}
	var files []datadir.HistoryFile
	for _, t := range slices.Sorted(maps.Keys(d.histories)) {
		files = append(files, datadir.HistoryFile{History: d.histories[t].History, Modified: d.histories[t].modified})
	}
	return remote.StaleTargetTimeline(files, f.Replayed.Timeline, f.started, theirs)
}

// divergence applies the product's own comparison to the WAL of the model.
func (d *dataDir) divergence(f follower, with *server) (found *remote.Divergence, compared bool) {
	local := remote.LocalWAL{
		Replayed: f.Replayed, End: f.End, FromFiles: f.started.IsZero() || f.Complete && d.wal.damaged != nil,
		EndAfter: d.endAfter, History: func(t wal.Timeline) (wal.History, error) { return d.history(t), nil },
	}
	found, compared, _ = local.Compare(remote.ServerWAL{ // none of the functions fails
		History: with.data.history(with.timeline), End: with.sendable(), IsStandby: func() (bool, error) {
			return with.inRecovery(), nil
		},
	})
	return found, compared
}
