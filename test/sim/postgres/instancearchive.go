package postgres

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/background"
	"pgsqlms/test/sim/machine"
)

func (i *instance) WALFiles(h wal.History) ([]datadir.WALFile, error) {
	return look(i, "LogFiles", func() (files []datadir.WALFile) {
		for name, mark := range i.data.files {
			if f := (datadir.WALFile{Name: name, Mark: mark}); belongsInArchive(f, h) {
				files = append(files, f)
			}
		}
		slices.SortFunc(files, func(a, b datadir.WALFile) int { return strings.Compare(a.Name, b.Name) })
		return files
	})
}

// belongsInArchive reports whether a file is of a history. Of its last timeline only those with a mark are.
func belongsInArchive(f datadir.WALFile, h wal.History) bool {
	end, left := h.SwitchPoint(f.Timeline())
	if !left {
		return f.Timeline() == h.Timeline && f.Mark != datadir.Unmarked
	}
	return f.IsHistory() || f.Name[8:] < wal.SegmentSuffix(end, segmentSize)
}

func (i *instance) HasMark(name string, mark datadir.ArchiveMark) (bool, error) {
	return look(i, "HasMark", func() bool { return i.data.files[name] == mark })
}

func (i *instance) WritePlaceholder(t wal.Timeline) error {
	err := i.call(machine.DataIO, "WritePlaceholder", t.String())
	if err == nil && !i.data.hasHistory(t) {
		i.data.writeHistory(wal.History{Timeline: t}, i.node.Now(), datadir.Unmarked)
	}
	return err
}

func (i *instance) MarkWALFile(name string, mark datadir.ArchiveMark) error {
	return i.MarkWALFiles([]string{name}, mark)
}

func (i *instance) MarkWALFiles(names []string, mark datadir.ArchiveMark) error {
	if err := i.call(machine.DataIO, "MarkLogFiles", string(mark)); err != nil {
		return err
	}
	for _, name := range names {
		if _, found := i.data.files[name]; found {
			i.data.files[name] = mark
		}
	}
	return nil
}

func (i *instance) MarkUnarchivedReady(names []string) error {
	if err := i.call(machine.DataIO, "ArchiveRest", ""); err != nil {
		return err
	}
	for _, name := range names {
		if mark, found := i.data.files[name]; found && mark != datadir.ArchiveDone {
			i.data.files[name] = datadir.ArchiveReady
		}
	}
	return nil
}

func (i *instance) Archive(ctx context.Context, names []string) (refused []string, err error) {
	if !i.node.cluster.config.Archive {
		return names, datadir.ErrNoArchiveCommand
	}
	for n, name := range names {
		if err := i.caller.Call(ctx, machine.DataExec, "Archive", name); err != nil {
			return append(refused, names[n:]...), err
		}
		if _, found := i.data.files[name]; found && i.node.cluster.store(i.data, name) {
			i.data.files[name] = datadir.ArchiveDone
		} else {
			refused = append(refused, name)
		}
	}
	return refused, nil
}

func (i *instance) WakeArchiver() error {
	if err := i.call(machine.Syscall, "WakeArchiver", ""); err != nil {
		return err
	}
	if s := i.node.server(); s != nil {
		s.archiver.wake()
	}
	return nil
}

func (i *instance) PauseArchiver() error {
	s, err := look(i, "PauseArchiver", i.node.server)
	if s != nil {
		s.archiver.pause()
	}
	return err
}

// asksArchive reports whether this process has a restore_command for the archive. A promotion has none, because
// PostgreSQL's own use of it is not modelled.
func (i *instance) asksArchive() bool {
	name := background.Name(i.caller.Name)
	return i.node.cluster.config.ArchiveRestores &&
		(name == background.BackfillArchive || name == background.ArchiveKept)
}

type archiveRestorer struct{ *instance }

func (archiveRestorer) SegmentSize() uint64 { return segmentSize }

func (r archiveRestorer) Has(ctx context.Context, name string) (bool, error) {
	err := r.caller.Call(ctx, machine.Exec, "Restore", name)
	return err == nil && !r.node.cluster.archiveDown && r.node.cluster.archive[name], err
}

func (r archiveRestorer) fetch(ctx context.Context, name string) error {
	if has, err := r.Has(ctx, name); !has {
		return cmp.Or(err, restored.ErrAbsent)
	}
	return nil
}

func (r archiveRestorer) Segment(ctx context.Context, start wal.Position, _ bool) (restored.Segment, error) {
	name := segmentName(start.Timeline, start.LSN)
	return restored.Segment{Name: name, Complete: true}, r.fetch(ctx, name)
}

func (r archiveRestorer) History(ctx context.Context, t wal.Timeline, _ bool) (wal.History, error) {
	err := r.fetch(ctx, t.HistoryFile())
	return r.node.cluster.archivedHistories[t], err
}
