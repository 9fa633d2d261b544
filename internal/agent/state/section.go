package state

import (
	"reflect"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

// Section is the part of a state file that one package owns.
type Section[T any] struct {
	Update func(change func(*T)) // changes it in memory; the file is written when the action ends
	Flush  func() error          // writes the whole file now
	log    *ocf.Logger
}

// Field returns the section for one field of s.
func Field[T, F any](s Section[T], of func(*T) *F) Section[F] {
	return Section[F]{Update: func(change func(*F)) {
		s.Update(func(t *T) { change(of(t)) })
	}, Flush: s.Flush, log: s.log}
}

// FieldOfType returns the section for the field of s that has the type F. It panics if there is none.
func FieldOfType[F, T any](s Section[T]) Section[F] {
	for n := range reflect.TypeFor[T]().NumField() {
		if reflect.TypeFor[T]().Field(n).Type == reflect.TypeFor[F]() {
			return Field(s, func(t *T) *F {
				field, _ := reflect.TypeAssert[*F](reflect.ValueOf(t).Elem().Field(n).Addr())
				return field
			})
		}
	}
	panic("the state file has no section of type " + reflect.TypeFor[F]().String())
}

// Get returns what earlier actions have left, with this process's changes.
func (s Section[T]) Get() (value T) {
	s.Update(func(now *T) { value = *now })
	return value
}

// Save changes the section and writes the file at once, so that the change survives if this process is killed.
func (s Section[T]) Save(change func(*T)) {
	s.Update(change)
	s.FlushOrLog()
}

// Due reports whether interval has passed since the time in a field, and then sets the field to the present time. So
// the next attempt waits for the whole interval even if this attempt fails.
func (s Section[T]) Due(clock system.Clock, interval time.Duration, field func(*T) *time.Time) bool {
	if last := s.Get(); system.Within(clock, *field(&last), interval) {
		return false
	}
	now := clock.Now()
	s.Update(func(t *T) { *field(t) = now })
	return true
}

// FlushOrLog writes the file, and only logs a failure. The next action then finds the earlier state, or none.
func (s Section[T]) FlushOrLog() {
	if err := s.Flush(); err != nil {
		s.log.Debugf("%v", err)
	}
}
