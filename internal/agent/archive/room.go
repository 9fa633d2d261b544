package archive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/background"
)

// A node whose pg_wal is full can neither stream, nor be repaired or promoted, and PostgreSQL frees no space before
// that. So the process of ArchiveKept has the old segments archived, and removes them. It needs no server: the
// cluster's history comes from the promotion record.

const (
	// shortBytes is the free space below which a node may not get going. A promotion needs three segments.
	shortBytes = 5 * 16 << 20

	// electionBytes is the space that is freed while there is no primary. This node may become the next one, and its
	// standbys may need the rest.
	electionBytes = 2 * shortBytes
)

// MakeRoom starts the process of ArchiveKept if pg_wal is nearly full. It is for a node that is not known to stream.
func (ar *Backfiller) MakeRoom(ctx context.Context) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	if ar.Req.Node() == "" || !ar.hasLessThan(ctx, shortBytes) { // an action that is run by hand has no node
		return
	}
	if err := ar.Launcher.Start(ctx, background.ArchiveKept); err != nil {
		ar.Log.Infof("pg_wal is nearly full, and its old WAL is not removed: %v", err)
	}
}

func (ar *Backfiller) hasLessThan(ctx context.Context, bytes uint64) bool {
	space, err := ar.DB.WALSpace(ctx)
	return err == nil && space.Free < bytes && ar.Conf.RemotePrimary == ""
}

// awaitRoom removes old WAL from a pg_wal that is nearly full, and waits while the archive does not take it. Pacemaker
// runs no action on a node whose start has failed, so no later monitor may come.
func (ar *Backfiller) awaitRoom(ctx context.Context) error {
	if !ar.hasLessThan(ctx, shortBytes) {
		return nil
	}
	logged := ""
	return timing.Poll(ctx, retryInterval, func() (bool, error) {
		if status, err := ar.Server.Status(ctx); err == nil && (!status.InRecovery || status.Streams()) {
			return true, nil
		}
		space, err := ar.DB.WALSpace(ctx)
		if err == nil && space.Free >= max(electionBytes, space.Size/100*datadir.LowPercent) {
			return true, nil
		}
		err = ar.freeWAL(ctx)
		if err != nil && err.Error() != logged {
			logged = err.Error()
			ar.Log.Warnf("pg_wal is nearly full, and its old WAL stays for now: %s", logged)
		}
		return err == nil, nil
	})
}

// fullView is what a node that does not stream knows of the archive.
type fullView struct {
	view
	mode   string // archive_mode
	vacant bool   // the cluster has no primary

	// Without a primary, these say which WAL no election can give up.
	wasPrimary bool // this node was the last primary
	record     *election.Record
	flushed    map[string]wal.LSN // by node
}

// freeWAL removes the segments that the instance does not need, as far as the archive has them or takes them now. It
// returns why one stays.
func (ar *Backfiller) freeWAL(ctx context.Context) error {
	unlock, err := ar.DB.LockData()
	if err != nil {
		return err
	}
	defer unlock()
	if found, err := ar.DB.UnfinishedRejoin(); err != nil || found != "" { // pg_wal may be half replaced
		return err
	}
	v, err := ar.lookWithoutServer(ctx)
	if err != nil {
		return err
	}
	names, err := ar.DB.SpareSegments(ctx, datadir.ClusterWAL{History: v.History})
	if err != nil {
		return err
	}
	v.addUnmarked(names)
	names = append(names, slices.DeleteFunc(slices.Clone(v.kept), v.hasInWAL)...)
	slices.Sort(names)
	removed, stays := ar.removeArchived(ctx, v, slices.Compact(names))
	if len(removed) > 0 {
		ar.Log.Infof("pg_wal was nearly full: removed %s, which the archive does not need", describeFiles(removed))
	}
	if len(v.taken) > 0 {
		return errors.Join(stays, ar.closeGaps(ctx, &v.view))
	}
	return stays
}

// addUnmarked adds complete segments to the files. Those of the last timeline are missing there if they have no mark,
// as after a promotion that has failed.
func (v *fullView) addUnmarked(names []string) {
	for _, name := range slices.DeleteFunc(slices.Clone(names), v.hasInWAL) {
		v.files = append(v.files, datadir.WALFile{Name: name})
	}
	slices.SortFunc(v.files, func(a, b datadir.WALFile) int { return strings.Compare(a.Name, b.Name) })
}

// removeArchived is the work of freeWAL. After a failure of the archive it only removes what is known to be there.
func (ar *Backfiller) removeArchived(ctx context.Context, v *fullView, names []string) (removed []string, stays error) {
	for _, name := range names {
		start, own := v.start(name)
		switch {
		case v.vacant && !ar.hasLessThan(ctx, electionBytes):
			return removed, nil
		case !own: // it is deliverOwed's, which has the primary's word for the history
			continue
		case v.isKnownArchived(start):
		case stays != nil:
			continue
		default:
			if err := ar.secure(ctx, v, start); err != nil {
				stays = fmt.Errorf("%s: %w", name, err)
				continue
			}
		}
		if err := errors.Join(ar.DB.RemoveSegment(name), ar.DB.DiscardSegment(name)); err != nil {
			return removed, err
		}

		// The start may have had no space for the links. With space, the standby streams and removes what has none.
		if removed = append(removed, name); len(removed) == 1 {
			if err := ar.keepLate(ctx, &v.view); err != nil {
				ar.Log.Debugf("the WAL that the archive lacks may not be kept yet: %v", err)
			}
		}
		if err := ar.passEnd(ctx, v, start); err != nil {
			ar.Log.Debugf("the other nodes do not know how far the archive reaches: %v", err)
		}
	}
	return removed, stays
}

// isKnownArchived reports whether a standby that streams would have let the segment go. With archive_mode=always, its
// marks are its own archiver's.
func (v *fullView) isKnownArchived(start wal.LSN) bool {
	name := v.name(start)
	mark, _ := v.markOf(name)
	passed := start < v.reach(v.end) && !v.isInGap(name)
	return v.mode == "off" || mark == datadir.ArchiveDone && !v.keeps(name) && (passed || !v.ownsArchive)
}

// secure returns nil if the archive has a segment, or takes it now.
//
// What a primary has is left to its archiver, which would stop at a file that the archive refuses. The next primary
// gets past those; see refused.go.
func (ar *Backfiller) secure(ctx context.Context, v *fullView, start wal.LSN) error {
	name := v.name(start)
	switch status, err := ar.Server.Status(ctx); {
	case err == nil && !status.InRecovery: // by the history of this view, its new WAL would be withheld
		return errors.New("this node has been promoted meanwhile")
	case v.ownsArchive && v.isDue(name):
		return ar.settle(ctx, &v.view, start)
	case v.isInGap(name):
	case !v.vacant:
		return errors.New("the primary has yet to archive WAL")
	case !v.outlastsElection(v.sentWith(start)):
		return errors.New("too few standbys are known to have it, so the next primary may give it up")
	}
	return ar.deliver(ctx, &v.view, start)
}

// sentWith returns the end of the WAL that a call of archive_command for a segment may send. An asynchronous archiver
// also takes the other files that are marked as ready.
func (v *fullView) sentWith(start wal.LSN) wal.LSN {
	for _, f := range v.files {
		if at, own := v.start(f.Name); own && f.Mark == datadir.ArchiveReady {
			start = max(start, at)
		}
	}
	return start + v.size
}

// outlastsElection reports whether the next primary will have the WAL up to an LSN: the last one has begun with it, or
// as many standbys have it as a commit needs. A promotion that was begun may have succeeded. With asynchronous
// replication, only what a standby has counts.
func (v *fullView) outlastsElection(end wal.LSN) bool {
	if slices.ContainsFunc(v.record.Next, func(a election.Attempt) bool { return v.reach(a.At) < end }) {
		return false
	}
	if len(v.record.Sync) == 0 || v.record.Sync[0].Need == 0 {
		return end <= v.first() || !v.wasPrimary
	}
	return end <= v.first() || v.record.Sync[0].HasFlushed(end, v.flushed)
}

// passEnd moves the archive's end past a segment that begins there, while no primary does. Otherwise the next one would
// note a gap. The end stays on its timeline, because the history file of the next may not be archived.
func (ar *Backfiller) passEnd(ctx context.Context, v *fullView, start wal.LSN) error {
	if !v.vacant || !v.ownsArchive || start != v.reach(v.end) || v.At(start+v.size) != v.At(start) {
		return nil
	}
	return errors.Join(
		ar.storeEnd(ctx, &v.view, v.movedTo(start+v.size)),
		ar.publishOwn(ctx, v.name(start)))
}

// movedTo returns the archive's end at a later LSN. A former primary's keeps its timeline, by which it finds the
// segments that it has taken over; see datadir.Dir.OwedSegments.
func (v *fullView) movedTo(end wal.LSN) wal.Position {
	if v.reach(v.end) == 0 {
		return wal.Position{Timeline: v.At(end), LSN: end}
	}
	return wal.Position{Timeline: max(v.At(end), v.end.Timeline), LSN: end}
}

// lookWithoutServer reads the view of a node from its files, and from the cluster.
func (ar *Backfiller) lookWithoutServer(ctx context.Context) (*fullView, error) {
	v, err := ar.lookAtCluster(ctx)
	if err != nil {
		return nil, err
	}
	control, controlErr := ar.DB.Control(ctx)
	settings, settingsErr := ar.DB.Settings(ctx, "archive_mode")
	published, publishedErr := ar.published(ctx)
	if err := errors.Join(controlErr, settingsErr, publishedErr); err != nil {
		return nil, err
	}
	if err := control.CheckSegmentSize(); err != nil {
		return nil, err
	}
	if v.record.System != "" && v.record.System != control.SystemIdentifier {
		return nil, errors.New("this data is not the cluster's")
	}
	v.segments, v.mode = segments{v.record.History, wal.LSN(control.Segment)}, settings["archive_mode"]
	v.archiving.On, v.ownsArchive = v.mode == "on", v.mode == "on"
	if err := ar.lookAtFiles(ctx, &v.view, v.mode != "off"); err != nil {
		return nil, err
	}
	if end := v.reachOfLatest(v.end, published); end > v.reach(v.end) {
		v.end = v.movedTo(end)
	}
	v.endAtLaterGaps()
	return v, ar.lookAtVotes(ctx, v)
}

// endAtLaterGaps lets the archive end where a gap begins that the record's history does not cover. A primary has noted
// it, and has failed before it could complete the record.
func (v *fullView) endAtLaterGaps() {
	for _, g := range v.gaps {
		from, _ := wal.ParseSegmentFile(g.From, uint64(v.size))
		if wal.Timeline(g.FoundOn) > v.Timeline {
			v.end.LSN = min(v.end.LSN, from.LSN)
		}
	}
}

func (ar *Backfiller) lookAtCluster(ctx context.Context) (*fullView, error) {
	cluster, err := ar.CRM.State(ctx)
	if err != nil {
		return nil, err
	}
	record, err := ar.Records.Read(ctx)
	promoted := cluster.Promoted(ar.Req.Instance)
	switch {
	case err != nil:
		return nil, err
	case !cluster.Settled() || cluster.Maintenance:
		return nil, errors.New("the cluster has no quorum, has a node to fence, or is in maintenance mode")
	case slices.Contains(promoted, ar.Req.Node()):
		return nil, errors.New("this node still counts as the primary")
	case record == nil, len(promoted) > 0 && (len(record.Next) > 0 || !slices.Contains(promoted, record.Node)):
		return nil, errors.New("the promotion record does not name the last primary yet")
	}
	return &fullView{record: record, vacant: len(promoted) == 0, wasPrimary: record.Node == ar.Req.Node()}, nil
}

// lookAtVotes finds out how much WAL the standbys have, if there is no primary.
func (ar *Backfiller) lookAtVotes(ctx context.Context, v *fullView) error {
	if !v.vacant || len(v.record.Sync) == 0 {
		return nil
	}
	votes, err := ar.PresentVotes(ctx, v.record.Sync[0].Of)
	v.flushed = map[string]wal.LSN{}
	for _, vote := range votes {
		v.flushed[vote.Node] = v.reach(vote.Position)
	}
	if !v.wasPrimary {
		v.flushed[ar.Req.Node()] = math.MaxUint64 // it has every segment that it is asked about
	}
	return err
}
