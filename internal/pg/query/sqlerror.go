package query

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/libpq"
)

// SQLSTATEs, from appendix A of PostgreSQL's manual.
const (
	codeCannotConnectNow   = "57P03"
	codeTooManyConnections = "53300"
	CodeLimitExceeded      = "53400" // of the configuration, such as max_replication_slots
	CodeNoPrivilege        = "42501"
	CodeNotInState         = "55000" // object not in prerequisite state
	codeObjectInUse        = "55006"
	codeUndefinedObject    = "42704"
	codeUndefinedFile      = "58P01"
	CodeNoDatabase         = "3D000"
	codeInvalidValue       = "22023"
	CodeInvalidPassword    = "28P01"
	classAuthorization     = "28"
)

// transientClasses are the SQLSTATE classes that say nothing about the role's privileges: connection exception,
// insufficient resources, and operator intervention.
var transientClasses = []string{"08", "53", "57"}

// ConnectError is a failed connection attempt, with a one-line message.
type ConnectError struct {
	Address string
	Err     error
}

func (e *ConnectError) Unwrap() error { return e.Err }

func (e *ConnectError) Error() string { return e.Address + ": " + NotConnected(e.Err) }

// NotConnected describes in one line why a connection failed.
func NotConnected(err error) string {
	var server *pgconn.PgError
	switch {
	case errors.As(err, &server):
		return fmt.Sprintf("the server refuses the connection: %s (SQLSTATE %s)", server.Message, server.Code) +
			AfterCertificate(err)
	case IsCertificate(err):
		return oneLine(libpq.CertificateCause(err))
	case IsRefused(err):
		return "no server listens there"
	case IsTimeout(err):
		return "the server did not answer in time"
	}
	return oneLine(innermost(err))
}

// IsCertificate reports whether a certificate is why a connection, or its attempt with TLS, failed.
func IsCertificate(err error) bool {
	return errors.Is(err, libpq.ErrCertificate) || libpq.CertificateCause(err) != nil
}

// AfterCertificate returns text to append to a server's refusal of an unencrypted connection, if the attempt with TLS
// had failed on a certificate.
func AfterCertificate(err error) string {
	if !IsCertificate(err) {
		return ""
	}
	return "; with TLS, " + oneLine(libpq.CertificateCause(err))
}

// ServerError returns the server's own message without the address, if err has one; otherwise err.
func ServerError(err error) error {
	if server, ok := errors.AsType[*pgconn.PgError](err); ok {
		return fmt.Errorf("%s (SQLSTATE %s)", server.Message, server.Code)
	}
	return err
}

// innermost strips pgconn's wrapper from an error: it only adds the role and repeats the address.
func innermost(err error) error {
	if wrapped, ok := errors.AsType[*pgconn.ConnectError](err); ok {
		return wrapped.Unwrap()
	}
	return err
}

func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// SQLState returns the server's code for the error, or "".
func SQLState(err error) string {
	if server, ok := errors.AsType[*pgconn.PgError](err); ok {
		return server.Code
	}
	return ""
}

// IsServerError reports whether the server itself has sent the error.
func IsServerError(err error) bool { return SQLState(err) != "" }

// IsStartingUp reports whether the server is there but accepts no connections yet, or no more.
func IsStartingUp(err error) bool { return SQLState(err) == codeCannotConnectNow }

// IsTooManyConnections reports whether every connection slot the role may use is taken.
func IsTooManyConnections(err error) bool { return SQLState(err) == codeTooManyConnections }

// IsAuth reports whether the server refused the role: pg_hba.conf, a password, or a role that does not exist.
func IsAuth(err error) bool { return strings.HasPrefix(SQLState(err), classAuthorization) }

// IsNoPrivilege reports whether the server has let the role in, and it lacks a right.
func IsNoPrivilege(err error) bool { return SQLState(err) == CodeNoPrivilege }

// IsInvalidValue reports whether the server has rejected the value of a setting.
func IsInvalidValue(err error) bool { return SQLState(err) == codeInvalidValue }

// IsUnknownHost reports whether a host name could not be resolved.
func IsUnknownHost(err error) bool {
	var lookup *net.DNSError
	return errors.As(err, &lookup)
}

// IsRefused reports whether nobody listens: the connection was refused, or there is no such socket.
func IsRefused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ENOTDIR) ||
		errors.Is(err, ErrNoResponse)
}

// IsTimeout reports whether ctx ended before the answer came.
func IsTimeout(err error) bool {
	return pgconn.Timeout(err) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// notReached are the kernel's errors for a server that is unreachable for now, in addition to IsRefused and IsTimeout.
var notReached = []error{
	syscall.ECONNRESET, syscall.ECONNABORTED, syscall.EPIPE, syscall.EHOSTUNREACH, syscall.EHOSTDOWN,
	syscall.ENETUNREACH, syscall.ENETDOWN, syscall.ETIMEDOUT,
}

// IsTransient reports whether a retry may succeed: the server was unreachable, closed the connection, or refused it or
// the query temporarily. With several servers, one such error is enough.
func IsTransient(err error) bool {
	var server *pgconn.PgError
	switch {
	case err == nil:
		return false
	case IsTimeout(err), IsRefused(err), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF),
		IsUnknownHost(err),
		slices.ContainsFunc(notReached, func(one error) bool { return errors.Is(err, one) }):
		return true
	case errors.As(err, &server) && len(server.Code) > 2 && slices.Contains(transientClasses, server.Code[:2]):
		return true
	}
	var several interface{ Unwrap() []error }
	return errors.As(err, &several) && slices.ContainsFunc(several.Unwrap(), IsTransient)
}

// IsOtherInstance reports whether what listens at the configured address is not this data directory's server, but
// another instance or a stranger's program.
func IsOtherInstance(err error) bool { return errors.Is(err, ErrOtherInstance) }

// ErrNoResponse means that a host that should be local did not answer.
var ErrNoResponse = errors.New("nothing answers there")

// ErrOtherInstance is the error that IsOtherInstance looks for.
var ErrOtherInstance = errors.New("another server listens there")

// JoinErrors joins errors into one with a single-line message.
func JoinErrors(errs []error) error {
	if len(errs) == 1 {
		return errs[0]
	}
	return severalErrors{errors.Join(errs...)}
}

// severalErrors is a joined error that prints on one line.
type severalErrors struct{ joined error }

func (e severalErrors) Error() string { return strings.ReplaceAll(e.joined.Error(), "\n", "; ") }

func (e severalErrors) Unwrap() error { return e.joined }

// ServerMessage returns a server's error message with its detail, on one line.
func ServerMessage(said *pgconn.PgError) string {
	text := said.Message
	if said.Detail != "" {
		text += " (" + said.Detail + ")"
	}
	return oneLine(errors.New(text))
}

func Unanswered(err error) string {
	if IsTimeout(err) {
		return "the server did not answer in time"
	}
	return oneLine(err)
}

// IsEndedByServer reports whether the server has closed the session. A reset does not count: a firewall may send that.
func IsEndedByServer(err error) bool {
	said, isServers := errors.AsType[*pgconn.PgError](err)
	isFatal := isServers && said.SeverityUnlocalized == "FATAL"
	return isFatal || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF)
}
