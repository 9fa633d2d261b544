package settings

import (
	"context"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
)

// standInNote has a digest of the value of each stand-in. So a value that ALTER SYSTEM has changed is none any more.
const standInNote = notePrefix + "stand_ins"

// StandIns are the lines of postgresql.auto.conf that take the place of a lost block of postgresql.conf; see package
// blocks.
type StandIns struct {
	Values List
	Others List // the file's other settings, without a route

	file autoConf
}

// ReadStandIns returns those that the instance has.
func ReadStandIns(c pg.Config) (StandIns, error) {
	file, err := readAutoConf(c)
	own, _ := file.apartFromRoute()
	s := StandIns{Values: List{}, Others: own.values(), file: file}
	noted, _ := Parse(s.Others[standInNote]) // the values of a damaged note count as the administrator's
	for name, sum := range noted.With(nil, Names(file.notes().Applied)...) {
		if value, set := s.Others[name]; set && digest(value) == sum {
			s.Values[name] = value
			delete(s.Others, name)
		}
	}
	return s, err
}

// Replace makes these values the stand-ins, unless the file has changed since it was read.
func (s StandIns) Replace(ctx context.Context, c pg.Config, values List) error {
	own, route := s.file.apartFromRoute()
	noted, note := List{}, List{}
	for name, value := range values {
		noted[name] = digest(value)
	}
	if len(noted) > 0 {
		note[standInNote] = noted.String()
	}
	after := own.with(values, Names(s.Values, values)...).with(note, standInNote)
	return replaceAutoConf(ctx, c, s.file, after+route)
}

// apartFromRoute splits off the line of a conninfo.Route, which has to stay below any other primary_conninfo.
func (f autoConf) apartFromRoute() (own, route autoConf) {
	const setting = "primary_conninfo"
	for line := range strings.Lines(string(f)) {
		switch name, value := conftext.Split(line); {
		case name == setting && conninfo.RouteOf(value) != (pg.Route{}):
			route = autoConf(conftext.WithLineEnd(line))
			continue
		case name == setting: // it overrides an earlier route
			route = ""
		}
		own += autoConf(line)
	}
	return own, route
}
