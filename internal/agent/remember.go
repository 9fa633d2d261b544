package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"sync"

	"pgsqlms/internal/ocf"
)

// stateFile is the state of one process. It is read from its file when it is first asked for, and written when the action ends,
// if anything has changed. What another process needs, or what must not be lost with an action that is killed, is saved at once.
type stateFile[T any] struct {
	file      file
	log       *ocf.Logger
	reconcile func(merged *T, onDisk, own T) // corrects a merge; may be nil

	mu     sync.Mutex
	loaded bool
	before T // what stands in the file, as far as this process knows
	now    T
}

// openState describes a state file. It reads nothing yet. T is a struct that package json can encode.
func openState[T any](f file, log *ocf.Logger, reconcile func(merged *T, onDisk, own T)) *stateFile[T] {
	return &stateFile[T]{file: f, log: log, reconcile: reconcile}
}

// walPositionOnDisk reads the file anew. It returns an empty state when there is none, or none that can be read.
func (s *stateFile[T]) onDisk() T {
	var found, empty T
	if s.file.read(&found) != nil {
		return empty
	}
	return found
}

// isNew reports whether no action has left a state since the node was booted.
func (s *stateFile[T]) isNew() bool {
	_, err := s.file.files.Stat(s.file.path)
	return errors.Is(err, fs.ErrNotExist)
}

// all returns the whole state as a section.
func (s *stateFile[T]) all() section[T] {
	return section[T]{update: s.update, flush: s.flush, log: s.log}
}

func (s *stateFile[T]) update(change func(*T)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded {
		s.before = s.onDisk()
		s.now, s.loaded = s.before, true
	}
	change(&s.now)
}

// flush writes what has changed, and leaves what another process of the agent has written meanwhile.
func (s *stateFile[T]) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reflect.DeepEqual(s.now, s.before) {
		return nil
	}
	latest := s.onDisk()
	merged := latest
	copyChanged(reflect.ValueOf(&merged).Elem(), reflect.ValueOf(&s.before).Elem(), reflect.ValueOf(&s.now).Elem())
	if s.reconcile != nil {
		s.reconcile(&merged, latest, s.now)
	}
	if err := s.file.replace(merged); err != nil && s.file.overwrite(merged) != nil {
		return fmt.Errorf("cannot write %s: %w", s.file.path, err)
	}
	s.before, s.now = merged, merged
	return nil
}

// copyChanged sets each field of a struct that differs between two others. It descends into embedded structs.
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

// reset replaces the state, also what other processes have written.
func (s *stateFile[T]) reset(kept T) {
	var empty T
	s.file.remove()
	s.mu.Lock()
	s.before, s.now, s.loaded = empty, kept, true
	s.mu.Unlock()
	s.all().keep()
}

// section is the part of a state file that one package owns.
type section[T any] struct {
	update func(change func(*T)) // changes it; the next action has the change when this one has ended
	flush  func() error          // writes the whole file now
	log    *ocf.Logger
}

// field returns a part of a section.
func field[T, F any](s section[T], of func(*T) *F) section[F] {
	return section[F]{update: func(change func(*F)) { s.update(func(t *T) { change(of(t)) }) }, flush: s.flush, log: s.log}
}

// get returns what this process knows from the actions before it, and what it has learned itself.
func (s section[T]) get() (value T) {
	s.update(func(now *T) { value = *now })
	return value
}

// save changes the section and writes the file, for what must be known even if this process is killed.
func (s section[T]) save(change func(*T)) {
	s.update(change)
	s.keep()
}

// keep writes the file. A failure costs questions to the cluster at the next monitors, and nothing else.
func (s section[T]) keep() {
	if err := s.flush(); err != nil {
		s.log.Debugf("%v", err)
	}
}
