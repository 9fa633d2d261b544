package postgres

import (
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// The settings that have an effect in the model.
const (
	standbyNames   = "synchronous_standby_names"
	slotName       = "primary_slot_name"
	targetTimeline = "recovery_target_timeline"
	maxConnections = "max_connections" // stands for all that need a restart
)

type settings map[string]string

// dataDir is a data directory. All of it but the WAL is flushed at once.
type dataDir struct {
	system    string // its system identifier
	wal       walLog
	histories map[wal.Timeline]historyFile
	files     map[string]datadir.ArchiveMark // the complete segments and the history files
	slots     map[string]*slot

	// what the agent keeps in pg_wal
	archiveEnd wal.Position
	linked     []string // unarchived segments

	// pg_control. A checkpoint's redo location is its own record.
	state       datadir.State
	checkpoint  *record
	minRecovery wal.Position
	backupStart wal.LSN // zero unless the data are a copy that has yet to become consistent

	conf, autoConf settings
	pidFile        int // the process ID in postmaster.pid; 0 without the file

	standbySignal, promoteFile, backupLabel bool
	rewound                                 bool // the last backup_label is a rejoin's

	rejoinFiles
	unarchived []string // the segments that rejoins have copied beside it
}

// historyFile has no ancestors if the agent has written it, to skip a timeline.
type historyFile struct {
	wal.History
	modified time.Time
}

// slot is a physical replication slot.
type slot struct {
	restart wal.LSN // 0 once it is invalidated
	saved   wal.LSN // restart as the disk has it, from the last checkpoint (CheckPointReplicationSlots in slot.c)
	user    *sender
}

func (s *slot) active() bool { return s.user != nil && !s.user.exited && !s.user.server.ended }

func newDataDir(first *record, standby bool, conf settings) *dataDir {
	d := &dataDir{
		system: systemIdentifier, wal: walLog{records: []*record{first}, flushed: 1},
		histories: map[wal.Timeline]historyFile{}, files: map[string]datadir.ArchiveMark{}, slots: map[string]*slot{},
		state: datadir.StateShutDown, checkpoint: first, conf: conf, autoConf: settings{},
	}
	if standby {
		d.state, d.minRecovery, d.standbySignal = datadir.StateShutDownRecovery, first.position(), true
	}
	return d
}

func (d *dataDir) control() datadir.ControlData {
	return datadir.ControlData{
		State: d.state, Checkpoint: d.checkpoint.begin, Redo: d.checkpoint.begin, Timeline: d.checkpoint.timeline,
		MinRecovery: d.minRecovery, BackupStart: d.backupStart, SystemIdentifier: d.system, Segment: segmentSize,
	}
}

// settings returns what a server with these options on its command line reads.
func (d *dataDir) settings(options settings) settings {
	all := maps.Clone(d.conf)
	maps.Copy(all, d.autoConf)
	maps.Copy(all, options)
	return all
}

// history returns the history of a timeline. Without a file it has no ancestors (readTimeLineHistory in timeline.c).
func (d *dataDir) history(t wal.Timeline) wal.History {
	return wal.History{Timeline: t, Ancestors: slices.Clip(d.histories[t].Ancestors)}
}

func (d *dataDir) hasHistory(t wal.Timeline) bool {
	_, found := d.histories[t]
	return found
}

func (d *dataDir) writeHistory(h wal.History, now time.Time, mark datadir.ArchiveMark) {
	d.histories[h.Timeline], d.files[h.Timeline.HistoryFile()] = historyFile{h, now}, mark
}

func (d *dataDir) timelines() []wal.Timeline { return slices.Sorted(maps.Keys(d.histories)) }

// newestAfter returns the last of the timelines whose history files follow t without a gap (findNewestTimeLine in
// timeline.c).
func (d *dataDir) newestAfter(t wal.Timeline) wal.Timeline {
	for d.hasHistory(t + 1) {
		t++
	}
	return t
}

// flush makes the WAL durable up to a record, and gives the segments that this completes a mark.
func (d *dataDir) flush(upTo *record, mark datadir.ArchiveMark) {
	for ; d.wal.flushed <= upTo.index; d.wal.flushed++ {
		r := d.wal.records[d.wal.flushed]
		for at := segmentStart(r.prev.end); at+segmentSize <= r.end; at += segmentSize {
			d.files[segmentName(r.timeline, at)] = mark
		}
	}
}

// removeOldWAL removes the segments that neither the last checkpoint, wal_keep_size, a slot nor the archiver needs
// (KeepLogSeg and RemoveOldXlogFiles in xlog.c). archives says that a file without a mark is still to be archived.
// It also saves the slots.
func (d *dataDir) removeOldWAL(config Config, archives bool) {
	end := d.wal.last().end
	keep := segmentStart(min(d.checkpoint.begin, end-min(end, wal.LSN(config.WALKeep))))
	slotsKeep := min(keep, segmentStart(end-min(end, wal.LSN(config.SlotLimit))))
	for _, s := range d.slots {
		if s.restart < slotsKeep {
			s.restart = 0
		} else {
			keep = min(keep, segmentStart(s.restart))
		}
		s.saved = s.restart
	}
	d.wal.oldest = max(d.wal.oldest, keep)
	suffix := wal.SegmentSuffix(keep, segmentSize)
	for name, mark := range d.files {
		switch {
		case datadir.WALFile{Name: name}.IsHistory() || name[8:] >= suffix:
		case archives && mark != datadir.ArchiveDone:
			d.files[name] = datadir.ArchiveReady
		default:
			delete(d.files, name)
		}
	}
}
