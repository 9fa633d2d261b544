package walfile

import (
	"errors"
	"fmt"
)

// NewestMajor is the newest version of PostgreSQL whose WAL is known here. Before raising it, compare that version's
// xlog_internal.h and xlogrecord.h with the constants of this package.
const NewestMajor = 19

// ErrNewerVersion means that the WAL is of a version after NewestMajor. What looks like its end may be a change of the
// format.
var ErrNewerVersion = errors.New("the WAL is of a newer PostgreSQL than this version of pgsqlms knows")

// magic is the number at the start of each page (XLOG_PAGE_MAGIC). It grows with each change of the format.
type magic uint16

const (
	magic18     magic = 0xD118
	magicNewest magic = 0xD122 // of NewestMajor
)

// overwroteFlag returns the flag of a page that replaces the lost rest of a torn record
// (XLP_FIRST_IS_OVERWRITE_CONTRECORD). Up to 18, 0x4 has another meaning.
func (m magic) overwroteFlag() uint16 {
	if m > magic18 {
		return 0x4
	}
	return 0x8
}

// allFlags returns the flags that a page may have (XLP_ALL_FLAGS).
func (m magic) allFlags() uint16 {
	if m > magic18 {
		return 0x7
	}
	return 0xF
}

// check returns ErrNewerVersion for a format that is not known.
func (m magic) check() error {
	if m > magicNewest {
		return fmt.Errorf("%w: found the magic number %04X, expected at most %04X, that of PostgreSQL %d",
			ErrNewerVersion, m, magicNewest, NewestMajor)
	}
	return nil
}

// CheckMajor returns ErrNewerVersion for a major version whose WAL is not known.
func CheckMajor(major int) error {
	if major > NewestMajor {
		return fmt.Errorf("%w: found PostgreSQL %d, expected at most %d", ErrNewerVersion, major, NewestMajor)
	}
	return nil
}
