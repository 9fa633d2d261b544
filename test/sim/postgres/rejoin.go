package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

// This file models the files and programs of a rejoin in place. pgrejoin.Rejoin and pgrejoin.InPlace document the
// methods. Each takes effect in steps, between which the node may lose its power, or its source.

// rejoinFiles are what a rejoin keeps beside the data directory.
type rejoinFiles struct {
	rejoining       bool     // its work directory is there
	changed, filled bool     // the note in that directory
	safetyCopy      *dataDir // the complete copy that it names
	forks           []wal.Position
}

const (
	workDir       = "/data.pgsqlms-rejoin"
	safetyCopyDir = "/data.before-rejoin"
	copySteps     = 3
)

// Rejoin is a process's work on the data of its node.
type Rejoin struct {
	*instance
	placed bool

	// BeforeChange is called before the data become unusable, and Corrupts when a program leaves them wrong without an
	// error.
	BeforeChange func(source *machine.Node)
	Corrupts     func(how string)
}

// Rejoin returns the work of a process. It takes no lock.
func (c *Cluster) Rejoin(p *machine.Process) *Rejoin {
	return &Rejoin{instance: &instance{caller: p, node: c.on(p.Node), data: c.on(p.Node).data}}
}

// IsRejoining reports whether a node has the work directory of a rejoin.
func (c *Cluster) IsRejoining(m *machine.Node) bool { return c.on(m).data.rejoining }

// HasNotRunSinceCopy reports whether a node's data are being replaced, or have not been started since.
func (c *Cluster) HasNotRunSinceCopy(m *machine.Node) bool {
	return c.IsRejoining(m) || c.on(m).data.backupLabel
}

// IsHalfReplaced reports whether only a primary can make the node's data whole again.
func (c *Cluster) IsHalfReplaced(m *machine.Node) bool {
	d := c.on(m).data
	return d.changed && !d.filled && d.safetyCopy == nil
}

// NeedsClone reports whether a node or a primary has removed WAL without which pg_rewind cannot bring the node back. It
// is false for data that a rejoin has left unfinished, which every repair may replace.
func (c *Cluster) NeedsClone(m, from *machine.Node) bool {
	d := c.on(m).data
	switch {
	case d.changed || d.backupLabel || d.backupStart != 0:
		return false
	case c.Diverged(m, from):
		return d.commonCheckpoint(c.on(from).data).begin < d.wal.oldest
	}
	return c.LacksWAL(m, from)
}

// State returns what newdata.DataDir.State finds. Rights and disk space are always in order.
func (r *Rejoin) State(ctx context.Context) (newdata.DataDirState, error) {
	const size, free = 1 << 30, 1 << 40
	if err := r.caller.Call(ctx, machine.DataIO, "DataDirState", ""); err != nil {
		return newdata.DataDirState{}, err
	}
	d := r.data
	s := newdata.DataDirState{
		DataDir: "/data", Writable: true, Free: free,
		Work: workDir, Exists: true, Size: size, Sized: true, FreeInside: free,
		Labeled: d.backupLabel, Unfinished: d.rejoining, Changed: d.changed, Filled: d.filled, Files: newdata.Files{
			Complete: true, Bytes: size,
		},
	}
	if d.changed && d.safetyCopy != nil {
		s.SafetyCopy = safetyCopyDir
	}
	return s, nil
}

func (r *Rejoin) RejoinControl(ctx context.Context) (datadir.RejoinControl, error) {
	c, err := r.Control(ctx)
	return datadir.RejoinControl{ControlData: c, Hints: true}, err
}

func (r *Rejoin) StoppedEnd(_ context.Context, c datadir.RejoinControl) (replayed, end wal.Position, err error) {
	end, _ = look(r.instance, "StoppedEnd", func() wal.Position { end, _ := r.data.readFrom(c.Replayed()); return end })
	return c.ReplayedBeforeStreaming(end), end, nil
}

func (r *Rejoin) HasCommit(_ context.Context, _ datadir.ControlData, after wal.LSN, _ wal.Position) (bool, error) {
	return look(r.instance, "HasCommit", func() bool {
		isCommit := func(w *record) bool { return w.end > after && !w.committed.IsZero() }
		return slices.ContainsFunc(r.data.wal.records, isCommit)
	})
}

func (r *Rejoin) AskSource(ctx context.Context, c pg.Conninfo, replayed, end wal.Position) (remote.Source, error) {
	s, err := r.dialSource(ctx, "AskSource", c)
	if err != nil {
		return remote.Source{}, err
	}
	return r.describe(s, "", replayed, end), nil
}

func (r *Rejoin) dialSource(ctx context.Context, name string, c pg.Conninfo) (*server, error) {
	s, err := r.dial(ctx, name, c.Host())
	if err == nil && r.node.rejectsItself(c.Host()) {
		return nil, errRejected
	}
	return s, err
}

// AskRewindSource answers for a role like that of pgsqlms init, which may not request a checkpoint.
func (r *Rejoin) AskRewindSource(ctx context.Context, c pg.Conninfo) (remote.RewindSource, error) {
	s, err := r.dialSource(ctx, "AskRewindSource", c)
	switch {
	case err != nil:
		return remote.RewindSource{}, err
	case s.inRecovery():
		return remote.RewindSource{}, errInRecovery
	}
	return remote.RewindSource{Allowed: true, FullPageWrites: true, Timeline: s.timeline,
		Checkpoint: s.data.checkpoint.timeline}, nil
}

func (*Rejoin) Dir() string     { return workDir }
func (*Rejoin) Left() string    { return "" }
func (*Rejoin) TakeBack() error { return nil }
func (r *Rejoin) Placed() bool  { return r.placed }

func (r *Rejoin) KeepUnarchived(ctx context.Context, of datadir.ClusterWAL) (dir string, err error) {
	names := r.data.toKeep(of)
	if len(names) > 0 {
		if err = r.step(ctx, "KeepUnarchived"); err == nil {
			r.data.unarchived = union(r.data.unarchived, names)
		}
	}
	return "", err
}

// MakeRoom has nothing to do, because no volume fills up in the model.
func (*Rejoin) MakeRoom(context.Context, datadir.ClusterWAL) error { return nil }

// step lets the time of an access to the data pass. PostgreSQL must not run.
func (r *Rejoin) step(ctx context.Context, name string) error {
	if err := r.caller.Call(ctx, machine.DataIO, name, ""); err != nil {
		return err
	}
	if r.node.processes().Running() {
		return errors.New("PostgreSQL runs on the data directory")
	}
	return nil
}

// longStep is a step that takes about a second.
func (r *Rejoin) longStep(ctx context.Context, name string) error {
	if err := r.step(ctx, name); err != nil {
		return err
	}
	return r.caller.Sleep(ctx, r.node.random.Between(100*time.Millisecond, 1500*time.Millisecond))
}

func (r *Rejoin) Begin(ctx context.Context, _ newdata.WALSelection, _ newdata.Tablespaces) error {
	err := r.step(ctx, "BeginRejoin")
	if err == nil {
		if r.data.rejoining = true; !r.data.changed {
			r.data.safetyCopy = nil
		}
	}
	return err
}

// RecoverInPlace is a crash recovery in single-user mode. Like PostgreSQL, it does not notice that rewound data lack
// WAL.
func (r *Rejoin) RecoverInPlace(ctx context.Context) error {
	if err := r.longStep(ctx, "RecoverInPlace"); err != nil {
		return err
	}
	d := r.data
	if d.state == datadir.StateShutDown {
		return nil
	}
	last := d.wal.readable(d.checkpoint, d.history(d.control().LatestTimeline()))
	if last.end < d.minRecovery.LSN {
		r.Corrupts(fmt.Sprintf("a crash recovery has ended at %s, before the minimum recovery point %s",
			last.position(), d.minRecovery))
	}
	d.wal.truncate(last.index + 1)
	d.checkpoint = d.wal.insert(shutdownCheckpoint, last.timeline, checkpointSize)
	d.flush(d.checkpoint, datadir.Unmarked)
	d.state, d.minRecovery, d.backupStart, d.backupLabel, d.pidFile = datadir.StateShutDown, wal.Position{}, 0, false, 0
	return nil
}

func (r *Rejoin) KeepSafetyCopy(
	ctx context.Context, _ time.Time, fork wal.Position, _ newdata.WALSelection, _ func(uint64),
) error {
	if err := r.longStep(ctx, "KeepWayBack"); err != nil {
		return err
	}
	back := *r.data
	back.wal.records, back.histories, back.files = slices.Clone(back.wal.records), maps.Clone(back.histories),
		maps.Clone(back.files)
	back.forks = append(slices.Clone(back.forks), fork)
	r.data.safetyCopy = &back
	return nil
}

func (r *Rejoin) SafetyCopy() string {
	if has, _ := look(r.instance, "WayBack", func() bool { return r.data.safetyCopy != nil }); has {
		return safetyCopyDir
	}
	return ""
}

func (r *Rejoin) Changed() bool {
	changed, _ := look(r.instance, "Changed", func() bool { return r.data.changed })
	return changed
}

// Rewindable is pg_rewind --dry-run of PostgreSQL 15, which takes both timelines from the last checkpoints.
func (r *Rejoin) Rewindable(ctx context.Context, c pg.Conninfo, _ time.Duration) error {
	_, err := r.tryRewind(ctx, c)
	return err
}

func (r *Rejoin) tryRewind(ctx context.Context, c pg.Conninfo) (*server, error) {
	if err := r.step(ctx, "pg_rewind"); err != nil {
		return nil, err
	}
	s, err := r.dialSource(ctx, "pg_rewind connects", c)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", newdata.ErrConnectionLost, err)
	}
	fails := func(why string) (*server, error) { return nil, newdata.Failed("pg_rewind", 1, why) }
	switch d := r.data; {
	case s.inRecovery():
		return nil, fmt.Errorf("%w: the source is a standby", newdata.ErrConnectionLost)
	case d.state != datadir.StateShutDown && d.state != datadir.StateShutDownRecovery:
		return fails("target server must be shut down cleanly")
	case d.checkpoint.timeline == s.data.checkpoint.timeline:
		return nil, newdata.ErrRewindNotNeeded
	case d.minRecovery.Timeline > d.checkpoint.timeline, d.commonCheckpoint(s.data).begin < d.wal.oldest:
		return fails("could not find previous WAL record")
	}
	return s, nil
}

func (r *Rejoin) Rewind(ctx context.Context, c pg.Conninfo, _ time.Duration, _ newdata.Progress) error {
	s, err := r.tryRewind(ctx, c)
	if err != nil {
		return err
	}
	return r.fetch(ctx, "pg_rewind", s, r.node.rewindTo)
}

func (r *Rejoin) Clone(ctx context.Context, c newdata.Clone, _ newdata.Tablespaces) error {
	if err := r.step(ctx, "pg_basebackup"); err != nil {
		return err
	}
	s, err := r.dialSource(ctx, "pg_basebackup connects", c.From)
	if err != nil {
		return fmt.Errorf("%w: %w", newdata.ErrConnectionLost, err)
	}
	s.checkpoint()
	return r.fetch(ctx, "pg_basebackup", s, func(source *dataDir) {
		r.node.cloneOf(source)
		r.data.rewound = true
	})
}

// fetch makes the data unusable, copies for a while, and then fills them. It hangs as long as the source is out of
// reach.
func (r *Rejoin) fetch(ctx context.Context, program string, s *server, fill func(source *dataDir)) error {
	r.BeforeChange(s.node.Node)
	r.data.changed, r.data.filled = true, false
	for done := 0; done < copySteps; {
		if err := r.longStep(ctx, program+" copies"); err != nil {
			return err
		}
		switch {
		case !s.node.Running() || !r.node.World.Data.Reaches(r.node.Node, s.node.Node):
		case s.ended || s.closing:
			return fmt.Errorf("%s: %w", program, newdata.ErrConnectionLost)
		default:
			done++
		}
	}
	fill(s.data)
	r.data.filled = true
	r.node.Notef("%s has replaced the data by those of %s", program, s.node.Name)
	return nil
}

func (r *Rejoin) PutBack(ctx context.Context) (done bool, err error) {
	if err := r.longStep(ctx, "PutBack"); err != nil {
		return false, err
	}
	d := r.data
	if d.safetyCopy == nil || !d.changed || d.filled {
		return false, nil
	}
	back := *d.safetyCopy
	back.forks, back.autoConf, back.standbySignal = d.forks, d.autoConf, true
	*d = back
	return true, nil
}

func (r *Rejoin) Finish(time.Time) (kept string, err error) {
	if err := r.step(r.caller.Context(), "FinishRejoin"); err != nil {
		return "", err
	}
	d := r.data
	if !d.filled {
		return "", errors.New("there are no new data")
	}
	if d.safetyCopy != nil {
		d.forks, kept = d.safetyCopy.forks, safetyCopyDir
	}
	d.rejoinFiles, r.placed = rejoinFiles{forks: d.forks}, true
	return kept, nil
}

func (r *Rejoin) Abandon() (unfinished bool, err error) {
	if err := r.call(machine.DataIO, "AbandonRejoin", ""); err != nil || r.data.changed {
		return true, err
	}
	r.data.rejoining, r.data.safetyCopy = false, nil
	return false, nil
}

// ReleaseSafetyCopies forgets the copies whose forks the history contains. The model keeps nothing of them.
func (r *Rejoin) ReleaseSafetyCopies(history wal.History) (hasWAL map[string]bool, err error) {
	if err := r.call(machine.DataIO, "ReleaseWayBacks", ""); err != nil {
		return nil, err
	}
	r.data.forks = slices.DeleteFunc(slices.Clone(r.data.forks), func(fork wal.Position) bool {
		return fork.IsZero() || history.Contains(fork)
	})
	return map[string]bool{}, nil
}

func (*Rejoin) OldData() ([]string, error) { return nil, nil }
func (*Rejoin) RemoveOldData(string) error { return nil }

// commonCheckpoint returns the last checkpoint that the data share with a source.
func (d *dataDir) commonCheckpoint(source *dataDir) *record {
	start := source.checkpoint
	for start.prev != nil && (!start.isCheckpoint() || !d.wal.holds(start)) {
		start = start.prev
	}
	return start
}

// rewindTo is the effect of pg_rewind. The WAL that the source has removed since their fork is missing afterwards.
func (n *node) rewindTo(source *dataDir) {
	start, shared, oldest := n.data.commonCheckpoint(source), source.wal.last(), n.data.wal.oldest
	if first := n.data.wal.firstLacking(shared); first != nil {
		shared = first.prev
	}
	n.data.copyOf(source, start)
	n.data.files, n.data.archiveEnd = maps.Clone(source.files), source.archiveEnd // it copies all of pg_wal
	n.data.rewound, n.data.wal.oldest = true, min(oldest, source.wal.oldest)
	switch {
	case shared.end < source.wal.oldest:
		n.data.wal.truncate(shared.index + 1)
	case n.cluster.config.BusyRewinds:
		n.leaveOutLatestWAL(source)
	}
}

// cloneOf is the effect of pg_basebackup.
func (n *node) cloneOf(source *dataDir) {
	n.data.copyOf(source, source.checkpoint)
	n.data.rewound, n.data.system = false, source.system
	first := wal.SegmentSuffix(source.checkpoint.begin, segmentSize) // it streams the WAL from there on
	maps.DeleteFunc(n.data.files, func(name string, _ datadir.ArchiveMark) bool {
		return datadir.WALFile{Name: name}.IsSegment() && name[8:] < first
	})
}

// copyOf makes the data a standby's that recovers from start to the end of a source's WAL. It keeps its own settings,
// and loses its slots.
func (d *dataDir) copyOf(source *dataDir, start *record) {
	d.wal = walLog{
		records: slices.Clone(source.wal.records[:source.wal.flushed]), flushed: source.wal.flushed,
		oldest: source.wal.oldest,
	}
	d.histories, d.files, d.slots = maps.Clone(source.histories), maps.Clone(source.files), map[string]*slot{}
	for name := range d.files {
		d.files[name] = datadir.ArchiveDone
	}
	d.archiveEnd, d.linked = wal.Position{}, nil
	d.state, d.checkpoint, d.minRecovery = datadir.StateArchiveRecovery, start, d.wal.last().position()
	d.pidFile, d.standbySignal, d.promoteFile, d.backupLabel = 0, true, false, true
}
