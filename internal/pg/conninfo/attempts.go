package conninfo

import (
	"errors"
	"io"
	"slices"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"
)

// cause returns the error of the attempt that tells why a login has failed, or err if none stands out.
//
// With sslmode=prefer, an attempt without TLS follows any failure. A node refuses that one by its pg_hba.conf, which
// would pass for the cause, and for one that lasts. Nor is a certificate the cause if a later attempt has got further.
func cause(err error) error {
	var joined interface{ Unwrap() []error }
	if !errors.As(err, &joined) || len(joined.Unwrap()) < 2 {
		return err
	}
	attempts := joined.Unwrap()
	answered := slices.IndexFunc(attempts, func(err error) bool {
		return errors.As(err, new(*pgconn.PgError)) && !isRefusedByRule(err)
	})
	switch broken := slices.IndexFunc(attempts, isBrokenOff); {
	case answered >= 0:
		return attempts[answered]
	case broken >= 0 && slices.ContainsFunc(attempts[broken:], isRefusedByRule):
		return attempts[broken]
	}
	return err
}

// isRefusedByRule reports whether pg_hba.conf has rejected a login, or has no line for it. A role that may not log in
// gets the same SQLSTATE from another function.
func isRefusedByRule(err error) bool {
	said, is := errors.AsType[*pgconn.PgError](err)
	return is && said.Code == "28000" && said.Routine == "ClientAuthentication"
}

// isBrokenOff reports whether a server has taken the connection, and has ended it without an answer.
func isBrokenOff(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, syscall.EPIPE)
}
