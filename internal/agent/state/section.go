package state

import (
	"pgsqlms/internal/ocf"
)

// Section is the part of a state file that one package owns.
type Section[T any] struct {
	Update func(change func(*T)) // changes it; the next action has the change when this one has ended
	Flush  func() error          // writes the whole file now
	log    *ocf.Logger
}

// Field returns a part of a section.
func Field[T, F any](s Section[T], of func(*T) *F) Section[F] {
	return Section[F]{Update: func(change func(*F)) { s.Update(func(t *T) { change(of(t)) }) }, Flush: s.Flush, log: s.log}
}

// Get returns what this process knows from the actions before it, and what it has learned itself.
func (s Section[T]) Get() (value T) {
	s.Update(func(now *T) { value = *now })
	return value
}

// Save changes the section and writes the file, for what must be known even if this process is killed.
func (s Section[T]) Save(change func(*T)) {
	s.Update(change)
	s.FlushOrLog()
}

// FlushOrLog writes the file. A failure costs questions to the cluster at the next monitors, and nothing else.
func (s Section[T]) FlushOrLog() {
	if err := s.Flush(); err != nil {
		s.log.Debugf("%v", err)
	}
}
