package state

import (
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"sync"

	"pgsqlms/internal/ocf"
)

// Store is one process's view of the state file. The file is read on first use, and written at the end of the action if anything
// has changed. What another process needs, or what must survive a killed action, is saved at once.
type Store[T any] struct {
	file      File
	log       *ocf.Logger
	reconcile func(merged *T, onDisk, own T) // corrects a merge; may be nil

	mu     sync.Mutex
	loaded bool
	before T // the file's content, as far as this process knows
	now    T
}

// Open returns the Store of a file, without reading it. T is a struct that type fields can encode.
func Open[T any](f File, log *ocf.Logger, reconcile func(merged *T, onDisk, own T)) *Store[T] {
	return &Store[T]{file: f, log: log, reconcile: reconcile}
}

// OnDisk reads the file again. It returns an empty state if the file is missing or unreadable.
func (s *Store[T]) OnDisk() T {
	var found, empty T
	if s.file.Read(fieldsOf(&found)) != nil {
		return empty
	}
	return found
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
		s.before = s.OnDisk()
		s.now, s.loaded = s.before, true
	}
	change(&s.now)
}

// Flush writes the fields that this process has changed, and keeps what other processes have written meanwhile.
func (s *Store[T]) Flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reflect.DeepEqual(s.now, s.before) {
		return nil
	}
	latest := s.OnDisk()
	merged := latest
	copyChanged(reflect.ValueOf(&merged).Elem(), reflect.ValueOf(&s.before).Elem(), reflect.ValueOf(&s.now).Elem())
	if s.reconcile != nil {
		s.reconcile(&merged, latest, s.now)
	}
	if err := s.file.Replace(fieldsOf(&merged)); err != nil && s.file.Overwrite(fieldsOf(&merged)) != nil {
		return fmt.Errorf("cannot write %s: %w", s.file.Path, err)
	}
	s.before, s.now = merged, merged
	return nil
}

// copyChanged copies each field that differs between before and now from now to into. It descends into embedded structs.
func copyChanged(into, before, now reflect.Value) {
	for n := range now.NumField() {
		switch field := now.Field(n); {
		case now.Type().Field(n).Anonymous:
			copyChanged(into.Field(n), before.Field(n), field)
		case !reflect.DeepEqual(field.Addr().Interface(), before.Field(n).Addr().Interface()):
			into.Field(n).Set(field)
		}
	}
}

// Reset replaces the whole state, including what other processes have written.
func (s *Store[T]) Reset(kept T) {
	var empty T
	s.file.Remove()
	s.mu.Lock()
	s.before, s.now, s.loaded = empty, kept, true
	s.mu.Unlock()
	s.All().FlushOrLog()
}
