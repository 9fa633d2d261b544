package state

import (
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"sync"
	"time"

	"pgsqlms/internal/ocf"
)

// Store is one process's view of the state file. The file is read on first use, and written at the end of the action if
// anything has changed. What another process needs, or what must survive a killed action, is saved at once.
type Store[T any] struct {
	// IfLost stands in for a file that is missing or unreadable. It has the cautious value of each field for which zero
	// would claim that nothing is left to do.
	IfLost T

	// CreatedAt returns the field that tells a lost file from its successor. A Store needs it to write.
	CreatedAt func(*T) *time.Time

	file      File
	log       *ocf.Logger
	reconcile Reconcile[T] // may be nil

	mu     sync.Mutex
	loaded bool
	onDisk bool // this process has read or written the file
	before T    // the file's content, as far as this process knows
	now    T
}

// Reconcile corrects a merge. before is what this process had read, onDisk what the file has now, and own what this
// process has.
type Reconcile[T any] func(merged *T, before, onDisk, own T)

// Open returns the Store of a file, without reading it. T is a struct with only exported fields.
func Open[T any](f File, log *ocf.Logger, reconcile Reconcile[T]) *Store[T] {
	return &Store[T]{file: f, log: log, reconcile: reconcile}
}

// OnDisk reads the file again. It returns IfLost if the file is missing or unreadable.
func (s *Store[T]) OnDisk() T {
	content, _ := s.read()
	return content
}

func (s *Store[T]) read() (content T, found bool) {
	if s.file.Read(&content) != nil {
		return s.IfLost, false
	}
	return content, true
}

// IsNew reports whether no action has left a state since the node was booted.
func (s *Store[T]) IsNew() bool {
	_, err := s.file.files.Stat(s.file.Path)
	return errors.Is(err, fs.ErrNotExist)
}

// All returns the whole state as a section.
func (s *Store[T]) All() Section[T] {
	return Section[T]{Update: s.Update, Flush: s.Flush, log: s.log}
}

// Update changes the state in memory.
func (s *Store[T]) Update(change func(*T)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded {
		s.before, s.onDisk = s.read()
		s.now, s.loaded = s.before, true
	}
	change(&s.now)
}

// Flush writes the fields that this process has changed, and keeps what other processes have written meanwhile.
//
// If the file was lost meanwhile, the changes are lost with it. They are true only beside the fields that have not
// changed: the new time of a cache, without its content, would say that there is no record, or that there are no nodes.
func (s *Store[T]) Flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var changes T
	if !s.copyChanges(&changes) {
		return nil
	}
	latest, found := s.read()
	switch {
	case s.onDisk && !found:
		return fmt.Errorf("%s was lost during this action", s.file.Path)
	case s.onDisk && s.isSuccessor(latest):
		return errors.Join(fmt.Errorf("%s was replaced during this action", s.file.Path), s.makeCautious(latest))
	case !found:
		*s.CreatedAt(&latest) = time.Now()
	}
	merged := latest
	s.copyChanges(&merged)
	if s.reconcile != nil {
		s.reconcile(&merged, s.before, latest, s.now)
	}
	return s.write(merged)
}

// isSuccessor reports whether the file that this process knows was lost, and another process has begun a new file.
//
// Example: a monitor on n1 reads the nodes from the CIB again, and changes only the time of that cache. If it added
// that time to a new file, the next monitor would find no standby, and let the consumers of logical slots have WAL that
// only n1 has.
func (s *Store[T]) isSuccessor(onDisk T) bool {
	return !s.CreatedAt(&onDisk).Equal(*s.CreatedAt(&s.before))
}

// makeCautious gives a new file the cautious values again, in place of the changes that this process cannot add.
//
// Example: the file of n2 is lost, and a monitor notes in the new file that no vote is published. Then a background
// process from before the loss votes. Without the cautious value, no monitor would withdraw that vote.
func (s *Store[T]) makeCautious(onDisk T) error {
	copyChanged(reflect.ValueOf(&onDisk).Elem(), reflect.ValueOf(new(T)).Elem(), reflect.ValueOf(&s.IfLost).Elem())
	return s.writeFile(onDisk)
}

func (s *Store[T]) writeFile(content T) error {
	if err := s.file.Replace(&content); err != nil && s.file.Overwrite(&content) != nil {
		return fmt.Errorf("cannot write %s: %w", s.file.Path, err)
	}
	return nil
}

func (s *Store[T]) write(content T) error {
	if err := s.writeFile(content); err != nil {
		return err
	}
	s.before, s.now, s.onDisk = content, content, true
	return nil
}

// copyChanges copies the fields that this process has changed to into, and reports whether there are any.
func (s *Store[T]) copyChanges(into *T) bool {
	return copyChanged(reflect.ValueOf(into).Elem(), reflect.ValueOf(&s.before).Elem(), reflect.ValueOf(&s.now).Elem())
}

// copyChanged copies each field that differs between before and now from now to into. It descends into embedded
// structs.
func copyChanged(into, before, now reflect.Value) (changed bool) {
	for n := range now.NumField() {
		switch field := now.Field(n); {
		case now.Type().Field(n).Anonymous:
			changed = copyChanged(into.Field(n), before.Field(n), field) || changed
		case !isSame(field, before.Field(n)):
			into.Field(n).Set(field)
			changed = true
		}
	}
	return changed
}

// isSame reports whether two fields mean the same. A time that was read from the file has another location than the one
// that was written, and an empty list comes back as nil.
func isSame(a, b reflect.Value) bool {
	if at, isTime := reflect.TypeAssert[time.Time](a); isTime {
		other, _ := reflect.TypeAssert[time.Time](b)
		return at.Equal(other)
	}
	return isEmpty(a) && isEmpty(b) || reflect.DeepEqual(a.Addr().Interface(), b.Addr().Interface())
}

func isEmpty(field reflect.Value) bool {
	if kind := field.Kind(); kind == reflect.Slice || kind == reflect.Map {
		return field.Len() == 0
	}
	return field.IsZero()
}

// Reset replaces the whole state, including what other processes have written. It removes the file only if that cannot
// be written: on a full file system, there might be no room for a new one.
func (s *Store[T]) Reset(kept T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loaded = true
	if !s.onDisk {
		*s.CreatedAt(&kept) = time.Now()
	}
	if err := s.write(kept); err != nil {
		s.log.Debugf("%v", err)
		s.file.Remove()
		s.before, s.now, s.onDisk = s.IfLost, kept, false
	}
}
