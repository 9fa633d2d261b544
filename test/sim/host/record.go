package host

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/sys/background"
	"pgsqlms/test/sim/machine"
)

// record is the file of package recordfile, and follows the steps of its File.Replace. An empty text stands for no
// file.
type record struct {
	flushed string // what is sure to survive a power loss
	written string // what a read of the disk returns
	copied  string // below /run
	writer  *machine.Process
	random  *machine.Rand
	decoded atomic.Pointer[decoded]
}

func (r *record) losePower() {
	if r.written != r.flushed {
		r.written = machine.Pick(r.random, r.written, r.flushed)
	}
	r.flushed, r.copied = r.written, ""
}

// HasRecordCopy reports whether the record can be read without the disk.
func (h *Host) HasRecordCopy() bool { return h.record.copied != "" }

// Stored returns what the node's disk has.
func (h *Host) Stored() election.Stored {
	s, _ := h.record.decode(h.record.written)
	return s
}

// LoseSystemDisk removes what the agent has stored on a node without power.
func (h *Host) LoseSystemDisk() {
	h.record.written, h.record.flushed, h.journal = "", "", journalFiles{}
}

func (v view) RecordFile(string) system.RecordFile { return recordFile{v} }

// recordFile implements system.RecordFile.
type recordFile struct{ view }

func (f recordFile) Read() (election.Stored, error) {
	var text string
	if err := f.p.Instant("ReadRecord", "", func() { text = f.record.copied }); err != nil {
		return election.Stored{}, err
	}
	if text == "" {
		if err := f.p.Call(f.p.Context(), machine.SystemIO, "ReadRecord", "disk"); err != nil {
			return election.Stored{}, err
		}
		text = f.record.written
	}
	if text == "" {
		return election.Stored{}, nil
	}
	return f.record.decode(text)
}

// decode is recordfile.Decode with a cache of one text. That saves a search about 7 % of its time.
func (r *record) decode(text string) (election.Stored, error) {
	last := r.decoded.Load()
	if last == nil || last.text != text {
		s, err := recordfile.Decode([]byte(text))
		if err != nil {
			return s, err
		}
		last = &decoded{text, s}
		r.decoded.Store(last)
	}
	s := last.stored
	if s.VotedFor = maps.Clone(s.VotedFor); s.Record != nil {
		own := *s.Record
		own.Sync, own.Next, own.Past = slices.Clone(own.Sync), slices.Clone(own.Next), slices.Clone(own.Past)
		s.Record = &own
	}
	return s, nil
}

type decoded struct {
	text   string
	stored election.Stored
}

func (f recordFile) IsCopied() (copied bool) {
	_ = f.p.Instant("IsCopied", "", func() { copied = f.record.copied != "" })
	return copied
}

// Replace leaves the work to a process that goes on when ctx ends, as one does that waits for a disk.
func (f recordFile) Replace(ctx context.Context, before, after string) error {
	if err := f.p.Call(ctx, machine.Query, "ReplaceRecord", after); err != nil {
		return err
	}
	var ended machine.Signal
	result := errors.New("the process that stores the record was killed")
	writer := f.node.Start(string(background.StoreRecord), func(p *machine.Process) int {
		if err := (recordFile{view{f.Host, p}}).replace(before, after); !errors.Is(err, machine.ErrKilled) {
			result = err
		}
		return 0
	})
	writer.OnExit(func(machine.Exit) { ended.Notify() })
	if err := f.p.Await(ctx, &ended, func() bool { return !writer.Alive() }); err != nil {
		return err
	}
	return result
}

func (f recordFile) replace(before, after string) error {
	r := &f.record
	if err := f.p.Call(f.p.Context(), machine.SystemIO, "LockRecord", ""); err != nil {
		return err
	}
	if r.writer != nil && r.writer.Alive() {
		return recordfile.ErrChanged
	}
	r.writer = f.p
	if present, _ := f.Read(); recordfile.Encode(present) != before {
		return recordfile.ErrChanged
	}
	if !f.p.Alive() {
		return machine.ErrKilled
	}
	f.keepCopy(before)
	for _, step := range []struct {
		name   string
		effect func()
	}{
		{"RenameRecord", func() { r.written = after }},
		{"FlushRecord", func() { r.flushed = after }},
		{"CopyRecord", func() { f.keepCopy(after) }},
	} {
		if err := f.p.Call(f.p.Context(), machine.SystemIO, step.name, ""); err != nil {
			return err
		}
		step.effect()
	}
	return nil
}

func (f recordFile) keepCopy(text string) {
	if f.RunFull {
		text = ""
	}
	f.record.copied = text
}
