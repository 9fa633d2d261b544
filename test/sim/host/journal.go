package host

import (
	"slices"
	"syscall"
	"time"

	"pgsqlms/internal/store/journal"
	"pgsqlms/test/sim/machine"
)

// journalSettled is how long after the last entry journal.ToStore says yes.
const journalSettled = 10 * time.Second

type journalFiles struct {
	recent, stored []journal.Entry
	noted          time.Time // the last recent entry
}

// Journal returns the entries that journal.Read would find.
func (h *Host) Journal() []journal.Entry { return slices.Concat(h.journal.stored, h.journal.recent) }

func (v view) Note(recent string, e journal.Entry) error {
	return v.look("Note", e.Action, func() error {
		if v.RunFull {
			return pathError("write", recent, syscall.ENOSPC)
		}
		v.journal.recent, v.journal.noted = append(v.journal.recent, e), v.Now()
		return nil
	})
}

func (v view) ToStore(string) (yes bool) {
	_ = v.p.Instant("ToStore", "", func() {
		yes = len(v.journal.recent) > 0 && v.Now().Sub(v.journal.noted) > journalSettled
	})
	return yes
}

func (v view) Store(recent, _ string) error {
	held, err := v.TryLock(recent + ".lock")
	if err != nil {
		return nil // another process is at it
	}
	defer held.Close()
	if err := v.p.Call(v.p.Context(), machine.SystemIO, "Store", ""); err != nil {
		return err
	}
	v.journal.stored, v.journal.recent = v.Journal(), nil
	return nil
}

// StoreEntry adds an entry to the journal on the disk. It replaces one of the same action and time, as it does for
// journal.Read.
func (h *Host) StoreEntry(e journal.Entry) {
	earlier := func(other journal.Entry) bool { return other.Action == e.Action && other.Time.Equal(e.Time) }
	h.journal.stored = append(slices.DeleteFunc(h.journal.stored, earlier), e)
}
