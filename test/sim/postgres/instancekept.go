package postgres

import (
	"context"
	"fmt"
	"slices"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

// This file has what the agent keeps for the archive. No segment is recycled in the model.

func (i *instance) ResumeRecycling(context.Context) error { return nil }

// IsUsersBackup is never needed, because nobody takes a backup.
func (*instance) IsUsersBackup(string) bool { return false }

// LockData and the next two are never needed, because no disk fills up.
func (*instance) LockData() (unlock func(), err error) { return nil, errNoSpaceModel }

func (*instance) RemoveSegment(string) error { return errNoSpaceModel }

func (*instance) SpareSegments(context.Context, datadir.ClusterWAL) ([]string, error) {
	return nil, errNoSpaceModel
}

func (i *instance) ArchiveEnd() (wal.Position, error) {
	return look(i, "ArchiveEnd", func() wal.Position { return i.data.archiveEnd })
}

func (i *instance) NoteArchiveEnd(ctx context.Context, end wal.Position) error {
	err := i.caller.Call(ctx, machine.DataIO, "NoteArchiveEnd", end.String())
	if err == nil {
		i.data.archiveEnd = end
	}
	return err
}

func (d *dataDir) owedSegments() (names []string) {
	h := d.history(d.archiveEnd.Timeline)
	for name, mark := range d.files {
		start, err := wal.ParseSegmentFile(name, segmentSize)
		isTakenOver := mark == datadir.Unmarked && start.LSN >= d.archiveEnd.LSN &&
			belongsInArchive(datadir.WALFile{Name: name}, h)
		if err == nil && (mark == datadir.ArchiveReady || isTakenOver) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// toKeep returns the segments that a rejoin copies.
func (d *dataDir) toKeep(of datadir.ClusterWAL) []string {
	names, _ := of.Split(slices.Concat(d.owedSegments(), d.linked))
	return names
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func (d *dataDir) kept() []string { return union(d.linked, d.unarchived) }

func (i *instance) KeepUnarchived(ctx context.Context, more ...string) ([]string, error) {
	owed, err := look(i, "OwedSegments", i.data.owedSegments)
	if owed = append(owed, more...); err != nil || len(owed) == 0 {
		return nil, err
	}
	if err := i.caller.Call(ctx, machine.DataExec, "KeepUnarchived", ""); err != nil {
		return nil, err
	}
	present := slices.DeleteFunc(slices.Clone(more), func(name string) bool {
		_, found := i.data.files[name]
		return !found
	})
	i.data.linked = union(i.data.linked, append(i.data.owedSegments(), present...))
	return owed, nil
}

func (i *instance) KeptSegments() ([]string, error) { return look(i, "KeptSegments", i.data.kept) }

func (i *instance) DiscardSegment(name string) error {
	err := i.call(machine.DataIO, "DiscardSegment", name)
	if isIt := func(kept string) bool { return kept == name }; err == nil {
		i.data.linked = slices.DeleteFunc(slices.Clone(i.data.linked), isIt)
		i.data.unarchived = slices.DeleteFunc(slices.Clone(i.data.unarchived), isIt)
	}
	return err
}

func (i *instance) ArchiveSegment(ctx context.Context, name string, _ wal.History) (taken bool, err error) {
	if err := i.caller.Call(ctx, machine.DataExec, "ArchiveSegment", name); err != nil {
		return false, err
	}
	if slices.Contains(i.data.kept(), name) {
		return i.node.cluster.store(i.data, name), nil
	}
	if _, found := i.data.files[name]; !found {
		return false, fmt.Errorf("pg_wal has no %s", name)
	}
	i.data.files[name] = datadir.ArchiveReady
	if taken = i.node.cluster.store(i.data, name); taken {
		i.data.files[name] = datadir.ArchiveDone
	}
	return taken, nil
}
