package assess

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// Facts are a survey plus what is needed to plan a rejoin of this node.
type Facts struct {
	survey.Survey
	Source string // the one promoted node; empty if there is none

	Programs    int // the major version of the local programs
	ProgramsErr error
	Data        int // the major version of the data
	DataErr     error
	Restore     string        // restore_command; also empty if it could not be read
	Slot        string        // primary_slot_name
	Archives    bool          // archive_mode is not off
	SettingsErr error         // the error of reading these three settings
	Alone       journal.Alone // from this node's own synchronous_standby_names
	ToolsErr    error

	DataDirState    newdata.DataDirState
	DataDirStateErr error
	Disk            datadir.RejoinControl // this node's pg_control, whether or not it runs
	DiskErr         error
	End             wal.Position // the end of WAL of a stopped or closed instance; zero if unknown
	EndErr          error        // why End may be too early
	EndsEarly       bool         // its replay would end before the minimum recovery point
	AwaitsWAL       bool         // a running standby has replayed all that its archive has; see awaitsWAL

	From         pg.Conninfo // how the primary is reached
	FromErr      error
	Upstream     remote.Source
	UpstreamSQL  remote.RewindSource // what the primary reports over SQL
	SQLErr       error
	UpstreamSize uint64 // bytes in its databases; 0 if it did not answer in time, or was not asked

	UpstreamWAL maybe.Result[uint64] // bytes in its pg_wal

	SourceFiles maybe.Result[[]newdata.Obstacle] // see TrySource; asked only if nothing else prevents the rejoin
	// why the primary would give pg_basebackup no connections; nil if not asked
	BackupErr error

	Asked    remote.Upstream // the primary's answer for an instance that runs but does not stream
	AskedErr error

	HasCommit maybe.Result[bool] // whether the diverged WAL has one; see SearchCommits
}

// The timeouts for what a rejoin inspects before it asks for confirmation.
const (
	SizeWait = time.Minute // for the size of the data, here and on the primary, with very many files
	// for pg_controldata or a setting: a program runs twice, and under load is as slow as Pacemaker's tools
	dataWait   = 2 * survey.ToolWait
	endWait    = 6 * time.Second // for reading the local WAL to its end; see datadir.Dir.StoppedEnd
	SourceWait = 5 * time.Second // for the primary to answer
)

// Gather inspects this node's data and the primary.
func Gather(ctx context.Context, found survey.Survey) Facts {
	f := Facts{Survey: found, AskedErr: survey.ErrNotAsked, FromErr: survey.ErrNotAsked, SQLErr: survey.ErrNotAsked}
	f.Source = SourceNode(&found)
	f.DataDirState, f.DataDirStateErr = survey.Bounded(ctx, SizeWait, Queries{f.Instance}.DataDirState)
	i := f.Instance
	if f.DataDirState.Aside != "" {
		i.Instance = i.Instance.WithDataDir(f.DataDirState.Aside)
	}
	f.lookAtData(ctx, i)
	if f.Source == "" || f.Source == f.Node {
		return f
	}
	f.askSource(ctx, i, f.ReadWAL(ctx, Queries{i}))
	if streams, _ := f.Streams(); f.Local.OK() && f.Local.Report.InRecovery && !streams {
		f.Asked, f.AskedErr = survey.QueryFor(ctx, SourceWait, i, (*pg.Instance).AskPrimary)
	}
	if f.isWALRemoved() && f.Restore != "" && (f.Local.OK() || f.IsClosed()) {
		f.AwaitsWAL = f.awaitsWAL(ctx, i)
	}
	f.SearchCommits(ctx, Queries{i})
	return f
}

// SourceNode returns the one promoted node, from which the data come, or "" if there is none. It excludes a node that
// PromotedNode excludes, and one on which Pacemaker does not act: that instance may leave the cluster at any moment.
// At a standby site it returns the other site's host.
func SourceNode(s *survey.Survey) string {
	promoted := s.State.Promoted(s.Resource.Name)
	if len(promoted) == 0 {
		return s.Site.Host
	}
	if len(promoted) != 1 || s.PromotedNode() == "" {
		return ""
	}
	if member, _ := s.State.Node(promoted[0]); !survey.RunsResources(member) {
		return ""
	}
	return promoted[0]
}

// Hangs returns the first error that comes from an abandoned query, or nil.
func (f *Facts) Hangs() error {
	for _, err := range []error{
		f.Local.Err, f.ProcessesErr, f.ControlErr, f.ProgramsErr, f.DiskErr, f.DataErr, f.ToolsErr, f.DataDirStateErr,
	} {
		if errors.Is(err, survey.ErrHangs) {
			return err
		}
	}
	return nil
}

// lookAtData inspects the data directory and the installed programs.
func (f *Facts) lookAtData(ctx context.Context, i survey.Instance) {
	f.Programs, f.ProgramsErr = survey.QueryFor(ctx, dataWait, i, (*pg.Instance).ProgramVersion)
	f.Disk, f.DiskErr = survey.QueryFor(ctx, dataWait, i, (*pg.Instance).RejoinControl)
	f.Data, f.DataErr = survey.Look(ctx, i, (*pg.Instance).RejoinVersion)
	_, f.ToolsErr = survey.Look(ctx, i, func(of *pg.Instance) (any, error) { return nil, newdata.Of(of).HasTools() })
	bounded, cancel := runner.WithTimeout(ctx, dataWait)
	defer cancel()
	const restore, slot = "restore_command", "primary_slot_name"
	const archive, list = "archive_mode", "synchronous_standby_names"
	settings, err := Queries{i}.RejoinSettings(bounded, restore, slot, archive, list)
	f.Restore, f.Slot, f.SettingsErr = settings[restore], settings[slot], err
	f.Archives = err == nil && settings[archive] != "off"
	if survey.Parameters(f.Resource).Sync != "" {
		f.Alone = journal.AloneBy(settings[list], err)
	}
}

// askSource connects to the primary by its node name, or else by the address in primary_conninfo.
func (f *Facts) askSource(ctx context.Context, i survey.Instance, held HeldWAL) {
	ctx, cancel := runner.WithTimeout(ctx, 4*SourceWait) // for primary_conninfo, either server, and SQL
	defer cancel()
	conninfo, err := Queries{f.Instance}.RejoinConninfo(ctx)
	if err == nil && conninfo.Empty() {
		err = errors.New("primary_conninfo is not set")
	}
	if f.FromErr = err; err != nil {
		return
	}
	for _, from := range []pg.Conninfo{conninfo.At(f.Source), conninfo} {
		bounded, cancel := runner.WithTimeout(ctx, SourceWait)
		up, err := held.CompareWith(bounded, Queries{i}, from)
		cancel()
		if err == nil && up.Standby {
			err = fmt.Errorf("what answers there is a standby, expected the primary on %s", f.Source)
		}
		if err != nil {
			if f.FromErr == nil {
				f.FromErr = err // keep the error for the node's name, which says more
			}
			continue
		}
		f.From, f.FromErr, f.Upstream = from, nil, up
		bounded, cancel = runner.WithTimeout(ctx, SourceWait)
		f.UpstreamSQL, f.SQLErr = Queries{f.Instance}.AskRewindSource(bounded, from)
		if f.MayTrySource() { // only for an estimate
			f.UpstreamWAL = maybe.Of(survey.QueryAt(bounded, f.Instance, (*pg.Instance).AskWALSize, from))
		}
		cancel()
		return
	}
}

// Damaged reports whether the data cannot be compared with the primary's, because they are missing or show themselves
// to be damaged.
func (f *Facts) Damaged() bool {
	return !f.Local.OK() &&
		(!f.DataDirState.Exists && f.DataDirStateErr == nil || errors.Is(f.DiskErr, datadir.ErrDamaged) ||
			errors.Is(f.DataErr, datadir.ErrDamaged))
}

// Consistent reports whether the data are known to be consistent: the instance answers, or has last run as a primary.
func (f *Facts) Consistent() bool {
	wasPrimary := f.DiskErr == nil &&
		(f.Disk.State == datadir.StateInProduction || f.Disk.State == datadir.StateShutDown)
	return f.Local.OK() || wasPrimary && !f.DataDirState.Labeled
}

// IsUnfinishedCopy reports whether pg_rewind or a base backup has made the data, and they are not known to have become
// consistent. A crash recovery would take the end of their WAL for a consistent state, and pg_rewind would miss the
// pages that are ahead of it.
func (f *Facts) IsUnfinishedCopy() bool {
	return !f.Local.OK() && (f.DataDirState.Labeled || f.DiskErr == nil && f.Disk.BackupStart != 0)
}

// IsClosed reports whether this node's instance runs, and accepts no connections because it recovers.
func (f *Facts) IsClosed() bool {
	return query.IsStartingUp(f.Local.Err) && f.ProcessesErr == nil && f.Processes.Postmaster != 0
}

// Streams reports whether this node's instance is a standby that streams from the primary. If not, doubt says why a WAL
// receiver that claims to stream is not believed; if so, it says what could not be checked. A standby that receives WAL
// behind its replay position has diverged: PostgreSQL streams the end of the common timeline again and again.
func (f *Facts) Streams() (yes bool, doubt string) {
	r := f.Local.Report
	streams, again := r.Streams()
	if f.IsClosed() {
		return f.streamsClosed(), ""
	}
	if !f.Local.OK() || !r.InRecovery || !streams && !again {
		return false, ""
	}
	from := net.JoinHostPort(r.Receiver.Host, r.Receiver.Port)
	if again {
		return false,
			fmt.Sprintf(
				"it receives only WAL from %s that it has already replayed: received up to %s, replayed up to %s", from,
				r.Receive, r.Replay)
	}
	if f.FromErr == nil && r.Receiver.Timeline != f.Upstream.End.Timeline {
		return false, fmt.Sprintf("it streams timeline %d from %s; %s writes timeline %d", r.Receiver.Timeline, from,
			f.Source, f.Upstream.End.Timeline)
	}
	return f.sentTo(from)
}

// streamsClosed reports whether the primary streams to this node's standby, which accepts no connections. During a long
// transaction it may not open for hours. New data must have become consistent, too: until then they are lost with that
// primary.
func (f *Facts) streamsClosed() bool {
	there := f.Others[f.Source]
	row := survey.RowOf(&there.Report, f.Node)
	return there.OK() && !there.Report.InRecovery && row != nil && row.State == "streaming" && f.DiskErr == nil &&
		f.Disk.BackupStart == 0
}

// sentTo checks in the primary's pg_stat_replication whether it sends to this node.
func (f *Facts) sentTo(from string) (yes bool, doubt string) {
	there, asked := f.Others[f.Source]
	if !asked {
		there.Err = survey.ErrNotAsked
	}
	if !asked && f.Site.IsPrimary() {
		there = f.Site.Answer
	}
	if !there.OK() && f.ByAddress.OK() && !f.ByAddress.Report.InRecovery {
		there = f.ByAddress
	}
	if !there.OK() {
		return true, fmt.Sprintf("it streams from %s; %s does not say whether to this node: %s", from, f.Source,
			console.FirstLine(there.Err))
	}
	switch row := survey.RowOf(&there.Report, f.Node); {
	case row == nil && f.isSentToByStandby():
	case row == nil:
		return false, fmt.Sprintf("it streams from %s, and %s has no standby of the name %s", from, f.Source, f.Node)
	case !isStreaming(row):
		return false, fmt.Sprintf("it streams from %s; for %s it is in state %s", from, f.Source, row.State)
	}
	return true, ""
}

// isStreaming reports whether a standby has caught up. The state is empty without the privilege to see it.
func isStreaming(row *query.StandbyReport) bool { return row.State == "" || row.State == "streaming" }

// isSentToByStandby reports whether this node is a cascading standby, to which another standby sends WAL.
func (f *Facts) isSentToByStandby() bool {
	for _, there := range f.Others {
		if row := survey.RowOf(&there.Report, f.Node); there.OK() && there.Report.InRecovery && row != nil &&
			isStreaming(row) {
			return true
		}
	}
	return false
}

// StreamsAgain checks that an instance with new data streams. Its timeline may be later than the primary's was, because
// there may have been a failover since.
func (f Facts) StreamsAgain() (doubt string, missing error) {
	if query.IsStartingUp(f.Local.Err) && f.streamsClosed() {
		return "it accepts no connections yet", nil
	}
	if f.Local.Err != nil {
		return "", fmt.Errorf("PostgreSQL does not answer: %w", f.Local.Err)
	}
	if !f.Local.Report.InRecovery {
		return "", errors.New("it runs as a primary, expected a standby")
	}
	if receiver := f.Local.Report.Receiver; receiver != nil {
		f.Upstream.End.Timeline = max(f.Upstream.End.Timeline, receiver.Timeline)
	}
	yes, doubt := f.Streams()
	if !yes {
		return "", errors.New(cmp.Or(doubt, "it runs, and does not stream"))
	}
	return doubt, nil
}
